/**
 * Tests `doctor` with real nodes, and with peers that lie about the time.
 *
 * @module-tag long
 */
import { createServer } from 'node:net';
import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { formatHint } from '../../src/base/hint.ts';
import { ensureEtcdNodeCert } from '../../src/network/certificates/self-signed.ts';
import { generateTlsKeyPair, issueCertificate } from '../../src/network/certificates/x509.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { checkNodeSuspended, type NodeUnderDiagnosis } from '../../src/cli/doctor/files.ts';
import type { DoctorFinding } from '../../src/cli/doctor/finding.ts';
import { checkOpenFiles } from '../../src/cli/doctor/system.ts';
import { ZERO_HASH, type Epoch, type NodeId } from '../../src/consensus/model/ids.ts';
import { nonceWithLinkVersion } from '../../src/crypto/handshake.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { startNode, type RunningNode } from '../../src/server/node.ts';
import { openDataDirectory } from '../../src/storage/data-directory.ts';
import { openNodeLog } from '../../src/storage/level-log.ts';
import { createWireContext } from '../../src/wire/context.ts';
import { encodeHandshake } from '../../src/wire/handshake.ts';
import { TestCertificates } from '../network/certificates.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';
import { run } from './fake-world.ts';

let cwd: string;
let ports: readonly number[];
let nodes: RunningNode[];
beforeEach(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-doctor-'));
  ports = await findFreePorts('127.0.0.1', 4);
  nodes = [];
});
afterEach(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(cwd, { recursive: true });
});

async function init(name: string, ...flags: readonly string[]): Promise<void> {
  const addresses = ports.flatMap((port) => ['--address', `127.0.0.1:${port}`]);
  expect((await run(['init', name, ...addresses, ...flags], { cwd })).code).toBe(0);
}

async function start(...directories: readonly string[]): Promise<void> {
  const log = (): void => undefined;
  const started = directories.map((name) =>
    startNode({ directory: path.join(cwd, name) }, { log }),
  );
  nodes.push(...(await Promise.all(started)));
}

interface Examined {
  readonly code: number;
  /** The result of each check by its name: `ok`, or the verdict and the finding. */
  readonly found: Readonly<Record<string, string>>;
}

async function doctor(...args: readonly string[]): Promise<Examined> {
  const { code, out, err } = await run(['doctor', ...args, '--json'], { cwd });
  const { checks } = JSON.parse(out === '' ? err : out) as {
    readonly checks: readonly DoctorFinding[];
  };
  const entries = checks.map(({ check, verdict, text, advice }) => {
    expect(advice === null).toBe(verdict === 'ok');
    return [check, verdict === 'ok' ? 'ok' : `${verdict}: ${formatHint(text)}`];
  });
  return { code, found: Object.fromEntries(entries) as Examined['found'] };
}

/** The disk of the host that runs the test may be slow. */
const ANY_DISK = { disk: expect.any(String) as string };

test.for([2000, 2200])(
  'W14: a pinned certificate that an earlier release made in %i is named, and kept',
  async (year) => {
    await init('c', '--encrypted', '--service=etcd');
    const ensure = () => ensureEtcdNodeCert(path.join(cwd, 'c/node1'), 'node1', '127.0.0.1');
    await ensure();
    expect((await doctor('c/node1')).found).not.toHaveProperty('etcd certificate');

    const { key, publicKey } = generateTlsKeyPair();
    const fields = {
      subject: 'node1',
      hosts: ['127.0.0.1'],
      uri: 'tangaroa:node:node1',
      publicKey,
    };
    const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(year, 5));
    const certificate = await issueCertificate({ ...fields, type: 'end', days: 7_300 }, { key });
    clock.mockRestore();
    writeFileSync(path.join(cwd, 'c/node1/tls/etcd.pem'), certificate + key);
    expect(await ensure()).toMatchObject({ certificate });
    expect((await doctor('c/node1')).found['etcd certificate']).toMatch(
      new RegExp(`^warning: .*etcd.crt is valid only from ${year}-`, 'u'),
    );
  },
);

test.each([[[]], [['--tls']]])('a healthy node passes all checks (%j)', async (flags) => {
  await init('c', ...flags);
  await start('c/node2', 'c/node3');
  const { code, found } = await doctor('c/node1');
  expect(found).toEqual({
    ...ANY_DISK,
    files: 'ok',
    'open files': expect.any(String) as string,
    ...(flags.length > 0 && {
      runtime: expect.stringContaining('asks for certificates') as string,
    }),
    signatures: 'ok',
    certificate: 'ok',
    address: 'ok',
    'peer node2': 'ok',
    'peer node3': 'ok',
    'peer node4': expect.stringMatching(
      /^warning: .* does not answer: connection refused/u,
    ) as string,
    genesis: 'ok',
    clock: 'ok',
  });
  expect(code).toBe(0);
  // `doctor` does not disturb a running node, and names the checks that it had to skip.
  expect((await doctor('c/node2')).found).toMatchObject({
    address: expect.stringContaining('is taken by another process, or by this node') as string,
    'peer node3': 'ok',
  });
});

test("doctor finds a node of another cluster, and one with another node's certificate", async () => {
  await init('c', '--tls');
  await init('d');
  await start('c/node2');
  const other = await doctor('d/node1');
  expect(other.code).toBe(8);
  expect(other.found['genesis']).toBe('fault: differs from that of node2');
  const advice = async (): Promise<string> => (await run(['doctor', 'd/node1'], { cwd })).out;
  expect(await advice()).toContain('copy its genesis.json');
  // A node refuses to start with the genesis document of another cluster beside its log.
  await start('d/node1');
  await nodes.at(-1)?.stop();
  expect(await advice()).toContain('start the directory that was made for it');

  cpSync(path.join(cwd, 'c/node3/tls'), path.join(cwd, 'c/node1/tls'), { recursive: true });
  const swapped = await doctor('c/node1');
  expect(swapped.code).toBe(8);
  expect(swapped.found['certificate']).toMatch(
    /^fault: .*was issued to spiffe:\/\/tangaroa\/node\/node3/u,
  );
});

test('doctor finds expired and missing certificates of another authority', async () => {
  await using company = await TestCertificates.make();
  const ca = path.join(company.directory, 'ca.pem');
  await init('c', '--tls', '--service', 'etcd');
  await start('c/node2');
  const found = async (days: number): Promise<string> => {
    await company.save('node1', await company.holder('node/node1', days));
    const flags = ['--tls-ca', ca, '--tls-cert', company.fileOf('node1'), '--client-certificates'];
    return (await run(['doctor', 'c/node1', ...flags, '--etcd', '0'], { cwd })).out;
  };
  const ended = await found(-0.01);
  expect(ended).toMatch(/^fault +certificate +it expired/mu);
  expect(ended).not.toMatch(/^\w+ +address/mu);
  const others = await found(30);
  expect(others).toMatch(
    /^fault +peer node2 .* not signed .* trust another certificate authority/mu,
  );
  expect(others).toMatch(/^warning +etcd client +no certificate .*c\/node1\/clients\/node1.pem/mu);
});

test('doctor finds a clock that differs from most others, and invalid files', async () => {
  await init('c');
  const servers = ports.slice(1).map((port, at) => {
    const server = new WebSocketServer({ host: '127.0.0.1', port });
    server.on('headers', (headers) =>
      headers.push(`Date: ${new Date(Date.now() - 3_600_000).toUTCString()}`),
    );
    server.on('connection', (socket) =>
      socket.once('message', () => {
        const id = `node${at + 2}` as NodeId;
        const nonce = nonceWithLinkVersion({ nonce: 'ab'.repeat(32) });
        socket.send(encodeHandshake({ kind: 'challenge', id, nonce, epoch: 0 as Epoch }));
      }),
    );
    return server;
  });
  const { code, found } = await doctor('c/node1');
  for (const server of servers) server.close();
  expect(code).toBe(8);
  expect(found['clock']).toMatch(/^fault: node1's clock is 60 min ahead of those of node2/u);
  expect(found['peer node2']).toMatch(/^warning: .* does not reach this node/u);

  const genesis = path.join(cwd, 'c/node1/genesis.json');
  writeFileSync(genesis, readFileSync(genesis, 'utf8').slice(0, 99));
  const whole = await run(['doctor', 'c'], { cwd });
  expect(whole).toMatchObject({ code: 8, err: expect.stringContaining('<node id>') as string });
  const damaged = await run(['doctor', 'c/node1'], { cwd });
  expect(damaged).toMatchObject({ code: 9, err: expect.stringContaining('genesis') as string });
});

/** All files with their content, except those that LevelDB writes when it checks a lock. */
function filesOf(name: string): readonly (readonly [string, string])[] {
  return readdirSync(path.join(cwd, name), { recursive: true, encoding: 'utf8' })
    .sort()
    .map((file) => path.join(cwd, name, file))
    .filter((file) => statSync(file).isFile() && !/^LO(?:CK|G)/u.test(path.basename(file)))
    .map((file) => [file, readFileSync(file, 'latin1')]);
}

/** Starts a node that must fail, and returns its error. */
const refused = (name: string): Promise<string> =>
  start(name).then(
    () => 'it starts',
    (error: Error) => error.message,
  );

test('doctor reports the same errors as a starting node, and changes nothing', async () => {
  await init('c', '--tls');
  await start('c/node1', 'c/node2', 'c/node3');
  await Promise.all(nodes.map((node) => node.stop()));
  const halted = await openDataDirectory(path.join(cwd, 'c/node1'));
  const { genesis } = halted;
  const context = createWireContext(genesis, nativeDigest);
  const machine = { applied: { index: 0, hash: ZERO_HASH } };
  const { store } = await openNodeLog(halted, { machine, context });
  await store.write([{ type: 'halt', code: 'restored-copy', text: 'it forgot.', proof: [] }]);
  await halted.close();
  cpSync(path.join(cwd, 'c/node1/node.key'), path.join(cwd, 'c/node2/node.key'));
  rmSync(path.join(cwd, 'c/node3/log'), { recursive: true });
  for (const [name, reason] of [
    ['c/node1', 'restored-copy'],
    ['c/node2', "was written by node 'node2'"],
    ['c/node3', 'is missing'],
  ] as const) {
    const before = filesOf(name);
    const { code, found } = await doctor(name);
    expect(filesOf(name)).toEqual(before);
    expect(code).toBe(8);
    expect(found['files']).toContain(reason);
    expect(found['files']).toBe(`fault: ${await refused(name)}`);
  }
  // Nodes that have never run. Their first start makes the certificate.
  await init('e', '--service', 'etcd');
  expect((await doctor('e/node1')).found).toMatchObject({ files: 'ok' });
  const before = filesOf('c/node4');
  expect((await doctor('c/node4')).found).toMatchObject({ files: 'ok', certificate: 'ok' });
  expect(filesOf('c/node4')).toEqual(before);
});

test('doctor checks the ports that the flags of start name', async () => {
  await init('c');
  const [port = 0] = await findFreePorts('127.0.0.1', 1);
  const { code, found } = await doctor('c/node1', '--admin', `${port}`, '--etcd', '0');
  expect(found).toMatchObject({ 'admin port': 'ok' });
  expect(found['etcd port']).toContain('fault: this cluster was not created with the etcd');
  expect(code).toBe(8);
  // Only the running node itself may use its port.
  const listen = `127.0.0.1:${port}`;
  const squatter = createServer().listen(port, '127.0.0.1');
  await once(squatter, 'listening');
  const taken = await doctor('c/node1', '--admin', `${port}`, '--listen', listen);
  squatter.close();
  expect(taken.found['admin port']).toBe(`fault: ${listen} is taken by another process`);
  expect(taken.found['address']).toBe(`fault: ${listen} is taken by another process`);
});

test('doctor checks a node according to the newest configuration that it knows', async () => {
  await init('c');
  await start('c/node1', 'c/node2', 'c/node3', 'c/node4');
  const flags = ['--cluster', path.join(cwd, 'c'), '--timeout', '1m'];
  expect(await run(['member', 'rotate-key', 'node3', ...flags])).toMatchObject({ code: 0 });
  await nodes[2]?.stop();
  const { code, found } = await doctor('c/node3');
  expect(found).toMatchObject({ files: 'ok', 'peer node1': 'ok' });
  expect(code).toBe(0);
});

test('G10: a node that lost its vote because of evidence says which node replaced it', () => {
  const known = { configuration: { suspended: ['n3'] }, replacementOf: () => 'n5' };
  const [finding] = checkNodeSuspended({ self: 'n3', known } as unknown as NodeUnderDiagnosis);
  expect(finding).toMatchObject({
    verdict: 'warning',
    text: 'n3 signed contradictory statements, and n5 votes in its place',
  });
  expect(formatHint(finding?.advice ?? '')).toContain('tangaroa member rotate-key n3');
  expect(checkNodeSuspended({ self: 'n1', known } as unknown as NodeUnderDiagnosis)).toEqual([]);
});

test('encrypted links are called encrypted, and a peer of another cluster leads to the fingerprint', async () => {
  await init('c', '--encrypted');
  await init('other', '--encrypted');
  await start('other/node2');
  const { out } = await run(['doctor', 'c/node1'], { cwd });
  expect(out).toMatch(/differs from that of node2.*fingerprint of the local cluster is \w{64}/u);
  expect(out).toMatch(/certificate +none is needed: links are encrypted/u);
});

test('a node creates its databases private, and doctor warns of ones that are not', async ({
  skip,
}) => {
  skipWithout(skip, 'a POSIX system');
  await init('c');
  const modeOf = (name: string): number => statSync(path.join(cwd, 'c/node1', name)).mode & 0o777;
  const restart = async (): Promise<void> => {
    await start('c/node1');
    await nodes.pop()?.stop();
  };
  chmodSync(path.join(cwd, 'c/node1'), 0o755);
  await restart();
  expect(['log', 'state'].map(modeOf)).toEqual([0o700, 0o700]);
  expect((await doctor('c/node1')).found).not.toHaveProperty('permissions');
  chmodSync(path.join(cwd, 'c/node1/log'), 0o755);
  await restart();
  expect(modeOf('log')).toBe(0o755);
  const { code, found } = await doctor('c/node1');
  expect(found['permissions']).toBe(
    'warning: other users of this machine can read the values in log',
  );
  expect(code).toBe(0);
  chmodSync(path.join(cwd, 'c/node1'), 0o700);
  expect((await doctor('c/node1')).found).not.toHaveProperty('permissions');
});

test('doctor warns of private ports beyond loopback', async () => {
  await init('c', '--service=etcd', '--encrypted');
  const warnings = async (host: string): Promise<string[]> => {
    const { found } = await doctor('c/node1', `--admin=${host}:0`, '--etcd=0', `--etcd=${host}:0`);
    return Object.keys(found).filter((check) => found[check]?.includes('beyond loopback'));
  };
  expect(await warnings('127.0.0.1')).toEqual([]);
  expect(await warnings('0.0.0.0')).toEqual(['admin access', 'etcd access']);
});

test.each([
  [4_096, 'warning'],
  [10_240, 'warning'],
  [16_384, 'ok'],
  ['unlimited', 'ok'],
])('a limit of %s open files: %s', (soft, verdict) => {
  vi.spyOn(process.report, 'getReport').mockReturnValue({ userLimits: { open_files: { soft } } });
  expect(checkOpenFiles().verdict).toBe(verdict);
});

test.for([
  ['plain', false, false, null],
  ['encrypted', false, false, null],
  ['encrypted', false, true, null],
  ['encrypted', true, false, null],
  ['encrypted', true, true, /or start this node without --client-certificates\./u],
  ['tls', true, false, /or run change set --encrypted yes\./u],
  ['tls', true, true, /--encrypted yes and start this node without --client-certificates\./u],
] as const)(
  'L2: doctor and the log warn only if a node asks for certificates: %s, has one: %s, requires them: %s',
  async ([mode, hasCertificate, wantsCertificates, advice]) => {
    await init('c', ...(mode === 'plain' ? [] : [`--${mode}`]));
    if (mode === 'encrypted' && hasCertificate)
      await run(['cert', 'create', '--cluster', 'c'], { cwd });
    const { code, found } = await doctor(
      'c/node1',
      ...(wantsCertificates ? ['--client-certificates'] : []),
    );
    const logged: string[] = [];
    const log = (_: string, event: string, text: string): void => {
      if (event === 'runtime-fault') logged.push(text);
    };
    const options = { directory: path.join(cwd, 'c/node1'), tls: { wantsCertificates } };
    await (await startNode(options, { log })).stop();
    expect([code, 'runtime' in found]).toEqual([0, advice !== null]);
    expect(logged).toEqual(advice === null ? [] : [expect.stringMatching(advice)]);
  },
);
