/**
 * W14: certificates for the etcd API of an encrypted cluster, which has no certificate authority. Programs pin a node's
 * certificate. A client's certificate carries a signature by the client's key, and is valid while that key is listed.
 *
 *     <node>/tls/etcd.pem                 the node's certificate and secret key
 *     <node>/tls/etcd.crt                 the certificate alone, which programs trust as their authority
 *     <cluster>/clients/<name>.etcd.pem   a client's certificate and secret key
 */
import { createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { fromHex, toHex, utf8 } from '../../base/bytes.ts';
import type { ClientRecord } from '../../consensus/model/configuration.ts';
import { makeDirectories } from '../../platform/make-directory.ts';
import { bestNativeEd25519, deriveKeyPair } from '../../platform/native-crypto.ts';
import { CLIENTS_DIRECTORY } from '../../storage/key-files.ts';
import { subjectAltNamesOf, stripTrailingDot } from '../tls/owner.ts';
import { readCertificateAndKey, writePem } from './files.ts';
import type { CertificateAndKey } from './x509.ts';

const CLIENT_URI = /^tangaroa:client:([0-9a-f]{128})$/u;

/**
 * The bytes that a client signs to vouch for its certificate. They begin with a letter, so they differ from all other
 * signed messages (`model/signing.ts`).
 */
function signedBytes(name: string, key: KeyObject): Uint8Array {
  const spki = toHex(key.export({ type: 'spki', format: 'der' }));
  return utf8(`tangaroa etcd certificate\n${name}\n${spki}`);
}

/** Finds the one of `clients` whose key has signed this certificate; undefined if there is none. */
export function findClientThatSignedCert<C extends Pick<ClientRecord, 'name' | 'publicKey'>>(
  certificate: X509Certificate,
  clients: readonly C[],
): C | undefined {
  const client = clients.find(({ name }) => certificate.subject === `CN=${name}`);
  const [, hex] = CLIENT_URI.exec(subjectAltNamesOf(certificate).uris[0] ?? '') ?? [];
  const signature = hex === undefined ? null : fromHex(hex);
  if (client === undefined || signature === null) return undefined;
  let signed: Uint8Array;
  try {
    signed = signedBytes(client.name, certificate.publicKey);
  } catch {
    // TLS accepts keys that Node.js cannot export, such as the point at infinity.
    return undefined;
  }
  return bestNativeEd25519().verify(signature, signed, client.publicKey) ? client : undefined;
}

export function etcdCertificateFile(cluster: string, name: string): string {
  return join(cluster, CLIENTS_DIRECTORY, `${name}.etcd.pem`);
}

/**
 * Makes a client's certificate for the etcd API, unless one signed with `secretKey` already exists. Returns the path of
 * its file. @throws TlsError
 */
export async function ensureEtcdClientCert(
  cluster: string,
  name: string,
  secretKey: Uint8Array,
): Promise<string> {
  const file = etcdCertificateFile(cluster, name);
  const current = parseCertificate(await readCertificateAndKey(file));
  const { publicKey } = deriveKeyPair(secretKey);
  if (current !== null && findClientThatSignedCert(current, [{ name, publicKey }]) !== undefined)
    return file;
  const sign = (key: KeyObject): Uint8Array =>
    bestNativeEd25519().sign(signedBytes(name, key), secretKey);
  const { certificate, key } = await selfSigned(
    name,
    [],
    (own) => `tangaroa:client:${toHex(sign(own))}`,
  );
  await writePem(file, certificate, key);
  return file;
}

export function etcdNodeCertFiles(directory: string): Readonly<Record<'own' | 'pinned', string>> {
  return { own: join(directory, 'tls', 'etcd.pem'), pinned: join(directory, 'tls', 'etcd.crt') };
}

/** Null if the file is missing or damaged. @throws TlsError */
export async function readEtcdNodeCert(directory: string): Promise<X509Certificate | null> {
  return parseCertificate(await readCertificateAndKey(etcdNodeCertFiles(directory).own));
}

/**
 * Returns a node's certificate for the etcd API, and those of `listenHosts` that it lacks. A new one names all hosts. One
 * that names the listed `host` is never replaced, because programs have pinned it. @throws TlsError
 */
export async function ensureEtcdNodeCert(
  directory: string,
  name: string,
  host: string,
  listenHosts: readonly string[] = [],
): Promise<CertificateAndKey & { readonly missingHosts: readonly string[] }> {
  const { own: file, pinned } = etcdNodeCertFiles(directory);
  let holder = await readCertificateAndKey(file);
  if (!namesHost(holder, host)) {
    holder = await selfSigned(
      `Node ${name}`,
      [...new Set([host, ...listenHosts].map(stripTrailingDot))],
      () => `tangaroa:node:${name}`,
    );
    await makeDirectories(dirname(file), 0o700);
    await writePem(file, holder.certificate, holder.key);
  }
  await writePem(pinned, holder.certificate);
  return { ...holder, missingHosts: listenHosts.filter((each) => !namesHost(holder, each)) };
}

function namesHost(holder: CertificateAndKey, host: string): boolean {
  const parsed = parseCertificate(holder);
  const named =
    isIP(host) === 0 ? parsed?.checkHost(stripTrailingDot(host)) : parsed?.checkIP(host);
  return named !== undefined;
}

/** Null if the file is missing or damaged. */
function parseCertificate({ certificate, key }: CertificateAndKey): X509Certificate | null {
  try {
    return key === '' ? null : new X509Certificate(certificate);
  } catch {
    return null;
  }
}

async function selfSigned(
  subject: string,
  hosts: readonly string[],
  uriOf: (publicKey: KeyObject) => string,
): Promise<CertificateAndKey> {
  // Loaded on demand, because most starts make no certificate.
  const { issueCertificate, generateTlsKeyPair } = await import('./x509.ts');
  const { key, publicKey } = generateTlsKeyPair();
  const template = {
    subject,
    hosts,
    publicKey,
    uri: uriOf(createPublicKey(publicKey)),
    // These certificates are never renewed, so dates from a wrong clock would make them permanently unusable.
    days: 'always',
  } as const;
  return { certificate: await issueCertificate({ type: 'end', ...template }, { key }), key };
}
