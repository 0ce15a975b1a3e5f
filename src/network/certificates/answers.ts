/**
 * The answer to a certificate request: the new certificate and all trusted roots, in PEM. It contains no secret. A node
 * or client finds the answer file beside its genesis document, and installs the certificates. An attacker could add a
 * root in transit, so the issuing root signs each of the other roots.
 */
import { createPrivateKey, sign, verify, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { quoted } from '../../base/text.ts';
import { readIfThere } from '../../storage/disk-error.ts';
import { TlsError } from '../tls/credentials.ts';
import { isIssuer, isOfNode } from '../tls/owner.ts';
import { certificatesIn, derOf, pemBlocks, pemOf } from '../tls/pem.ts';
import { clientCertificateFile, readParts, ROOT, writePem } from './files.ts';

/** The files in which the certificates of an answer are installed. */
export interface AnswerFiles {
  /** The authorities that the node or client trusts. */
  readonly ca: string;
  /** The owner's certificate file. The request has already stored the owner's key there. */
  readonly own: string;
}

export function answerFile(directory: string, name: string): string {
  return join(directory, `${name}.answer`);
}

/**
 * Installs the certificates of an answer file, if there is one, and deletes it. A node's client has the node's name
 * (W1), so one file may answer the requests of both.
 *
 * @throws TlsError
 */
export async function takeAnswer(
  directory: string,
  name: string,
  { ca, own }: AnswerFiles,
): Promise<void> {
  const path = answerFile(directory, name);
  const answer = await readIfThere(path);
  if (answer === null) return;
  const ofClient = clientCertificateFile(directory, name);
  const isForClient = certificateFor((await readParts(ofClient)).key, answer) !== null;
  const isForOwn = certificateFor((await readParts(own)).key, answer) !== null;
  if (isForClient) await acceptAnswer(answer, path, { ca, own: ofClient });
  if (isForOwn || !isForClient) await acceptAnswer(answer, path, { ca, own });
  await rm(path, { force: true });
}

/**
 * The certificate files of a client in the cluster's folder. Installs a pending answer first. `own` is null if the
 * client has no certificate yet. @throws TlsError
 */
export async function clientFiles(
  directory: string,
  name: string,
  own: string,
): Promise<{ readonly ca: string | null; readonly own: string | null }> {
  const ca = join(directory, ROOT);
  const { key } = await readParts(own);
  // An administrator's folder contains answers for other machines, and maybe a copy of the client's key. Only the
  // client itself has the key of the request.
  if (key !== '' || !existsSync(ca)) await takeAnswer(directory, name, { ca, own });
  const { certificate } = await readParts(own);
  return { ca: existsSync(ca) ? ca : null, own: certificate === '' ? null : own };
}

/**
 * Stores the certificates of an answer. Returns the names of the authorities in it that stay untrusted.
 *
 * @throws TlsError
 */
export async function acceptAnswer(
  answer: Uint8Array,
  path: string,
  { ca, own }: AnswerFiles,
): Promise<readonly string[]> {
  const invalid = (reason: string): TlsError => new TlsError('certificate-invalid', path, reason);
  const { key } = await readParts(own);
  const all = certificatesIn(answer);
  // Shell redirection creates the file even if `cert issue` fails.
  if (all.length === 0) throw invalid('holds no certificate: run cert issue again');
  const certificate = certificateFor(key, answer);
  if (certificate === null)
    throw invalid(`does not answer the request whose key is in ${own}: make a new request`);
  const { certificate: text } = await readParts(ca);
  const trusted = certificatesIn(Buffer.from(text));
  const offered = all.filter((each) => each.ca && !isOfNode(each));
  // A new node or client trusts no root yet. A forged root gets it no links, because the nodes refuse its certificate.
  const root = (trusted.length > 0 ? trusted : offered).find((each) => isIssuer(each, certificate));
  if (root === undefined)
    throw invalid(
      `is not signed by an authority in ${trusted.length > 0 ? ca : 'it'}. If the cluster has a new root, get its certificate from an administrator, and append it to ${ca}`,
    );
  const signatures = pemBlocks(answer).filter(({ label }) => label === VOUCHER);
  const isVouched = (other: X509Certificate): boolean =>
    signatures.some(({ pem }) =>
      verify('sha256', vouchedBytes(other, certificate), root.publicKey, derOf(pem)),
    );
  const wanted = new Set([root, ...offered.filter(isVouched)].map(String));
  const missing = [...wanted].filter((pem) => !text.includes(pem));
  if (missing.length > 0) await writePem(ca, text, ...missing);
  await writePem(own, String(certificate), key);
  return offered
    .filter((each) => !wanted.has(String(each)) && !text.includes(String(each)))
    .map(({ subject }) => quoted(subject));
}

/** The PEM label of one root's signature over another root. Earlier releases ignore such blocks. */
const VOUCHER = 'TANGAROA TRUSTED ROOT';

/** Signs, with the root key `key`, that the owner of `certificate` should also trust the root `other`. */
export function vouchFor(other: string, certificate: string, key: string): string {
  const bytes = vouchedBytes(new X509Certificate(other), new X509Certificate(certificate));
  return pemOf(VOUCHER, sign('sha256', bytes, key));
}

/**
 * The bytes begin with a letter, so they cannot be parsed as a certificate. They include the issued certificate, so the
 * signature cannot be replayed in another answer.
 */
function vouchedBytes(other: X509Certificate, certificate: X509Certificate): Uint8Array {
  return Buffer.concat([Buffer.from(VOUCHER), certificate.raw, other.raw]);
}

/** The certificate for a key. Null if the answer belongs to another request. */
function certificateFor(key: string, answer: Uint8Array): X509Certificate | null {
  if (key === '') return null;
  const secret = createPrivateKey(key);
  return certificatesIn(answer).find((each) => each.checkPrivateKey(secret)) ?? null;
}
