/** Tests the certificates that a cluster makes: their purposes, and how a node gets and renews its own. */
import { generateKeyPairSync, webcrypto, X509Certificate, type KeyObject } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer, connect } from 'node:tls';
import { isIP } from 'node:net';
import { OctetString } from 'asn1js';
import { Certificate, Extension } from 'pkijs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  issueCertFromRootCa,
  issueCertFromNodeCa,
  createRootCa,
} from '../../../src/network/certificates/authority.ts';
import {
  nodeTlsFiles,
  readCertificateAndKey,
  renewNodeCertificates,
  writeRootCa,
} from '../../../src/network/certificates/files.ts';
import {
  installCertificate,
  csrResponsePath,
  installPendingCertificate,
} from '../../../src/network/certificates/install.ts';
import {
  signCertRequest,
  validateCertRequest,
  createCertificateSigningRequest,
} from '../../../src/network/certificates/requests.ts';
import {
  issueCertificate,
  createCertificateRequest,
  generateTlsKeyPair,
  parseCertificateRequest,
  type CertificateAndKey,
} from '../../../src/network/certificates/x509.ts';
import {
  ensureEtcdClientCert,
  ensureEtcdNodeCert,
} from '../../../src/network/certificates/self-signed.ts';
import { readCredentials } from '../../../src/network/tls/credentials.ts';
import { subjectAltNamesOf } from '../../../src/network/tls/owner.ts';
import { pemToDer, derToPem } from '../../../src/network/tls/pem.ts';
import { CompanyAuthority } from '../company-certificates.ts';
import { listenOnLoopback } from '../harness.ts';

const DAY_MS = 86_400_000;

let directory: string;
let root: CertificateAndKey;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tangaroa-pki-'));
  root = await createRootCa('acme.example');
  await writeRootCa(directory, root);
});
afterEach(async () => {
  vi.useRealTimers();
  await rm(directory, { recursive: true });
});

async function authorityOf(name: string, hosts: readonly string[]): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  return {
    certificate: await issueCertFromRootCa({ kind: 'node', name, hosts, publicKey }, root),
    key,
  };
}

/** Whether a client that trusts the root accepts a server with this certificate, and if not, why. */
async function verdictOn(
  { certificate: cert, key }: CertificateAndKey,
  host: string,
): Promise<string> {
  const server = createServer({ cert, key });
  const { port } = await listenOnLoopback(server);
  const servername = isIP(host) === 0 ? host : '';
  return new Promise((resolve) => {
    const options = { port, host: '127.0.0.1', servername, ca: root.certificate };
    const socket = connect(options, () => resolve('good'));
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    socket.once('close', () => server.close());
    setImmediate(() => socket.end());
  });
}

it('a node can certify itself for its own hosts', async () => {
  const issuer = await authorityOf('n1', ['n1.example']);
  const own = await issueCertFromNodeCa('n1', issuer);
  expect(subjectAltNamesOf(new X509Certificate(own.certificate))).toEqual({
    uris: ['spiffe://acme.example/node/n1'],
    hosts: ['n1.example'],
  });
  expect(await verdictOn(own, 'n1.example')).toBe('good');
  expect(await verdictOn(own, 'n2.example')).toBe('ERR_TLS_CERT_ALTNAME_INVALID');
});

it.each([
  [['n1.example'], ['bank.example']],
  [['n1.example'], ['127.0.0.1']],
  [['10.0.0.1', 'fd00::1'], ['bank.example']],
  [['10.0.0.1', 'fd00::1'], ['10.0.0.2']],
  [['10.0.0.1'], ['fd00::1']],
])('the authority of a node at %j cannot certify %j', async (hosts, others) => {
  const issuer = await authorityOf('n1', hosts);
  const { key, publicKey } = generateTlsKeyPair();
  const names = { uri: 'spiffe://acme.example/node/n1', hosts: others };
  const order = { type: 'end', subject: 'Node n1', publicKey, days: 1, ...names } as const;
  const certificate = (await issueCertificate(order, issuer)) + issuer.certificate;
  const verdict = await verdictOn({ certificate, key }, others[0] ?? '');
  expect(verdict).toMatch(/SUBTREE|PERMITTED|EXCLUDED|UNSPECIFIED/u);
});

it('W1: a node also certifies its client, and renews that at half its lifetime', async () => {
  const home = join(directory, 'n1');
  const { ca, issuer, client } = nodeTlsFiles(home);
  await mkdir(join(home, 'tls'), { recursive: true });
  const { certificate, key } = await authorityOf('n1', ['n1.example']);
  await writeFile(issuer, certificate + key);
  await writeFile(ca, root.certificate);
  await renewNodeCertificates(home, 'n1');
  // A node that does not serve the etcd API has no client.
  expect(existsSync(client)).toBe(false);
  await mkdir(join(home, 'clients'));
  await writeFile(join(home, 'clients/n1.key'), '');
  await renewNodeCertificates(home, 'n1');
  const files = { ca, own: { cert: client, key: client } };
  const owner = { kind: 'client', name: 'n1', host: null } as const;
  const first = await readCredentials(files, owner);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 44 * DAY_MS });
  await renewNodeCertificates(home, 'n1');
  expect(await readCredentials(files, owner, first)).toBe(first);
  vi.setSystemTime(Date.now() + 2 * DAY_MS);
  await renewNodeCertificates(home, 'n1');
  expect((await readCredentials(files, owner)).endMs).toBeGreaterThan(first.endMs + 45 * DAY_MS);
});

async function answerRequest(...of: Parameters<typeof validateCertRequest>) {
  const order = await validateCertRequest(...of);
  return { ...order, answer: await signCertRequest(order) };
}

it("the root answers a node's request, and no secret leaves the node", async () => {
  const home = join(directory, 'n5');
  const hosts = ['n5.example', '10.0.0.5', 'fd00::5'];
  const { ca, issuer, node } = nodeTlsFiles(home);
  const request = await createCertificateSigningRequest(issuer, 'n5', hosts);
  expect(request).not.toContain('PRIVATE');
  expect(await createCertificateSigningRequest(issuer, 'n5', hosts)).not.toBe(request);
  const { candidate, answer } = await answerRequest(directory, request, 'n5.request');
  expect(candidate).toMatchObject({ kind: 'node', name: 'n5', hosts });
  expect(answer).not.toContain('PRIVATE');

  const files = { ca, own: issuer };
  await installPendingCertificate(home, 'n5', files);
  expect((await readCertificateAndKey(issuer)).certificate).toBe('');
  await writeFile(csrResponsePath(home, 'n5'), answer);
  const others = { ca, own: join(home, 'other.pem') };
  await createCertificateSigningRequest(others.own, 'n5', hosts);
  await expect(installPendingCertificate(home, 'n5', others)).rejects.toThrow(
    'does not match the pending request',
  );
  const empty = installCertificate(new Uint8Array(), 'n5.answer', files);
  await expect(empty).rejects.toThrow('run cert issue again');
  await installPendingCertificate(home, 'n5', files);
  await expect(readFile(csrResponsePath(home, 'n5'))).rejects.toThrow('ENOENT');
  await renewNodeCertificates(home, 'n5');
  expect(await readFile(ca, 'utf8')).toBe(root.certificate);
  expect(await verdictOn(await readCertificateAndKey(node), 'n5.example')).toBe('good');
});

/** A root made by another program. Its certificate names its key in another way. */
async function foreignRoot(
  pair: Record<'publicKey' | 'privateKey', KeyObject>,
  uri: string,
): Promise<CertificateAndKey> {
  const key = pair.privateKey.export({ type: 'pkcs8', format: 'pem' });
  const publicKey = pair.publicKey.export({ type: 'spki', format: 'pem' });
  const order = {
    type: 'root',
    subject: 'Company CA',
    publicKey,
    uri,
    hosts: [],
    days: 9,
  } as const;
  const certificate = Certificate.fromBER(pemToDer(await issueCertificate(order, { key })));
  const [subjectKey, authorityKey, ...others] = certificate.extensions ?? [];
  expect([subjectKey?.extnID, authorityKey?.extnID]).toEqual(['2.5.29.14', '2.5.29.35']);
  const extnValue = new OctetString({ valueHex: Uint8Array.of(1, 2, 3, 4).buffer }).toBER();
  certificate.extensions = [new Extension({ extnID: '2.5.29.14', extnValue }), ...others];
  const name = pair.publicKey.asymmetricKeyType === 'rsa' ? 'RSASSA-PKCS1-v1_5' : 'ECDSA';
  const curve = { name, namedCurve: 'P-384', hash: 'SHA-256' };
  const signer = await webcrypto.subtle.importKey('pkcs8', pemToDer(key), curve, false, ['sign']);
  await certificate.sign(signer, 'SHA-256');
  return { certificate: derToPem('CERTIFICATE', certificate.toSchema(true).toBER()), key };
}

it.each([
  ['RSA', generateKeyPairSync('rsa', { modulusLength: 2_048 })],
  ['P-384', generateKeyPairSync('ec', { namedCurve: 'P-384' })],
])('an authority made by another program can certify nodes as well: %s', async (_, pair) => {
  await writeRootCa(directory, await foreignRoot(pair, 'spiffe://acme.example/db'));
  const { issuer, ca, node } = nodeTlsFiles(join(directory, 'n5'));
  const request = await createCertificateSigningRequest(issuer, 'n5', ['n5.example']);
  const { answer } = await answerRequest(directory, request, 'n5.request');
  await writeFile(csrResponsePath(join(directory, 'n5'), 'n5'), answer);
  await installPendingCertificate(join(directory, 'n5'), 'n5', { ca, own: issuer });
  await renewNodeCertificates(join(directory, 'n5'), 'n5');
  const files = { ca, own: { cert: node, key: node } };
  const owner = { kind: 'node', name: 'n5', host: null } as const;
  expect((await readCredentials(files, owner)).uriPrefix).toBe('spiffe://acme.example/db');

  await writeRootCa(directory, await foreignRoot(pair, ''));
  await expect(answerRequest(directory, request, 'n5.request')).rejects.toThrow(
    'must have exactly one URI',
  );
});

it('dates from 2050 on have years of four digits (RFC 5280, 4.1.2.5)', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2031-02-03T04:05:06.789Z') });
  const { certificate } = await createRootCa('later');
  const { validFrom, validTo } = new X509Certificate(certificate);
  expect([validFrom, validTo].map((text) => new Date(text).toISOString())).toEqual([
    '2031-02-03T03:05:06.000Z',
    '2051-01-29T04:05:06.000Z',
  ]);
  expect(Buffer.from(pemToDer(certificate)).includes('20510129040506Z')).toBe(true);
});

it('an altered request is invalid', async () => {
  const { key, publicKey } = generateTlsKeyPair();
  const request = await createCertificateRequest({ subject: 'n1', hosts: ['h'], publicKey }, key);
  expect(await parseCertificateRequest(request)).toEqual({
    subject: 'n1',
    hosts: ['h'],
    publicKey,
  });
  const other = await createCertificateRequest(
    { subject: 'n2', hosts: ['h'], publicKey },
    generateTlsKeyPair().key,
  );
  for (const text of [other, root.certificate, ''])
    expect(await parseCertificateRequest(text)).toBeNull();
});

it('a node renews its certificate at half its lifetime, as long as its authority is valid', async () => {
  const home = join(directory, 'n1');
  const files = nodeTlsFiles(home);
  await createCertificateSigningRequest(files.issuer, 'n1', ['n1.example']);
  const { certificate } = await authorityOf('n1', ['n1.example']);
  const { key } = await readCertificateAndKey(files.issuer);
  await writeFile(files.issuer, certificate + key);
  const renewed = async (): Promise<string> => {
    await renewNodeCertificates(home, 'n1');
    return readFile(files.node, 'utf8');
  };
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 200 * DAY_MS });
  const early = await renewed();
  vi.useRealTimers();
  const first = await renewed();
  expect(first, 'its clock was ahead').not.toBe(early);
  expect(await renewed()).toBe(first);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 44 * DAY_MS });
  expect(await renewed()).toBe(first);
  vi.setSystemTime(Date.now() + 2 * DAY_MS);
  const second = await renewed();
  expect(second).not.toBe(first);

  const end = Date.parse(new X509Certificate(certificate).validTo);
  vi.setSystemTime(end - DAY_MS);
  const last = await renewed();
  expect(Date.parse(new X509Certificate(last).validTo)).toBe(end);
  vi.setSystemTime(end + DAY_MS);
  expect(await renewed()).toBe(last);
});

it.each(['Vault', 'cfssl', 'cert-manager'] as const)(
  'a new node accepts its answer from an authority of %s, and parses unchanged files once',
  async (name) => {
    await writeRootCa(directory, await new CompanyAuthority(name).root());
    const home = join(directory, 'n5');
    const { issuer, ca, node } = nodeTlsFiles(home);
    const request = await createCertificateSigningRequest(issuer, 'n5', ['n5.example']);
    await writeFile(
      csrResponsePath(home, 'n5'),
      (await answerRequest(directory, request, 'n5.request')).answer,
    );
    await installPendingCertificate(home, 'n5', { ca, own: issuer });
    await renewNodeCertificates(home, 'n5');
    const files = { ca, own: { cert: node, key: node } };
    const owner = { kind: 'node', name: 'n5', host: null } as const;
    const first = await readCredentials(files, owner);
    expect(first.uriPrefix).toBe('spiffe://test');
    const checks = vi.spyOn(X509Certificate.prototype, 'checkPrivateKey');
    expect(await readCredentials(files, owner, first)).toBe(first);
    expect(checks).not.toHaveBeenCalled();
    await expect(readCredentials(files, { ...owner, name: 'n6' }, first)).rejects.toThrow(
      'was issued to',
    );
  },
);

it.each(['kv1.example', 'kv1.example.', 'KV1.example', '10.0.0.1', '::1'])(
  'W14: a node at %s keeps the certificate that programs have pinned',
  async (host) => {
    const first = await ensureEtcdNodeCert(directory, 'n1', host);
    expect(await ensureEtcdNodeCert(directory, 'n1', host)).toEqual(first);
  },
);

it('W14: the dates of pinned certificates do not depend on the clock', async () => {
  const { certificate } = await ensureEtcdNodeCert(directory, 'n1', 'kv1.example');
  await mkdir(join(directory, 'clients'), { recursive: true });
  const ofClient = await readFile(await ensureEtcdClientCert(directory, 'a', new Uint8Array(32)));
  for (const pem of [certificate, ofClient]) {
    const { validFrom, validTo } = new X509Certificate(pem);
    expect([validFrom, validTo]).toEqual(['Jan  1 00:00:00 1970 GMT', 'Dec 31 23:59:59 9999 GMT']);
  }
});
