/**
 * The files of certificates. All are PEM, and are replaced as a whole.
 *
 *     <cluster>/ca.pem               the root's certificate, which is public
 *     <cluster>/ca.key               its secret key, by which administrators certify nodes and clients
 *     <cluster>/clients/<name>.pem   a client's certificate and secret key
 *     <cluster>/<name>.answer        the answer for a node or client that joins (`install.ts`)
 *     <node>/tls/ca.pem              the authorities that the node trusts
 *     <node>/tls/issuer.pem          its intermediate authority: certificate and secret key
 *     <node>/tls/node.pem            its certificate, that of its authority, and its secret key
 *     <node>/tls/client.pem          the same for the client with which it writes for programs (W1)
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../platform/error-code.ts';
import { exists } from '../../platform/exists.ts';
import { replaceFile } from '../../platform/replace-file.ts';
import { toDiskFullErrorOrElse } from '../../storage/disk-error.ts';
import { clientKeyFile, CLIENTS_DIRECTORY } from '../../storage/key-files.ts';
import { readPemKey, TlsError } from '../tls/credentials.ts';
import { subjectAltNamesOf } from '../tls/owner.ts';
import { pemBlocks } from '../tls/pem.ts';
import type { CertificateAndKey } from './x509.ts';

export const ROOT_CERTIFICATE_FILE = 'ca.pem';
export const ROOT_KEY_FILE = 'ca.key';

export function nodeTlsFiles(
  directory: string,
): Record<'ca' | 'issuer' | 'node' | 'client', string> {
  const at = (name: string): string => join(directory, 'tls', name);
  const own = { node: at('node.pem'), client: at('client.pem') };
  return { ca: at('ca.pem'), issuer: at('issuer.pem'), ...own };
}

export function clientCertificateFile(cluster: string, name: string): string {
  return join(cluster, CLIENTS_DIRECTORY, `${name}.pem`);
}

/** Replaces a file atomically. A file that contains a key is readable only by its owner. @throws TlsError */
export async function writePem(path: string, ...parts: readonly string[]): Promise<void> {
  const text = parts.join('');
  const mode = text.includes('PRIVATE KEY') ? 0o600 : 0o644;
  await replaceFile(path, text, mode).catch((error: unknown) => {
    const reason = `cannot be written (${errorCode(error)})`;
    throw toDiskFullErrorOrElse(
      path,
      error,
      new TlsError('certificate-unsaved', path, reason, error),
    );
  });
}

/** Reads a PEM file. If the certificate or the key is missing, that field is an empty string. */
export async function readCertificateAndKey(path: string): Promise<CertificateAndKey> {
  const blocks = await readFile(path).then(pemBlocks, (error: unknown) => {
    if (errorCode(error) === 'ENOENT') return [];
    throw new TlsError('certificate-missing', path, `cannot be read (${errorCode(error)})`, error);
  });
  const of = (kind: string): string =>
    blocks.flatMap(({ label, pem }) => (label === kind ? [pem] : [])).join('');
  return { certificate: of('CERTIFICATE'), key: of('PRIVATE KEY') };
}

/** @throws TlsError */
export async function writeRootCa(
  directory: string,
  { certificate, key }: CertificateAndKey,
): Promise<void> {
  await writePem(join(directory, ROOT_KEY_FILE), key);
  await writePem(join(directory, ROOT_CERTIFICATE_FILE), certificate);
}

/** Null if the cluster has no root. @throws TlsError if the root's key is not here */
export async function readRootCa(directory: string): Promise<CertificateAndKey | null> {
  const { certificate: all } = await readCertificateAndKey(join(directory, ROOT_CERTIFICATE_FILE));
  if (all === '') return null;
  const path = join(directory, ROOT_KEY_FILE);
  if (!(await exists(path)))
    throw new TlsError(
      'certificate-missing',
      path,
      "does not exist: the root's private key is needed to issue certificates",
    );
  const key = await readPemKey(path);
  // While a new root replaces an old one, the file contains both certificates.
  const certificates = pemBlocks(Buffer.from(all)).map(({ pem }) => pem);
  const certificate = certificates.find((pem) =>
    new X509Certificate(pem).checkPrivateKey(createPrivateKey(key)),
  );
  if (certificate === undefined)
    throw new TlsError(
      'certificate-invalid',
      path,
      `does not match any root certificate in ${ROOT_CERTIFICATE_FILE}: append the certificate of that root to ${ROOT_CERTIFICATE_FILE} again; or, if another authority certifies nodes and clients now, move ${ROOT_KEY_FILE} out of this directory, and let that authority issue new certificates`,
    );
  const { uris } = subjectAltNamesOf(new X509Certificate(certificate));
  if (uris.length === 1 && uris[0]?.startsWith('spiffe://')) return { certificate, key };
  const reason =
    'its certificate must have exactly one URI, the trust domain, such as spiffe://example.org';
  throw new TlsError('certificate-invalid', path, `cannot certify nodes and clients: ${reason}`);
}

/** The start and end of certificates, by their PEM. Each renewal adds one, which is about sixteen a year. */
export type ValidityPeriods = Map<string, readonly [number, number]>;

/**
 * Renews the certificates of a node and of its client. A certificate is renewed if it is past half of its validity
 * period, if it is not valid yet, or if the node's intermediate authority has changed. Does nothing if the node has no
 * intermediate authority. A caller that repeats this passes the same `periods`, so that no certificate is parsed twice.
 */
export async function renewNodeCertificates(
  directory: string,
  name: string,
  periods: ValidityPeriods = new Map(),
): Promise<void> {
  const files = nodeTlsFiles(directory);
  const issuer = await readCertificateAndKey(files.issuer);
  if (issuer.certificate === '') return;
  const hasClient = await exists(clientKeyFile(directory, name));
  for (const kind of hasClient ? (['node', 'client'] as const) : (['node'] as const)) {
    const current = await readCertificateAndKey(files[kind]);
    if (current.certificate.endsWith(issuer.certificate) && !isRenewalDue(current, issuer, periods))
      continue;
    // Loaded on demand, because most nodes never make certificates.
    const { issueCertFromNodeCa } = await import('./authority.ts');
    const { certificate, key } = await issueCertFromNodeCa(name, issuer, kind);
    await writePem(files[kind], certificate, key);
  }
}

function isRenewalDue(
  current: CertificateAndKey,
  issuer: CertificateAndKey,
  periods: ValidityPeriods,
): boolean {
  const [from, to] = validityOf(current, periods);
  // A certificate that is not valid yet was made while the clock was ahead, so it is replaced.
  if (from > Date.now()) return true;
  // No certificate outlives its issuer, so one that already ends with its issuer gains nothing from a renewal.
  return Date.now() > (from + to) / 2 && to < validityOf(issuer, periods)[1];
}

function validityOf(
  { certificate }: CertificateAndKey,
  periods: ValidityPeriods,
): readonly [number, number] {
  const known = periods.get(certificate);
  if (known !== undefined) return known;
  const { validFrom, validTo } = new X509Certificate(certificate);
  const period = [Date.parse(validFrom), Date.parse(validTo)] as const;
  periods.set(certificate, period);
  return period;
}
