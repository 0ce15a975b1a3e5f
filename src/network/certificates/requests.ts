/**
 * Certificate requests, by which a node gets its intermediate authority and a client its certificate, without sending
 * any secret key. A request goes to an administrator who has the root's key, and an answer comes back (`install.ts`).
 * Both are PEM text.
 */
import { createPublicKey } from 'node:crypto';
import { dirname, join } from 'node:path';
import type { Hint } from '../../base/hint.ts';
import { quoteValue } from '../../base/text.ts';
import { isNodeId } from '../../consensus/model/ids.ts';
import { makeDirectories } from '../../platform/make-directory.ts';
import { TlsError } from '../tls/credentials.ts';
import { pemBlocks } from '../tls/pem.ts';
import { AddressError, normalizeHost } from '../user-address.ts';
import { signRootCaEndorsement } from './install.ts';
import { issueCertFromRootCa, type CertificateSubject } from './authority.ts';
import { readCertificateAndKey, readRootCa, ROOT_CERTIFICATE_FILE, writePem } from './files.ts';
import {
  createCertificateRequest,
  generateTlsKeyPair,
  parseCertificateRequest,
  type CertificateAndKey,
} from './x509.ts';

/**
 * Creates a certificate request. The secret key is stored in the file `own`, which later also gets the certificate. A
 * repeated request reuses that key. `hosts` are the names and addresses at which a node is reached. @throws TlsError
 */
export async function createCertificateSigningRequest(
  own: string,
  name: string,
  hosts: readonly string[],
): Promise<string> {
  const { key: stored } = await readCertificateAndKey(own);
  const key = stored === '' ? generateTlsKeyPair().key : stored;
  await makeDirectories(dirname(own), 0o700);
  if (stored === '') await writePem(own, key);
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'pem' });
  return createCertificateRequest({ subject: name, hosts, publicKey }, key);
}

/** A validated certificate request, and the root that will sign it. */
export interface ValidatedCertRequest {
  readonly candidate: CertificateSubject;
  readonly root: CertificateAndKey;
  /** The cluster's other trusted roots, which may have issued the certificates of some nodes. */
  readonly others: readonly string[];
}

/**
 * Reads and validates a certificate request. `directory` is the cluster's folder, which has the root's key. The
 * certificate is for `listed` if that is given, and otherwise for the node that the request names. @throws TlsError
 */
export async function validateCertRequest(
  directory: string,
  request: string,
  path: string,
  listed?: Omit<CertificateSubject, 'publicKey'>,
): Promise<ValidatedCertRequest> {
  const invalid = (reason: Hint): TlsError => new TlsError('certificate-invalid', path, reason);
  const requested = await parseCertificateRequest(request);
  if (requested === null) throw invalid('contains no certificate request');
  const root = await readRootCa(directory);
  if (root === null)
    throw new TlsError('certificate-missing', directory, 'this cluster has no certificates');
  const { subject: name, hosts, publicKey } = requested;
  const candidate = { ...(listed ?? { kind: 'node', name, hosts }), publicKey };
  const fault = candidate.kind === 'node' ? checkNodeSubject(candidate) : null;
  if (fault !== null) throw invalid((run) => `${fault}: make it with ${run.program} cert request`);
  const { certificate: all } = await readCertificateAndKey(join(directory, ROOT_CERTIFICATE_FILE));
  const roots = pemBlocks(Buffer.from(all)).map(({ pem }) => pem);
  return { candidate, root, others: roots.filter((pem) => pem !== root.certificate) };
}

/** A node's authority is constrained to its hosts. Without a host, or with an empty one, it could certify any name. */
function checkNodeSubject({ name, hosts }: CertificateSubject): string | null {
  if (!isNodeId(name)) return `has an invalid node name: ${quoteValue(name)}`;
  if (hosts.length === 0) return 'names no host';
  const bad = hosts.find((host) => !isHost(host));
  return bad === undefined ? null : `names ${quoteValue(bad)}, which is not a valid host`;
}

function isHost(text: string): boolean {
  try {
    return normalizeHost(text) === text;
  } catch (error) {
    if (error instanceof AddressError) return false;
    throw error;
  }
}

/** Issues the certificate, and returns it in PEM together with all trusted roots. */
export async function signCertRequest({
  candidate,
  root,
  others,
}: ValidatedCertRequest): Promise<string> {
  const certificate = await issueCertFromRootCa(candidate, root);
  const endorsed = others.map(
    (other) => other + signRootCaEndorsement(other, certificate, root.key),
  );
  return [certificate, root.certificate, ...endorsed].join('');
}
