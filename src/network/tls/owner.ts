/**
 * The owner of a certificate (L1). A URI in the certificate names it: `spiffe://<trust domain>/node/<id>` or
 * `…/client/<name>`, with an optional path in between. A certificate without a URI, as most authorities issue them,
 * belongs to its host.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { toHex } from '../../base/bytes.ts';
import type { ClientRecord } from '../../consensus/model/configuration.ts';
import type { HelloFrame } from '../../consensus/model/handshake.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { EpochHistory, ClientKeyRotation } from '../../crypto/epochs.ts';
import { parseAddress } from '../address.ts';

export interface CertificateOwner {
  readonly kind: 'node' | 'client';
  readonly name: string;
  /** The host at which the node is reached. */
  readonly host: string | null;
}

export function nodeCertificateOwner(epochs: EpochHistory, id: NodeId): CertificateOwner {
  const address = parseAddress(epochs.addressOf(id) ?? '');
  return { kind: 'node', name: id, host: address?.host ?? null };
}

/** The listed node or client with the name that the other end of a link claims; null if there is none. */
export function findClaimedOwner(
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

export function subjectAltNamesOf({ subjectAltName = '' }: X509Certificate): {
  readonly uris: readonly string[];
  /** Host names and addresses. */
  readonly hosts: readonly string[];
} {
  const names = [...subjectAltName.matchAll(ALTERNATIVE_NAME)];
  const of = (...kinds: readonly string[]): readonly string[] =>
    names.flatMap(([, kind = '', name = '']) => (kinds.includes(kind) ? [name] : []));
  return { uris: of('URI'), hosts: of('DNS', 'IP Address') };
}

/** The SPIFFE URI prefix that all certificates of a cluster share; null if this certificate has no such URI. */
export function spiffePrefixOf(certificate: X509Certificate): string | null {
  return NAME.exec(subjectAltNamesOf(certificate).uris[0] ?? '')?.[1] ?? null;
}

/**
 * W14: the name of the client that owns a certificate with this `uriPrefix`; null if there is none. A node's authority
 * must not certify clients, or the node could impersonate them. So every authority in the chain up to a `trusted` one
 * is checked. A socket returns the chain that it received only on the first call.
 */
export function findCertifiedClient(
  certificate: X509Certificate,
  uriPrefix: string | null,
  trusted: readonly X509Certificate[] | null = [],
): string | null {
  const [uri = '', ...others] = subjectAltNamesOf(certificate).uris;
  const [, prefix = null, kind, name = null] = NAME.exec(uri) ?? [];
  if (kind !== 'client' || prefix !== uriPrefix || others.length > 0) return null;
  const sent = receivedChain(certificate);
  if (sent.some(isNodeAuthority)) return null;
  // Node.js does not list its built-in authorities. None of them is a node's authority, so such an authority would be
  // in the received chain.
  if (trusted === null) return name;
  return chainsTo(
    trusted.filter((each) => !isNodeAuthority(each)),
    certificate,
    sent,
  )
    ? name
    : null;
}

/** The authorities that the other end of a link has sent with its certificate, in the order that it chose. */
function receivedChain({ issuerCertificate: next }: X509Certificate): readonly X509Certificate[] {
  return next === undefined ? [] : [next, ...receivedChain(next)];
}

function chainsTo(
  trusted: readonly X509Certificate[],
  certificate: X509Certificate,
  sent: readonly X509Certificate[],
): boolean {
  if (trusted.some((each) => isIssuer(each, certificate))) return true;
  const issuer = sent.find((each) => each.ca && isIssuer(each, certificate));
  const rest = sent.filter((each) => each !== issuer);
  return issuer !== undefined && chainsTo(trusted, issuer, rest);
}

export function isIssuer(authority: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

export const NODE_AUTHORITY_PREFIX = 'Authority of node';

/**
 * Only the authority of a node names hosts. Release 0.3.0 also issued some without hosts, which the subject identifies.
 */
export function isNodeAuthority(authority: X509Certificate): boolean {
  return (
    subjectAltNamesOf(authority).hosts.length > 0 ||
    authority.subject.startsWith(`CN=${NODE_AUTHORITY_PREFIX} `)
  );
}

/** W14: the subject of a client's certificate. It includes a prefix of the client's key, in hexadecimal. */
export function clientSubject(name: string, key: string | undefined): string {
  return key === undefined ? `Client ${name}` : `Client ${name} key ${key.slice(0, 16)}`;
}

/** The key prefix in the subject of a client's certificate; null if there is none. */
export function clientKeyPrefixOf({ subject }: X509Certificate): string | null {
  return /^CN=Client \S+ key ([0-9a-f]{16})$/u.exec(subject)?.[1] ?? null;
}

/** Certificates are backdated by this much, so that machines whose clocks are behind can use them at once. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000;
/** Release 0.3.0 issued the certificate for a new key just before it changed the configuration. */
const BEFORE_CHANGE_MS = 60_000;

/**
 * W14: whether a certificate belongs to the current key of its client. A certificate of release 0.3.0 or of another
 * authority names no key. It becomes invalid when the client's key is replaced.
 */
export function matchesCurrentKey(
  certificate: X509Certificate,
  { name, publicKey }: ClientRecord,
  change: ClientKeyRotation | undefined,
): boolean {
  const named = clientKeyPrefixOf(certificate);
  if (named !== null) return toHex(publicKey).startsWith(named);
  if (change === undefined) return true;
  const { formerMs, sinceMs } = change;
  const fromMs = Date.parse(certificate.validFrom);
  if (certificate.subject !== `CN=${clientSubject(name, undefined)}`) return fromMs >= sinceMs;
  return (
    fromMs + CERTIFICATE_BACKDATE_MS >=
    Math.max(sinceMs - BEFORE_CHANGE_MS, (formerMs + sinceMs) / 2)
  );
}

/** TLS and certificates omit the final dot of an absolute name (RFC 6066, 3). */
export function stripTrailingDot(host: string): string {
  return host.replace(/\.$/u, '');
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
    const named =
      isIP(host) === 0 ? certificate.checkHost(stripTrailingDot(host)) : certificate.checkIP(host);
    return named === undefined ? `names neither ${name} nor its host ${host}` : null;
  }
  const [, prefix, ...owner] = NAME.exec(uri) ?? [];
  if (owner.join('/') !== `${kind}/${name}`) return `is that of ${uri}`;
  if (uriPrefix !== null && prefix !== uriPrefix) return `is of ${prefix}, and not of ${uriPrefix}`;
  return null;
}
