/**
 * Tests certificates for nodes and clients that join a cluster with TLS: `join` asks for them, and `member add` and
 * `client add` issue them.
 *
 * @module-tag long
 */
import { X509Certificate } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { refuseImpersonatingCsr } from '../../src/cli/cluster/certificates.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import {
  csrResponsePath,
  installPendingCertificate,
} from '../../src/network/certificates/install.ts';
import { issueCertFromRootCa, createRootCa } from '../../src/network/certificates/authority.ts';
import { nodeTlsFiles } from '../../src/network/certificates/files.ts';
import { createCertificateSigningRequest } from '../../src/network/certificates/requests.ts';
import { parseCertificateRequest } from '../../src/network/certificates/x509.ts';
import { subjectAltNamesOf } from '../../src/network/tls/owner.ts';
import { AdminCommandFixture } from './fake-cluster.ts';

let stage: AdminCommandFixture;
/** Each test gets a copy of its certificates. */
let template: AdminCommandFixture;
beforeAll(async () => {
  template = await AdminCommandFixture.make();
  await template.out('cert', 'create');
});
afterAll(() => template[Symbol.dispose]());
beforeEach(async () => {
  stage = await AdminCommandFixture.make();
  cpSync(template.path('c'), stage.path('c'), { recursive: true });
});
afterEach(() => stage[Symbol.dispose]());

const read = (name: string): string => readFileSync(stage.path(name), 'utf8');

/** The owner's names in a certificate. */
const namesOf = (pem: string): unknown => subjectAltNamesOf(new X509Certificate(pem));

/** Writes the output of `join` to `<name>.json`. */
async function ask(directory: string, ...flags: readonly string[]): Promise<string> {
  const file = stage.path(`${directory}.json`);
  writeFileSync(file, await stage.out('join', stage.path(directory), ...flags));
  return file;
}

const askForNode = (): Promise<string> => ask('n5', '--address', '127.0.0.1:7005');

/** Copies the files that a command named, like a user. */
function copy(directory: string, ...files: readonly string[]): void {
  for (const file of ['c/genesis.json', 'c/epochs.json', ...files])
    copyFileSync(stage.path(file), stage.path(`${directory}/${file.replace(/^.*\//u, '')}`));
}

async function takesItsPlace(): Promise<void> {
  const { ca, issuer } = nodeTlsFiles(stage.path('n5'));
  await installPendingCertificate(stage.path('n5'), 'n5', { ca, own: issuer });
  expect(read('n5/tls/ca.pem')).toBe(read('c/ca.pem'));
  expect(namesOf(read('n5/tls/issuer.pem'))).toMatchObject({ hosts: ['127.0.0.1'] });
  expect(read('n5/tls/issuer.pem')).toContain('PRIVATE KEY');
}

test("a node gets its certificate from the administrator who adds it, if the root's key is there", async () => {
  const request = await askForNode();
  await stage.out('member', 'add', request, '--dry-run');
  expect(existsSync(stage.path('c/n5.answer'))).toBe(false);
  const { err } = await stage.run('member', 'add', request, '--wait', '0');
  expect(err).toBe(
    'n5 may start: copy c/genesis.json, c/epochs.json and c/n5.answer into its data directory first\n',
  );
  for (const text of [read('n5.json'), read('c/n5.answer')]) expect(text).not.toContain('PRIVATE');
  copy('n5', 'c/n5.answer');
  await takesItsPlace();
});

test('a new node trusts every root of the cluster, because nodes may show certificates of each', async () => {
  const own = read('c/ca.pem');
  const company = await createRootCa('company');
  writeFileSync(stage.path('c/ca.pem'), company.certificate + own);
  await stage.out('member', 'add', await askForNode(), '--wait', '0');
  await stage.out('client', 'add', '--role=writer', await ask('n5', '--client', 'n5'));
  copy('n5', 'c/n5.answer');
  const { ca, issuer } = nodeTlsFiles(stage.path('n5'));
  await installPendingCertificate(stage.path('n5'), 'n5', { ca, own: issuer });
  expect(read('n5/tls/ca.pem')).toBe(own + company.certificate);
  for (const file of ['ca.pem', 'clients/root.pem']) rmSync(stage.path(`c/${file}`));
  writeFileSync(stage.path('c/ca.pem'), company.certificate);
  const { code, err } = await stage.run('client', 'add', '--role=writer', 'shop');
  expect([code, err]).toEqual([8, expect.stringContaining('move ca.key out of this directory')]);
});

test.each(['at once', 'after each'])(
  'a node and its client get their certificates, copied %s',
  async (when) => {
    await stage.out('member', 'add', await askForNode(), '--wait', '0');
    if (when === 'after each') {
      copy('n5', 'c/n5.answer');
      await takesItsPlace();
      rmSync(stage.path('c/n5.answer'));
    }
    await stage.out('client', 'add', '--role=writer', await ask('n5', '--client', 'n5'));
    copy('n5', 'c/n5.answer');
    await takesItsPlace();
    expect(namesOf(read('n5/clients/n5.pem'))).toMatchObject({
      uris: [expect.stringMatching('/client/n5$')],
    });
  },
);

test("without the root's key, the message says which file to copy where", async () => {
  renameSync(stage.path('c/ca.key'), stage.path('ca.key'));
  const { err } = await stage.run('member', 'add', await askForNode(), '--wait', '0');
  const [sentence = '', next] = err.split('\n');
  expect(sentence).toBe(
    'n5 needs a certificate: take n5.json to where ca.key is, and run there: tangaroa cert issue n5.json --cluster c > n5.answer',
  );
  expect(next).toMatch(/^n5 may start: copy c\/genesis\.json, c\/epochs\.json and \S*n5\.answer /u);

  renameSync(stage.path('ca.key'), stage.path('c/ca.key'));
  const issued = await stage.run('cert', 'issue', stage.path('n5.json'));
  expect(issued).toMatchObject({ code: 0, err: 'certified n5 at 127.0.0.1\n' });
  writeFileSync(csrResponsePath(stage.path('n5'), 'n5'), issued.out);
  await takesItsPlace();
});

test('a request of an earlier version adds a node, and the command says how the node gets a certificate', async () => {
  const request = stage.path('n5.json');
  const publicKey = 'ab63e3cd4c5703413e016f40c8f43214de7947b270255d4cfa49c5fb4bcdc602';
  const signature =
    '2c805f17e2461c5958efea1c8422151304d5e675d9dc9193c95d67ae4b22c2806a564d7db428dfbac89ddc6e26adb33622e538faeb989eeb05eea6d12b361000';
  const fields = { join: 'node', name: 'n5', address: '127.0.0.1:7005', publicKey, signature };
  writeFileSync(request, `${JSON.stringify(fields)}\n`);
  const { code, err } = await stage.run('member', 'add', request, '--wait', '0');
  expect(code).toBe(0);
  expect(err).toContain('n5 needs a certificate: its join request is too old to request one');
  const issued = await stage.run('cert', 'issue', request);
  expect(issued).toMatchObject({ code: 3, out: '' });
  expect(issued.err).toContain('n5.json is too old to request a certificate');
});

test('if several administrators sign, the one who submits the change learns about the certificate', async () => {
  stage[Symbol.dispose]();
  stage = await AdminCommandFixture.make(2);
  await stage.out('cert', 'create');
  const change = stage.path('change.json');
  await stage.out('member', 'add', await askForNode(), '--output', change, '--key', 'root');
  await stage.out('change', 'sign', change, '--key', 'alice');
  expect(existsSync(stage.path('c/n5.answer'))).toBe(false);
  const { err } = await stage.run('change', 'submit', change, '--wait', '0');
  expect(err).toContain('tangaroa cert issue REQUEST --cluster c > n5.answer');
});

test('a client whose key was made here has a certificate, whichever administrator submits the change', async () => {
  stage[Symbol.dispose]();
  stage = await AdminCommandFixture.make(2);
  await stage.out('cert', 'create');
  const change = stage.path('change.json');
  await stage.out('client', 'add', '--role=writer', 'bob', '--output', change, '--key', 'root');
  await stage.out('change', 'sign', change, '--key', 'alice');
  expect(existsSync(stage.path('c/clients/bob.pem'))).toBe(false);
  const { err } = await stage.run('change', 'submit', change);
  expect(err).toBe('the key of bob: c/clients/bob.key\nits certificate: c/clients/bob.pem\n');
});

test('the request for a certificate cannot be replaced', async () => {
  const request = await askForNode();
  const other = JSON.parse(await stage.out('join', stage.path('n6'), '--address', 'h:1')) as object;
  const { certificateRequest } = other as { readonly certificateRequest: string };
  const fields = JSON.parse(readFileSync(request, 'utf8')) as object;
  for (const changed of [certificateRequest, undefined]) {
    writeFileSync(request, JSON.stringify({ ...fields, certificateRequest: changed }));
    const { err } = await stage.run('member', 'add', request);
    expect(err).toContain('its signature is invalid');
  }
});

test('a client gets a certificate in the same way, and programs and commands find it', async () => {
  const { err } = await stage.run(
    'client',
    'add',
    '--role=writer',
    await ask('till', '--client', 'till'),
  );
  expect(err).toBe(
    'till may begin: copy c/genesis.json, c/epochs.json and c/till.answer into its cluster directory first, unless it uses c\n',
  );
  copyFileSync(stage.path('till/clients/till.key'), stage.path('c/clients/till.key'));
  expect(await stage.run('get', 'nothing', '--key', 'till')).toMatchObject({ code: 4 });
  copy('till', 'c/ca.pem');
  const without = await readCluster(stage.path('till'), 'till');
  expect(without.tls).toMatchObject({ cert: undefined });
  rmSync(stage.path('till/ca.pem'));
  copy('till', 'c/till.answer');
  const far = ['--cluster', stage.path('till')];
  expect(await stage.run('get', 'nothing', ...far)).toMatchObject({ code: 4 });
  expect(existsSync(stage.path('till/till.answer'))).toBe(false);
  const { tls } = await readCluster(stage.path('till'), 'till');
  expect(String(tls?.ca)).toBe(read('c/ca.pem'));
  expect(namesOf(String(tls?.cert))).toMatchObject({
    uris: [expect.stringMatching('/client/till$')],
  });
});

test('a client whose key is made here has its certificate beside it, or the command says how to get one', async () => {
  expect((await stage.run('client', 'add', '--role=writer', 'shop')).err).toBe(
    'its key: c/clients/shop.key\nits certificate: c/clients/shop.pem\n',
  );
  rmSync(stage.path('c/ca.key'));
  const { err } = await stage.run('client', 'add', '--role=writer', 'late');
  expect(err).toContain('\n  tangaroa join c --client late > late.json\n');
  expect(err).toContain('cert issue late.json --cluster c > late.answer');
});

test('a request with the name of a listed client gets no certificate', async () => {
  const request = await ask('thief', '--client', 'alice');
  expect((await stage.run('client', 'add', '--role=writer', request)).code).not.toBe(0);
  expect(existsSync(stage.path('c/alice.answer'))).toBe(false);
  const issued = await stage.run('cert', 'issue', request);
  expect(issued).toMatchObject({ code: 3, out: '' });
  expect(issued.err).toContain('requests the name alice, which is listed with a different key');
});

test('a request does not get the role of a former administrator by its name', async () => {
  await stage.out('client', 'add', 'anna', '--role', 'admin');
  await stage.out('client', 'remove', 'anna', '--key', 'root');
  const add = ['client', 'add', await ask('shop', '--client', 'anna'), '--key', 'root'];
  expect((await stage.run(...add)).err).toContain('a new client needs a role');
  expect(await stage.out(...add, '--role', 'reader')).toContain('client anna is reader');
});

test.each([
  [[], 'names no host'],
  [[''], 'which is not a valid host'],
  [['.example'], 'which is not a valid host'],
  [['n4.example'], 'the host of n4'],
  [['example'], 'the host of n4'],
])('a node gets no authority for the hosts %j', async (hosts, reason) => {
  await stage.out('member', 'move', 'n4', 'n4.example:7101');
  const request = await createCertificateSigningRequest(stage.path('key.pem'), 'n2', hosts);
  writeFileSync(stage.path('n2.request'), request);
  const issued = await stage.run('cert', 'issue', stage.path('n2.request'));
  expect(issued.out).toBe('');
  expect(issued.err).toContain(reason);
});

test('the person who delivers an answer cannot add a certificate authority', async () => {
  const [home, answer] = [stage.path('c/n1'), stage.path('n1.answer')];
  await stage.out('join', home, '--name', 'n1', '--address', '127.0.0.1:7001');
  const request = await stage.out('cert', 'request', home, '--host', '127.0.0.1');
  writeFileSync(stage.path('n1.request'), request);
  const issued = await stage.out('cert', 'issue', stage.path('n1.request'));
  const carrier = await createRootCa('carrier');

  writeFileSync(answer, issued.replace(read('c/ca.pem'), carrier.certificate) + read('c/ca.pem'));
  expect((await stage.run('cert', 'accept', home, answer)).err).toContain('stays untrusted');
  const wish = (await parseCertificateRequest(request))!;
  const own = await issueCertFromRootCa({ ...wish, kind: 'node', name: 'n1' }, carrier);
  writeFileSync(answer, own + carrier.certificate + read('c/ca.pem'));
  expect((await stage.run('cert', 'accept', home, answer)).err).toContain('is not signed by');
  expect(read('c/n1/tls/ca.pem')).toBe(read('c/ca.pem'));
});

test.each([
  ['n4.example', true],
  ['example', true],
  ['n5.example', false],
])('the authority of a new node at %s causes a warning: %s', async (host, isWarned) => {
  await stage.out('member', 'move', 'n4', 'n4.example:7101');
  const request = await ask('n5', '--address', `${host}:7105`);
  const { code, err } = await stage.run('member', 'add', request, '--wait', '0');
  expect(code).toBe(0);
  expect(err.includes('can certify n4.example, the host of n4')).toBe(isWarned);
  const issued = await stage.run('cert', 'issue', request);
  expect(issued.err.includes('n4.example, the host of n4')).toBe(isWarned);
});

test('a listed host with invalid Punycode does not block the certificates of others', () => {
  const { configuration } = stage.cluster.genesis;
  const members = configuration.members.map((each) => ({ ...each, address: 'xn--a:7101' }));
  const subject = { kind: 'node', name: 'n5', hosts: ['n5.example'], publicKey: '' } as const;
  expect(() =>
    refuseImpersonatingCsr(subject, { ...configuration, members }, 'n5.json'),
  ).not.toThrow();
});
