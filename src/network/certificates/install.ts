/**
 * The answer to a certificate request: the new certificate and all trusted roots, in PEM. It contains no secret. A node
 * or client finds the answer file beside its genesis document, and installs the certificates. An attacker could add a
 * root in transit, so the issuing root signs each of the other roots.
 */
import { createPrivateKey, sign, verify, X509Certificate } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { quoteValue } from '../../base/text.ts';
import { exists } from '../../platform/exists.ts';
import { readFileIfExists } from '../../storage/disk-error.ts';
import { TlsError } from '../tls/credentials.ts';
import { isCertificateIssuer, isNodeIntermediateCa } from '../tls/owner.ts';
import { parseCertificates, pemToDer, pemBlocks, derToPem } from '../tls/pem.ts';
import {
  clientCertificateFile,
  readCertificateAndKey,
  ROOT_CERTIFICATE_FILE,
  writePem,
} from './files.ts';

export interface TlsCertificatePaths {
  /** The file with the certificate authorities that the node or client trusts. */
  readonly ca: string;
  /**
   * The certificate file of the node or client. It already holds the secret key, which was stored when the request was
   * made.
   */
  readonly own: string;
}

export function csrResponsePath(directory: string, name: string): string {
  return join(directory, `${name}.answer`);
}

/**
 * Installs the certificates from the answer file, if there is one, and then deletes the file. A node and its own client
 * have the same name (W1), so one file may hold the certificates of both.
 *
 * @throws TlsError
 */
export async function installPendingCertificate(
  directory: string,
  name: string,
  { ca, own }: TlsCertificatePaths,
): Promise<void> {
  const path = csrResponsePath(directory, name);
  const answer = await readFileIfExists(path);
  if (answer === null) return;
  const clientFile = clientCertificateFile(directory, name);
  const isForClient =
    certificateFor((await readCertificateAndKey(clientFile)).key, answer) !== null;
  const isForOwn = certificateFor((await readCertificateAndKey(own)).key, answer) !== null;
  if (isForClient) await installCertificate(answer, path, { ca, own: clientFile });
  if (isForOwn || !isForClient) await installCertificate(answer, path, { ca, own });
  await rm(path, { force: true });
}

/**
 * Finds the certificate files of a client in the cluster's folder, after installing a newly issued certificate if one
 * is waiting. The result's `own` is null if the client has no certificate yet. @throws TlsError
 */
export async function findClientTlsFiles(
  directory: string,
  name: string,
  own: string,
): Promise<{ readonly ca: string | null; readonly own: string | null }> {
  const ca = join(directory, ROOT_CERTIFICATE_FILE);
  const { key } = await readCertificateAndKey(own);
  // Skip the installation in an administrator's folder, which holds answers for other computers. Such a folder may have
  // a copy of the client's signing key, but never the TLS key of the request.
  if (key !== '' || !(await exists(ca)))
    await installPendingCertificate(directory, name, { ca, own });
  const { certificate } = await readCertificateAndKey(own);
  return { ca: (await exists(ca)) ? ca : null, own: certificate === '' ? null : own };
}

/**
 * Stores the certificates from the answer to a certificate request. Returns the names of the answer's authorities that
 * were not added to the trusted ones.
 *
 * @throws TlsError
 */
export async function installCertificate(
  answer: Uint8Array,
  path: string,
  { ca, own }: TlsCertificatePaths,
): Promise<readonly string[]> {
  const invalid = (reason: string): TlsError => new TlsError('certificate-invalid', path, reason);
  const { key } = await readCertificateAndKey(own);
  const all = parseCertificates(answer);
  // An empty file is likely: the shell creates the output file even if `cert issue` fails.
  if (all.length === 0) throw invalid('holds no certificate: run cert issue again');
  const certificate = certificateFor(key, answer);
  if (certificate === null)
    throw invalid(`does not match the pending request, whose key is in ${own}: make a new request`);
  const { certificate: text } = await readCertificateAndKey(ca);
  const trusted = parseCertificates(Buffer.from(text));
  const offered = all.filter((each) => each.ca && !isNodeIntermediateCa(each));
  // A new node or client trusts no root yet, so it takes the root from the answer. If that root is forged, the nodes
  // refuse the certificate, and no link comes up.
  const root = (trusted.length > 0 ? trusted : offered).find((each) =>
    isCertificateIssuer(each, certificate),
  );
  if (root === undefined)
    throw invalid(
      `is not signed by an authority in ${trusted.length > 0 ? ca : 'it'}. If the cluster has a new root, get its certificate from an administrator, and append it to ${ca}`,
    );
  const signatures = pemBlocks(answer).filter(({ label }) => label === ENDORSEMENT_LABEL);
  const isEndorsed = (other: X509Certificate): boolean =>
    signatures.some(({ pem }) =>
      verify('sha256', endorsedBytes(other, certificate), root.publicKey, pemToDer(pem)),
    );
  const accepted = new Set([root, ...offered.filter(isEndorsed)].map(String));
  const missing = [...accepted].filter((pem) => !text.includes(pem));
  if (missing.length > 0) await writePem(ca, text, missing.join(''));
  await writePem(own, String(certificate), key);
  return offered
    .filter((each) => !accepted.has(String(each)) && !text.includes(String(each)))
    .map(({ subject }) => quoteValue(subject));
}

/** The label of a PEM block that holds one root's signature over another root. */
const ENDORSEMENT_LABEL = 'TANGAROA TRUSTED ROOT';

/**
 * Signs the statement that the owner of `certificate` should also trust the root `other`. `key` is the secret key of
 * the issuing root.
 */
export function signRootCaEndorsement(other: string, certificate: string, key: string): string {
  const bytes = endorsedBytes(new X509Certificate(other), new X509Certificate(certificate));
  return derToPem(ENDORSEMENT_LABEL, sign('sha256', bytes, key));
}

/**
 * The bytes that a root signs to endorse another root. They begin with a letter, so they cannot be parsed as a
 * certificate. They include the issued certificate, so the signature cannot be replayed in another answer.
 */
function endorsedBytes(other: X509Certificate, certificate: X509Certificate): Uint8Array {
  return Buffer.concat([Buffer.from(ENDORSEMENT_LABEL), certificate.raw, other.raw]);
}

/** Finds the certificate in `answer` that belongs to the secret key `key`; null if there is none. */
function certificateFor(key: string, answer: Uint8Array): X509Certificate | null {
  if (key === '') return null;
  const secret = createPrivateKey(key);
  return parseCertificates(answer).find((each) => each.checkPrivateKey(secret)) ?? null;
}
