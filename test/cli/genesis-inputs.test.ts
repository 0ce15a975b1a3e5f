/**
 * Tests creating a cluster from the requests of several parties, and `join --from`, with parties that make mistakes or
 * lie.
 *
 * @module-tag long
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as listen, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { createTlsServerWithoutCerts } from '../../src/network/tls/key-auth-server.ts';
import { run } from './fake-world.ts';

const NAMES = ['acme', 'beta', 'gamma', 'delta'];
const FILES = NAMES.map((name) => `${name}.json`);
const ROLES = NAMES.flatMap((name) => ['--client', `${name}-admin:signer`]);

let cwd: string;
const at = (name: string): string => path.join(cwd, name);
const read = (name: string): string => readFileSync(at(name), 'utf8');
const type = (...words: readonly string[]) => run(words, { cwd });
const init = (party: string, ...flags: readonly string[]) =>
  type('init', party, ...FILES, ...ROLES, ...flags);
const fingerprintIn = ({ out }: { out: string }): string =>
  /^fingerprint (\w{64})$/mu.exec(out)![1]!;

async function requestsOf(name: string, directory = name): Promise<string> {
  const node = await type('join', directory, '--name', name, '--address', `${name}.example:7101`);
  return node.out + (await type('join', directory, '--client', `${name}-admin`)).out;
}

beforeEach(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-parties-'));
  for (const name of NAMES) writeFileSync(at(`${name}.json`), await requestsOf(name));
});
afterEach(() => rmSync(cwd, { recursive: true }));

test('all parties get one encrypted genesis, however the files are ordered, saved or printed again', async () => {
  const first = await init('acme');
  expect(first.out.match(/^.* here$/gmu)).toEqual([
    expect.stringMatching(/^node +acme /u),
    expect.stringMatching(/^client +acme-admin +signer/u),
  ]);
  const again = `${read('gamma.json')}\n${await requestsOf('gamma')}`.replaceAll('\n', '\r\n');
  writeFileSync(at('gamma.json'), `\ufeff${again}`, 'utf16le');
  const indented = read('delta.json')
    .trim()
    .split('\n')
    .map((line) => JSON.stringify(JSON.parse(line), null, 2));
  writeFileSync(at('delta.json'), indented.join('\n'));
  const second = await type('init', 'beta', ...FILES.toReversed(), ...ROLES);
  expect(fingerprintIn(second)).toBe(fingerprintIn(first));
  expect(read('beta/genesis.json')).toBe(read('acme/genesis.json'));
  expect(JSON.parse(read('acme/genesis.json'))).toMatchObject({ encrypted: true });
});

test.each([0, 4e9])(
  'one party whose key is dated %i s does not set the time of the genesis',
  async (seconds) => {
    utimesSync(at('delta/node.key'), seconds, seconds);
    writeFileSync(at('delta.json'), await requestsOf('delta'));
    await init('acme');
    const { createdMs } = (await readGenesis(at('acme/genesis.json'))).document;
    expect(Math.abs(createdMs - Date.now())).toBeLessThan(600_000);
  },
);

test('a party with other flags learns what differs, and can repeat the command', async () => {
  const right = await init('acme', '--administrators', '3');
  expect(fingerprintIn(await init('beta'))).not.toBe(fingerprintIn(right));
  const compared = await init('beta', '--compare', 'acme/genesis.json');
  expect((await init('beta', '--compare', 'acme')).err).toContain('administrators is 1 here');
  expect(compared.err).toContain(fingerprintIn(right));
  expect(compared.code).toBe(3);
  expect(compared.err).toContain('administrators is 1 here, and 3 there');
  expect(fingerprintIn(await init('beta', '--administrators', '3'))).toBe(fingerprintIn(right));
  writeFileSync(at('beta/promised'), '');
  expect((await init('beta')).err).toContain('a node of another cluster has run in beta');
});

test.each<[string, () => Promise<string> | string, string]>([
  [
    'other keys under its name',
    () => requestsOf('acme', 'thief'),
    'the node acme has a different key',
  ],
  [
    'another address',
    () => read('acme.json').replace('acme.example', 'evil.example'),
    'acme.json, line 1 is not a join request',
  ],
  [
    'two requests for one name',
    async () => read('acme.json') + (await requestsOf('beta', 'thief')),
    'different requests for the node beta',
  ],
  [
    'a client that no flag names',
    async () => read('acme.json') + (await type('join', 'thief', '--client', 'x')).out,
    'x requests to join as a client, but was given no role',
  ],
  ['no request of its node', () => read('acme.json').split('\n')[1]!, 'the node acme is missing'],
  [
    'lines that mail has wrapped',
    () => read('acme.json').replaceAll(/.{76}/gu, '$&\n'),
    'as an attachment',
  ],
  ['nothing', () => '', 'acme.json is empty'],
])('a party refuses its file with %s', async (_, content, reason) => {
  writeFileSync(at('acme.json'), await content());
  const { code, err } = await init('acme');
  expect(err).toContain(reason);
  expect(code).not.toBe(0);
  expect(existsSync(at('acme/genesis.json'))).toBe(false);
});

test('init without requests warns that it knows all keys, and init with requests does not touch an existing cluster', async () => {
  expect((await type('init', 'own')).err).toContain('this machine knows the keys of all nodes');
  expect((await init('own')).err).toContain('own holds a cluster already');
});

test('G5: join --from accepts only files that match its fingerprint', async () => {
  const wanted = fingerprintIn(await init('acme'));
  await init('beta', '--administrators', '2');
  let genesis = read('beta/genesis.json');
  const http = createServer((_, response) =>
    response.end(JSON.stringify({ genesis, epochs: '{"epochs":[]}' })),
  );
  const secure = createTlsServerWithoutCerts((socket) => http.emit('connection', socket));
  const port = listen((socket) => secure.emit('connection', socket));
  await new Promise<void>((resolve) => port.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void port.close());
  const from = `127.0.0.1:${(port.address() as AddressInfo).port}/${wanted}`;
  expect((await type('join', 'reader', '--from', from)).err).toContain('sent files');
  expect(existsSync(at('reader'))).toBe(false);
  genesis = read('acme/genesis.json');
  expect(fingerprintIn(await type('join', 'reader', '--from', from))).toBe(wanted);
  expect(read('reader/genesis.json')).toBe(genesis);
  expect((await type('join', 'reader', '--from', from.slice(0, -1))).code).toBe(2);
});
