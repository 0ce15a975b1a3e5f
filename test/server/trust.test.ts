/** L1: tests the change to certificates of another authority, node after node, as described in docs/tls.md. */
import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { TlsFiles } from '../../src/network/tls/credentials.ts';
import { readOwnClientOptions } from '../../src/network/cluster-directory.ts';
import { startNode, type RunningNode } from '../../src/server/node.ts';
import { run } from '../cli/fake-world.ts';
import { TestCertificates } from '../network/certificates.ts';

const NODES = ['node1', 'node2', 'node3', 'node4'] as const;

let cwd: string;
let company: TestCertificates;
const nodes = new Map<string, RunningNode>();
beforeEach(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-trust-'));
  company = await TestCertificates.make();
});
afterEach(async () => {
  await Promise.all([...nodes.values()].map((node) => node.stop()));
  nodes.clear();
  await company[Symbol.asyncDispose]();
  rmSync(cwd, { recursive: true });
});

const authoritiesOf = (id: string): string => path.join(cwd, 'c', id, 'tls', 'ca.pem');

async function init(...flags: readonly string[]): Promise<void> {
  const ports = await findFreePorts('127.0.0.1', NODES.length);
  const addresses = ports.flatMap((port) => ['--address', `127.0.0.1:${port}`]);
  const made = await run(['init', 'c', ...addresses, ...flags], { cwd });
  expect(made).toMatchObject({ code: 0 });
}

/** `ca` is the authority that the node trusts, if it shows a certificate of the company. */
async function start(id: string, ca?: string, plain = false): Promise<void> {
  await nodes.get(id)?.stop();
  nodes.delete(id);
  let files: TlsFiles | undefined;
  if (ca !== undefined) {
    // Most companies' authorities do not support SPIFFE.
    await company.save(id, await company.holder(`node/${id}`, 30, `spiffe://tangaroa/node/${id}`));
    files = { ca, own: { cert: company.fileOf(id), key: company.fileOf(id) } };
  }
  const directory = path.join(cwd, 'c', id);
  nodes.set(id, await startNode({ directory, tls: { files, plain } }, { log: () => undefined }));
}

test(
  'L1: a node does not start if its peers would refuse it, so that a rolling restart cannot lose the quorum',
  { tags: 'long' },
  async () => {
    await init('--tls');
    await Promise.all(NODES.map((id) => start(id)));
    const root = path.join(company.directory, 'ca.pem');
    await expect(start('node1', root)).rejects.toMatchObject({ code: 'certificate-untrusted' });
    // Now it trusts the others, but they do not trust it.
    appendFileSync(authoritiesOf('node1'), readFileSync(root));
    await expect(start('node1', authoritiesOf('node1'))).rejects.toThrow(
      /node1 cannot connect to node2, node3 and node4 .*let all other nodes trust that authority first/u,
    );
    // Running nodes trust an appended authority after a few seconds, a starting node at once.
    for (const id of NODES.slice(1)) {
      appendFileSync(authoritiesOf(id), readFileSync(root));
      await start(id);
    }
    for (const id of NODES) await start(id, authoritiesOf(id));
    const cluster = path.join(cwd, 'c');
    const written = await run(['put', 'a', 'b', '--cluster', cluster, '--tls-ca', root], {
      cwd: process.cwd(),
    });
    expect(written).toMatchObject({ code: 0, err: '' });
  },
);

test('L1: a node with TLS only does not start among nodes without TLS', async () => {
  await init();
  await Promise.all(NODES.map((id) => start(id)));
  expect(await run(['cert', 'create', '--cluster', 'c'], { cwd })).toMatchObject({ code: 0 });
  await expect(start('node1')).rejects.toThrow('First run change set --encrypted yes');
  // A joining node may still be alone, or find too few nodes to decide.
  await Promise.all([...nodes.values()].map((node) => node.stop()));
  nodes.clear();
  await start('node1');
});

test(
  'L1: the client of a node with --plain reaches nodes with TLS only, and nodes without TLS',
  { tags: 'long' },
  async () => {
    await init('--tls', '--service', 'etcd');
    await Promise.all(NODES.map((id) => start(id, undefined, true)));
    const reached = async (): Promise<readonly string[]> => {
      await using client = (await nodes.get('node4')?.client()) as TangaroaClient;
      const reports = await client.statusAll({ timeoutMs: 10_000 });
      return reports.flatMap(({ node, ok }) => (ok ? [node] : []));
    };
    await start('node1');
    await start('node2');
    expect(await reached()).toEqual(NODES);
    rmSync(path.join(cwd, 'c', 'node1', 'tls'), { recursive: true });
    await start('node2', undefined, true);
    await start('node1');
    expect(await reached()).toEqual(NODES);
  },
);

test('L1: after the root was replaced, the client of a node shows no certificate of the old one', async () => {
  await init('--tls', '--service', 'etcd');
  const directory = path.join(cwd, 'c', 'node1');
  const { tls } = await readOwnClientOptions(directory, 'node1', {});
  expect(tls?.cert).toBeDefined();
  const root = path.join(company.directory, 'ca.pem');
  copyFileSync(root, authoritiesOf('node1'));
  const after = await readOwnClientOptions(directory, 'node1', {});
  expect(String(after.tls?.ca)).toBe(readFileSync(root, 'utf8'));
  expect(after.tls?.cert).toBeUndefined();
});
