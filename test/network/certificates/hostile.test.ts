/** L1, W14: certificates that are made to mislead or crash their reader. */
import { X509Certificate } from 'node:crypto';
import { connect as connectTcp } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { AccessControl } from '../../../src/etcd/api/net/access.ts';
import { createRootCa } from '../../../src/network/certificates/authority.ts';
import { findClientThatSignedCert } from '../../../src/network/certificates/self-signed.ts';
import {
  generateTlsKeyPair,
  issueCertificate,
  type CertificateAndKey,
} from '../../../src/network/certificates/x509.ts';
import {
  ALPN_WITH_CERTIFICATES,
  secureContext,
  startTls,
} from '../../../src/network/tls/channel.ts';
import { TlsDemultiplexer } from '../../../src/network/tls/demultiplexer.ts';
import { findClientNameInCert } from '../../../src/network/tls/owner.ts';
import { derToPem } from '../../../src/network/tls/pem.ts';
import { once } from '../../support/wait.ts';
import { TestCertificates } from '../certificates.ts';
import { makeInitiator } from '../handshakes.ts';
import { listenOnLoopback } from '../harness.ts';

const root = await createRootCa('test');
const BETA = { kind: 'node', name: 'beta', host: null } as const;

/** The certificate of a node, with the PEM text of `embedded` in one of its fields. */
async function issue(name: string, embedded?: CertificateAndKey): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  const hosts = embedded === undefined ? [] : [`\n${embedded.certificate}`];
  const fields = { subject: name, uri: `spiffe://test/node/${name}`, hosts, publicKey, days: 1 };
  return { certificate: await issueCertificate({ type: 'end', ...fields }, root), key };
}

function withMalformedNames({ certificate, key }: CertificateAndKey): CertificateAndKey {
  const { raw } = new X509Certificate(certificate);
  // The tag of the URI becomes one that no kind of name has.
  raw[raw.indexOf('spiffe://') - 2] = 0x8f;
  return { certificate: derToPem('CERTIFICATE', raw), key };
}

async function listenAs({ certificate: cert, key }: CertificateAndKey, ca: string[] = []) {
  const options = { requestCert: true, rejectUnauthorized: false, ca };
  const server = createServer({ cert, key, ALPNProtocols: [ALPN_WITH_CERTIFICATES], ...options });
  server.on('secureConnection', (socket) => socket.on('error', () => undefined));
  onTestFinished(() => void server.close());
  return { server, address: await listenOnLoopback(server) };
}

/** The server's end of a connection from a stranger that presents this certificate and its issuer. */
async function acceptFrom(
  { certificate, key }: CertificateAndKey,
  ca: string[] = [],
): Promise<TLSSocket> {
  const { server, address } = await listenAs(root, ca);
  const options = { ALPNProtocols: [ALPN_WITH_CERTIFICATES], rejectUnauthorized: false, ca: [] };
  const stranger = connect({ ...address, cert: certificate + root.certificate, key, ...options });
  onTestFinished(() => void stranger.destroy());
  const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
  return socket;
}

/** The certificate by which the etcd API judges a connection. */
function judgedCertificate(socket: TLSSocket): X509Certificate {
  const judged: X509Certificate[] = [];
  const roleOf = (certificate: X509Certificate): null => {
    judged.push(certificate);
    return null;
  };
  new AccessControl({
    roleOf,
    ownRole: () => null,
    mayUseLease: () => Promise.resolve(false),
  }).enter(socket);
  return judged[0] as X509Certificate;
}

test('W14: a certificate with malformed names belongs to no client', async () => {
  const socket = await acceptFrom(withMalformedNames(await issue('beta')));
  expect(findClientThatSignedCert(judgedCertificate(socket), [])).toBeUndefined();
});

test('W14: the etcd API ignores a certificate inside the presented one', async () => {
  const socket = await acceptFrom(await issue('gamma', await issue('beta')));
  expect(judgedCertificate(socket).subject).toBe('CN=gamma');
});

test.each(['valid', 'malformed'])(
  'L1: a dialing end ignores a %s certificate inside the presented one',
  async (kind) => {
    const inner = await issue('beta');
    const { address } = await listenAs(
      await issue('gamma', kind === 'valid' ? inner : withMalformedNames(inner)),
    );
    const credentials = { context: secureContext({ ca: root.certificate }), uriPrefix: null };
    const socket = startTls({ node: BETA, credentials }, connectTcp(address), address.host);
    const outcome = await new Promise((resolve) =>
      socket.on('error', resolve).on('secureConnect', resolve),
    );
    socket.destroy();
    expect(String(outcome)).toContain('was issued to spiffe://test/node/gamma');
  },
);

test('L2: both ports leave the chain of a stranger with its socket, which frees it', async () => {
  await using certificates = await TestCertificates.make(root);
  const socket = await acceptFrom(await issue('beta'));
  const deps = { ownerOf: () => BETA, secured: () => undefined };
  const links = new TlsDemultiplexer(await certificates.of('alpha'), deps);
  expect(links.refusal(socket, makeInitiator().hello)?.reason).toContain('is not signed by');
  expect(judgedCertificate(socket).subject).toBe('CN=beta');
  expect(socket.getPeerX509Certificate()?.issuerCertificate?.subject).toBe('CN=Root of test');
});

/** A connection of the client `app`, whose certificate comes from an intermediate authority with this subject. */
async function acceptFromClientOf(subject: string): Promise<TLSSocket> {
  const [middle, { key, publicKey }] = [generateTlsKeyPair(), generateTlsKeyPair()];
  const fields = { subject: 'app', uri: 'spiffe://test/client/app', hosts: [], publicKey, days: 1 };
  const issuer = await issueCertificate(
    { ...fields, type: 'root', subject, publicKey: middle.publicKey },
    root,
  );
  const own = await issueCertificate(
    { ...fields, type: 'end' },
    { certificate: issuer, key: middle.key },
  );
  return acceptFrom({ certificate: own + issuer, key }, [root.certificate]);
}

test.each([
  ['Company', 'app'],
  ['Authority of node n1', null],
])('W14: a chain through "%s" names %s, and stays with its socket', async (subject, name) => {
  const socket = await acceptFromClientOf(subject);
  const certificate = judgedCertificate(socket);
  expect(findClientNameInCert(certificate, 'spiffe://test')).toBe(name);
  expect(socket.getPeerX509Certificate()?.issuerCertificate?.subject).toBe(`CN=${subject}`);
});
