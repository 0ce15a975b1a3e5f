/**
 * Follows the operator's recipe against a backlog, while the client and a leader that helps it keep sending.
 *
 * @module-tag long
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import type { ClientDeps } from '../../src/client/ports.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import { encodeCommand } from '../../src/key-value/command.ts';
import { readCluster } from '../../src/library/index.ts';
import { nodeClientDeps } from '../../src/network/client-transport.ts';
import { bestNativeEd25519, nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { read } from '../docs/pages.ts';

const NODE_PROGRAM = path.join(import.meta.dirname, 'backlog-node.mjs');
const CLIENTS = ['admin:admin', 'writer:writer', 'reader:reader', 'shop:reader'];

/** The arguments of the recipe's commands. */
function recipe(): readonly (readonly string[])[] {
  const [section = ''] =
    /^### Requests wait behind a backlog$.*?^#/msu.exec(read('docs/operations.md')) ?? [];
  const commands = section.match(/(?<=^\$ tangaroa ).*/gmu) ?? [];
  return commands.map((line) => line.replace(/\bn(?=\d)/u, 'node').split(' '));
}

/** Sends scans of the client `shop` to all nodes until the test ends, without waiting for answers. */
async function keepSending(cluster: RealCluster): Promise<void> {
  const deps = nodeClientDeps();
  const links = new Map<unknown, ReturnType<ClientDeps['transport']>>();
  const transport: ClientDeps['transport'] = (...given) => {
    const link = deps.transport(...given);
    links.set(given[2], link);
    return link;
  };
  const shop = await cluster.client('shop', 30_000, { ...deps, transport });
  await shop.statusAll();
  const { secretKey } = await readCluster(cluster.directory, 'shop');
  const { clusterId, configuration } = cluster.genesis;
  const client = configuration.clients.find(({ name }) => name === 'shop')!.id;
  const sign = makeClientSigner(
    { self: client, secretKey, clusterId },
    { ed25519: bestNativeEd25519() },
  );
  const commands = [encodeCommand({ type: 'scan', start: new Uint8Array(), end: null, limit: 9 })];
  const fields = {
    client,
    session: 'ab'.repeat(8),
    count: 1,
    commandsDigest: digest(encodeCommands(commands)),
  };
  const open = [...links.values()];
  let first = 0n;
  const timer = setInterval(() => {
    const statement = {
      kind: 'client-request',
      ...fields,
      acknowledged: 0n,
      first: ++first,
    } as const;
    const request = makeRequest(statement, sign(statement), commands, { clusterId, digest });
    for (const link of open) link.send(encodeClientMessage({ kind: 'client-request', request }));
  }, 20);
  onTestFinished(() => {
    clearInterval(timer);
    return shop.close();
  });
}

test.each([
  { leader: 'is honest', traitor: '', censors: false },
  { leader: 'helps it', traitor: 'node1', censors: false },
  { leader: 'helps it, and censors the administrator', traitor: 'node1', censors: true },
])(
  'the recipe names and removes a client with a backlog, if the leader $leader',
  async ({ traitor, censors }) => {
    await using cluster = await RealCluster.make(
      4,
      CLIENTS.map((client) => `--client=${client}`),
    );
    const run = async (args: readonly string[]): Promise<string> => {
      const { code, out, err } = await cluster.run(args);
      expect(code, `tangaroa ${args.join(' ')}: ${err}`).toBe(0);
      return out;
    };
    vi.stubEnv('TRAITOR', traitor).stubEnv('CENSORS', String(censors));
    const nodes = cluster.nodes.map((id) => cluster.spawn(id, undefined, [], NODE_PROGRAM));
    vi.unstubAllEnvs();
    await Promise.all(nodes.map(({ ready }) => ready));
    await run(['put', 'a', '1']);
    await run(['leader', 'transfer', 'node1']);

    writeFileSync(path.join(cluster.directory, 'begin'), '');
    const backlog = async (): Promise<number | undefined> => (await cluster.status()).nodes[2]?.lag;
    if (traitor !== '') await expect.poll(backlog, { interval: 500 }).toBeGreaterThan(60);
    await keepSending(cluster);
    await expect.poll(backlog, { interval: 500 }).toBeGreaterThan(30);

    const [why = [], ...changes] = recipe();
    expect(await run(why)).toMatch(
      /client shop causes \d+ % of the work.*client remove shop --timeout/u,
    );
    for (const change of changes) await run(change);
    await run(['put', 'a', '2']);
    expect(await run(why)).toContain('nothing is stalled');
    const { voters, clients } = (await cluster.status()).configuration;
    expect(voters).toEqual(['node2', 'node3', 'node4']);
    expect(clients.map(({ name }) => name)).not.toContain('shop');
  },
);
