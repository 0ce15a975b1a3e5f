/**
 * The owner of a certificate (L1). A URI in the certificate names the owner: `spiffe://<trust domain>/node/<id>` or
 * `…/client/<name>`, with an optional path after the domain. Most authorities issue certificates without a URI. Such a
 * certificate belongs to the node at the host that it names.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { toHex } from '../../base/bytes.ts';
import type { ClientRecord } from '../../consensus/model/configuration.ts';
import type { HelloFrame } from '../../consensus/model/handshake.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { EpochHistory } from '../../crypto/epochs.ts';
import type { ClientKeyRotation } from '../../crypto/listings.ts';
import { parseAddress } from '../address.ts';

export interface CertificateOwner {
  readonly kind: 'node' | 'client';
  readonly name: string;
  /** The host name or IP address at which the node is reached. */
  readonly host: string | null;
}

export function nodeCertificateOwner(epochs: EpochHistory, id: NodeId): CertificateOwner {
  const address = parseAddress(epochs.addressOf(id) ?? '');
  return { kind: 'node', name: id, host: address?.host ?? null };
}

/** The owner that the other end of a link claims to be. Null for an unlisted client; a node's id is not checked here. */
export function findClaimedCertOwner(
  epochs: EpochHistory,
  { role, id }: Pick<HelloFrame, 'role' | 'id'>,
): CertificateOwner | null {
  if (role === 'peer') return nodeCertificateOwner(epochs, id as NodeId);
  const client = epochs.configuration.clients.find((each) => each.id === id);
  return client === undefined ? null : { kind: 'client', name: client.name, host: null };
}

const NAME = /^(spiffe:\/\/[\w.-]+(?:\/[\w.-]+)*)\/(node|client)\/([\w.-]+)$/u;

/**
 * One subject alternative name, as Node.js formats it. Node.js quotes a value that could be mistaken for several names.
 */
const ALTERNATIVE_NAME = /([^:]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

/** For a malformed extension, Node.js throws. */
function formatAlternativeNames(certificate: X509Certificate): string {
  try {
    return certificate.subjectAltName ?? '';
  } catch {
    return '';
  }
}

export function subjectAltNamesOf(certificate: X509Certificate): {
  readonly uris: readonly string[];
  /** Host names and addresses. */
  readonly hosts: readonly string[];
} {
  const names = [...formatAlternativeNames(certificate).matchAll(ALTERNATIVE_NAME)];
  const of = (...kinds: readonly string[]): readonly string[] =>
    names.flatMap(([, kind = '', name = '']) => (kinds.includes(kind) ? [name] : []));
  return { uris: of('URI'), hosts: of('DNS', 'IP Address') };
}

/** The SPIFFE URI prefix that all certificates of a cluster share; null if this certificate has no such URI. */
export function spiffePrefixOf(certificate: X509Certificate): string | null {
  return NAME.exec(subjectAltNamesOf(certificate).uris[0] ?? '')?.[1] ?? null;
}

/**
 * W14: the name of the client that a certificate identifies; null if the certificate is not a client's, or lacks
 * `uriPrefix`. TLS must have verified its chain. A node must not impersonate clients. Its authority has a path length
 * of 0, and so can be in a valid chain only if the certificate names it as its issuer.
 */
export function findClientNameInCert(
  certificate: X509Certificate,
  uriPrefix: string | null,
): string | null {
  const [uri = '', ...others] = subjectAltNamesOf(certificate).uris;
  const [, prefix = null, kind, name = null] = NAME.exec(uri) ?? [];
  if (kind !== 'client' || prefix !== uriPrefix || others.length > 0) return null;
  return isNodeCaName(certificate.issuer) ? null : name;
}

/** Explains why `findClientNameInCert` has returned null, as the end of a sentence about the certificate. */
export function whyCertNamesNoClient(certificate: X509Certificate, uriPrefix: string): string {
  const { uris } = subjectAltNamesOf(certificate);
  const [, prefix, kind] = NAME.exec(uris[0] ?? '') ?? [];
  if (uris.length !== 1 || kind !== 'client' || prefix !== uriPrefix)
    return `must have exactly one URI, ${uriPrefix}/client/<name>`;
  return "comes from a node's authority, which may not certify clients";
}

export function isCertificateIssuer(
  authority: X509Certificate,
  certificate: X509Certificate,
): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

export const NODE_CA_SUBJECT_PREFIX = 'Authority of node';

/**
 * OpenSSL matches names whatever their case and spacing, and Node.js prints some white space as an escape. It has no
 * text for an empty name, although its types say so.
 */
function isNodeCaName(name = ''): boolean {
  const spaced = name.replace(/(?:\\0[9A-D]|\\? )+/gu, ' ').replace('= ', '=');
  return spaced.toLowerCase().startsWith(`cn=${NODE_CA_SUBJECT_PREFIX.toLowerCase()} `);
}

/**
 * W14: whether this is a node's intermediate authority. All releases give it this subject, which the root chooses. Its
 * hosts prove nothing, because the authorities of companies often name one, too.
 */
export function isNodeIntermediateCa(authority: X509Certificate): boolean {
  return isNodeCaName(authority.subject);
}

/** W14: the subject of a client's certificate. It includes a prefix of the client's key, in hexadecimal. */
export function clientCertificateSubject(name: string, key: string | undefined): string {
  return key === undefined ? `Client ${name}` : `Client ${name} key ${key.slice(0, 16)}`;
}

/** The key prefix in the subject of a client's certificate; null if there is none. */
export function publicKeyPrefixInCert({ subject }: X509Certificate): string | null {
  return /^CN=Client \S+ key ([0-9a-f]{16})$/u.exec(subject)?.[1] ?? null;
}

/** Certificates are backdated by this much, so that computers whose clocks are behind can use them at once. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000;
/**
 * Release 0.3.0 issued the certificate for a client's new key before it changed the configuration. This is how much
 * earlier that may have been.
 */
const BEFORE_CHANGE_MS = 60_000;

/**
 * W14: whether a certificate belongs to the current key of its client. Certificates from release 0.3.0 or from an
 * external authority name no key. They are judged by their date, and become invalid when the client's key is replaced.
 */
export function certMatchesClientKey(
  certificate: X509Certificate,
  { name, publicKey }: ClientRecord,
  change: ClientKeyRotation | undefined,
): boolean {
  const named = publicKeyPrefixInCert(certificate);
  if (named !== null) return toHex(publicKey).startsWith(named);
  if (change === undefined) return true;
  const { formerMs, sinceMs } = change;
  const fromMs = Date.parse(certificate.validFrom);
  if (certificate.subject !== `CN=${clientCertificateSubject(name, undefined)}`)
    return fromMs >= sinceMs;
  return (
    fromMs + CERTIFICATE_BACKDATE_MS >=
    Math.max(sinceMs - BEFORE_CHANGE_MS, (formerMs + sinceMs) / 2)
  );
}

/** TLS and certificates omit the final dot of an absolute name (RFC 6066, 3). */
export function stripTrailingDot(host: string): string {
  return host.replace(/\.$/u, '');
}

function certNamesHost(certificate: X509Certificate, host: string): boolean {
  try {
    const named =
      isIP(host) === 0 ? certificate.checkHost(stripTrailingDot(host)) : certificate.checkIP(host);
    return named !== undefined;
  } catch {
    // Node.js throws if the common name is not text.
    return false;
  }
}

/** Explains why a certificate does not belong to an owner, as the end of a sentence; null if it does. */
export function describeOwnerMismatch(
  certificate: X509Certificate,
  { kind, name, host }: CertificateOwner,
  uriPrefix: string | null,
): string | null {
  const [uri, ...others] = subjectAltNamesOf(certificate).uris;
  if (others.length > 0) return 'has more than one URI';
  if (uri === undefined) {
    if (host === null) return `does not name the ${kind} ${name}`;
    return certNamesHost(certificate, host) ? null : `names neither ${name} nor its host ${host}`;
  }
  const [, prefix, ...owner] = NAME.exec(uri) ?? [];
  if (owner.join('/') !== `${kind}/${name}`) return `was issued to ${uri}`;
  if (uriPrefix !== null && prefix !== uriPrefix)
    return `belongs to ${prefix}, not to ${uriPrefix}`;
  return null;
}
