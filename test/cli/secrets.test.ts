/** No message repeats a secret key, whichever flag, variable, argument or option was given its text. */
import { createHash, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hideSecretKeys, holdsSecretKey } from '../../src/base/secret-text.ts';
import { sanitize } from '../../src/base/text.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { readCluster, readKeyFile, restore, startNode } from '../../src/library/index.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { formatKeyFile } from '../../src/wire/key-file.ts';
import { formatSealingFile, makeSealingKey } from '../../src/wire/sealing-file.ts';
import { fakeEnvironment, run } from './fake-world.ts';

const SECRET = createHash('sha256').update('secret').digest();
const HEX = SECRET.toString('hex');
const base64 = (data: string | Buffer): string => Buffer.from(data).toString('base64');
const pem = (key: KeyObject, type: 'pkcs8' | 'pkcs1' | 'sec1'): string =>
  String(key.export({ type, format: 'pem' }));

const EC = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const FILES = {
  client: formatKeyFile({ kind: 'client', name: 'admin', secretKey: SECRET }, nativeDigest),
  node: formatKeyFile({ kind: 'node', name: 'n1', secretKey: SECRET }, nativeDigest),
  sealing: formatSealingFile(
    { prefix: 'acme/', keys: [makeSealingKey(SECRET, 1_772_355_600_000, nativeDigest)] },
    nativeDigest,
  ),
  pkcs8: pem(EC.privateKey, 'pkcs8'),
  sec1: pem(EC.privateKey, 'sec1'),
  pkcs1: pem(generateKeyPairSync('rsa', { modulusLength: 1_024 }).privateKey, 'pkcs1'),
  ed25519: pem(generateKeyPairSync('ed25519').privateKey, 'pkcs8'),
};

/** What shells, environment files and stores of secrets make of a file. */
const FORMS: readonly ((text: string) => string)[] = [
  (text) => text,
  (text) => text.replaceAll('\n', ' '),
  (text) => text.replaceAll('\n', ''),
  (text) => text.replaceAll('\n', '\r\n'),
  (text) => JSON.stringify(text),
  (text) => text.replace(/^.*\n|-----END.*/gu, ''),
  base64,
  (text) => base64(text).replaceAll(/.{76}/gu, '$&\n'),
  (text) => base64(base64(text)),
  (text) => base64(Buffer.from(`\ufeff${text}`, 'utf16le')),
  (text) => Buffer.from(text).toString('base64url'),
];
const TEXTS = Object.values(FILES).flatMap((text) => FORMS.map((form) => form(text)));
/** The environment files of Docker keep quotes. */
const BARE = [HEX, base64(SECRET), base64(HEX), `"${HEX}"`, `'${base64(SECRET)}'`];

/** The pieces of `text` that `output` repeats. Headers have no runs of this length. */
function leaked(text: string, output: string): readonly string[] {
  return (text.match(/[a-z0-9]{12}/giu) ?? []).filter((piece) =>
    output.toLowerCase().includes(piece.toLowerCase()),
  );
}

let cwd = '';
beforeAll(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-secrets-'));
  await run(['init', 'c', '--address=n1=127.0.0.1:1'], { cwd });
});
afterAll(() => rmSync(cwd, { recursive: true }));

test('each form of each key is hidden, also if a message has changed it', () => {
  for (const text of TEXTS)
    for (const shown of [text, path.resolve('/srv/cluster', text), sanitize(text, 10_000)])
      expect(leaked(text, hideSecretKeys(`no file '${shown}' exists`)), shown).toEqual([]);
  expect(hideSecretKeys(`no file '${FILES.pkcs8}' exists`)).toBe("no file '[secret key]\n' exists");
  expect(leaked(FILES.pkcs1, hideSecretKeys(sanitize(FILES.pkcs1)))).toEqual([]);
});

test.for([
  `/var/lib/docker/volumes/${HEX}/_data/node.key`,
  `/run/secrets/tangaroa-key/${HEX}`,
  '/home/ana/PRIVATE KEY/admin.key',
  `127.0.0.1:7101/${HEX}`,
  "it does not begin with 'tangaroa-key 1 <node|client> <name>'",
  String(EC.publicKey.export({ type: 'spki', format: 'pem' })),
])('%s is no secret', (text) => {
  expect(holdsSecretKey(text)).toBe(false);
});

function leavesOf(command: Command, words: string[] = []): (readonly [string[], Command])[] {
  if (command.commands.length === 0) return [[words, command]];
  return command.commands.flatMap((child) => leavesOf(child, [...words, child.name()]));
}

describe('the command line', () => {
  const DATA = /[<[](?:key|value|text|prefix|cursor|command)[>\]]/u;
  const PATH = /[<[](?:file|dir|path|request|source)\b/u;

  test('refuses a key in each flag, variable and argument that is not for data', async () => {
    const program = await buildCliParser(fakeEnvironment({}).world, '1');
    let count = 0;
    for (const [words, { options, registeredArguments }] of leavesOf(program)) {
      const check = async (usage: string, args: string[], text: string, env = {}) => {
        const { code, out, err } = await run([...words, ...args], {
          cwd,
          env: { ...env, TANGAROA_DEBUG: '1' },
        });
        const what = `${words.join(' ')} ${usage}: ${err}`;
        expect(leaked(text, out + err), what).toEqual([]);
        expect([code, /a path is wanted/u.test(err)], what).toEqual([
          words[0] === 'lock' ? 125 : PATH.test(usage) ? 8 : 2,
          PATH.test(usage),
        ]);
      };
      const next = (): string => TEXTS[count++ % TEXTS.length]!;
      const fillers = registeredArguments.map(({ argChoices, parseArg }) =>
        parseArg === undefined
          ? 'x'
          : (argChoices?.[0] ?? (words[0] === 'client' ? 'writer' : '1')),
      );
      for (const option of options.filter((each) => !each.isBoolean() && !DATA.test(each.flags))) {
        const text = next();
        await check(option.flags, [...fillers, `${option.long}=${text}`], text);
        const variable = `TANGAROA_${option.name().replaceAll('-', '_').toUpperCase()}`;
        const isService = ['start', 'gateway', 'doctor'].includes(words[0]!);
        if (isService || /^(?:cluster|key|timeout|tls-.+)$/u.test(option.name()))
          await check(option.flags, fillers, text, { [variable]: text });
      }
      for (const [at, argument] of registeredArguments.entries()) {
        const [usage, text] = [`<${argument.name()}>`, next()];
        if (!DATA.test(usage)) await check(usage, ['--', ...fillers.with(at, text)], text);
      }
    }
    expect(count).toBeGreaterThan(300);
    expect(readdirSync(cwd)).toEqual(['c']);
  });

  test('hides a key that it takes for a flag, a command or malformed data', async () => {
    for (const text of [FILES.client, FILES.pkcs8, base64(FILES.sealing)])
      for (const args of [
        [text],
        ['keys', text],
        ['keys', 'show', text, '--json'],
        ['status', `--kye=${text}`],
        ['status', '--key', ...text.trim().split(/\s/u)],
        ['put', 'tls', text, '--hex'],
        ['put', 'tls', '--counter', '--', text],
        ['get', '--key-as=hex', '--', text],
      ]) {
        const { code, out, err } = await run(args, { cwd, env: { TANGAROA_DEBUG: '1' } });
        expect(code).not.toBe(0);
        expect(leaked(text, out + err), err).toEqual([]);
      }
  });

  test('does not show the value of an unknown variable', async () => {
    for (const command of ['scan', 'gateway']) {
      const { err } = await run([command], { cwd, env: { TANGAROA_FROM: FILES.client } });
      expect(err).toContain('TANGAROA_FROM');
      expect(leaked(FILES.client, err)).toEqual([]);
    }
  });

  test('does not quote a key file that was given in place of another file', async () => {
    const commands = [
      'txn',
      'evidence verify',
      'receipt verify',
      'cert issue',
      'init new --request',
    ];
    for (const text of [FILES.client, FILES.sealing, FILES.pkcs8, base64(FILES.client), HEX]) {
      writeFileSync(path.join(cwd, 'c/wrong'), text, { mode: 0o600 });
      for (const command of [...commands, 'status --cluster', 'status --key']) {
        const env = { TANGAROA_CLUSTER: 'c', TANGAROA_DEBUG: '1', TANGAROA_TIMEOUT: '1ms' };
        const { out, err } = await run([...command.split(' '), 'c/wrong'], { cwd, env });
        expect(leaked(text, out + err), `${command}: ${out}${err}`).toEqual([]);
      }
    }
  });

  test('refuses a bare secret, but takes a file that has a hash as its name', async () => {
    for (const text of BARE) {
      const { code, err } = await run(['status', '--json'], { cwd, env: { TANGAROA_KEY: text } });
      expect([code, leaked(text, err)]).toEqual([8, []]);
      expect(JSON.parse(err)).toMatchObject({ error: { code: 'no-key' } });
    }
    const here = { cwd: path.join(cwd, 'c') };
    expect((await run(['keys', 'generate', HEX, '--name=a'], here)).code).toBe(0);
    expect((await run(['keys', 'show', HEX], here)).code).toBe(0);
    mkdirSync(path.join(here.cwd, 'a'));
    renameSync(path.join(here.cwd, HEX), path.join(here.cwd, 'a', HEX));
    expect((await readKeyFile(path.join(here.cwd, 'a', HEX), 'client')).name).toBe('a');
  });
});

describe('the library', () => {
  const at = (name: string): string => path.join(cwd, name);
  const withTls = (files: object) => startNode({ store: at('c/n1'), tls: { files } as never });
  const own = (cert: unknown, key: unknown) => withTls({ ca: null, own: { cert, key } });

  test.for<readonly [string, string, (text: string) => Promise<unknown>]>([
    ['readKeyFile', 'KeyFileError', (text) => readKeyFile(text, 'client')],
    ['readCluster', 'DiskError', (text) => readCluster(text)],
    ["readCluster's client", 'KeyFileError', (text) => readCluster(at('c'), text)],
    ['store', 'DiskError', (store) => startNode({ store })],
    ['directory', 'DiskError', (directory) => startNode({ directory })],
    ['ca', 'TlsError', (ca) => withTls({ ca, own: null })],
    ['cert', 'TlsError', (text) => own(text, 'key.pem')],
    ['key', 'TlsError', (text) => own('cert.pem', text)],
    ['key, as bytes', 'TlsError', (text) => own('cert.pem', Buffer.from(text))],
    ['sources', 'DiskError', (text) => restore([text], { cluster: at('c'), to: at('new') })],
    ['cluster', 'DiskError', (cluster) => restore([at('c/n1')], { cluster, to: at('new') })],
  ])('%s throws a %s that asks for a path', async ([, name, call]) => {
    for (const text of [...TEXTS, ...BARE]) {
      const error = await call(text).catch((thrown: unknown) => thrown);
      expect(leaked(text, inspect(error, { depth: null }))).toEqual([]);
      expect(error).toMatchObject({
        name,
        message: expect.stringContaining('a path is wanted') as string,
      });
    }
  });

  test('repeats no key path that cannot be opened, whatever it looks like', async () => {
    const text = 'an-unknown-form-of-secret';
    const tls = { files: { ca: null, own: { cert: at('c/genesis.json'), key: text } } };
    const library = [
      [() => readKeyFile(text, 'client'), 'first argument'],
      [() => readKeyFile(text.repeat(20), 'client'), 'first argument'],
      [() => readCluster(at('c'), text), 'second argument'],
      [() => startNode({ store: at('c/n1'), tls }), 'own.key'],
    ] as const;
    for (const [call, name] of library) {
      const shown = inspect(await call().catch((thrown: unknown) => thrown), { depth: null });
      expect([shown.includes(name), shown.includes(text)]).toEqual([true, false]);
    }
    for (const [name, ...words] of [
      ['--key', 'get', 'a', `--key=${text}`],
      ['--tls-key', 'get', 'a', `--tls-key=${text}`],
      ['--tls-cert', 'start', at('c/n1'), `--tls-cert=${text}`],
      ['argument file', 'keys', 'show', text],
    ]) {
      const { err } = await run(words, { env: { TANGAROA_CLUSTER: at('c'), TANGAROA_DEBUG: '1' } });
      expect([err.includes(name!), err.includes(text)], err).toEqual([true, false]);
    }
  });

  test('hides a key in hexadecimal or base64url that stands for a directory', async () => {
    for (const text of [
      Buffer.from(FILES.client).toString('hex'),
      Buffer.alloc(32, 'secret').toString('base64url'),
    ])
      expect(inspect(await readCluster(text).catch((thrown: unknown) => thrown))).not.toContain(
        text.slice(0, 30),
      );
  });

  test.for<readonly [string, (text: string) => Promise<unknown>]>([
    ['a URL', (text) => readKeyFile(pathToFileURL(text), 'client')],
    ['swapped arguments', (text) => readKeyFile('client', text as never)],
    ['to', (to) => restore([at('c/n1')], { cluster: at('c'), to })],
    ['listen', (listen) => startNode({ store: at('c/n1'), listen })],
    ['admin', (admin) => startNode({ store: at('c/n1'), admin })],
    ['etcd', (text) => startNode({ store: at('c/n1'), etcd: [text] })],
  ])('hides a key in %s', async ([, call]) => {
    for (const text of [FILES.client, FILES.pkcs8, base64(FILES.sealing)]) {
      const shown = inspect(await call(text).catch((thrown: unknown) => thrown));
      expect(shown).toContain('secret key');
      expect(leaked(text, shown)).toEqual([]);
    }
  });
});
