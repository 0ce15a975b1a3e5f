/**
 * The owner of a certificate (L1). A URI in the certificate names it: `spiffe://<trust domain>/node/<id>` or
 * `…/client/<name>`, with an optional path in between. A certificate without a URI, as most authorities issue them,
 * belongs to its host.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { toHex } from '../../base/bytes.ts';
import type { ClientRecord } from '../../consensus/model/configuration.ts';
import type { Hello } from '../../consensus/model/handshake.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { Epochs, KeyChange } from '../../crypto/epochs.ts';
import { parseAddress } from '../address.ts';

export interface Owner {
  readonly kind: 'node' | 'client';
  readonly name: string;
  /** The host at which the node is reached. */
  readonly host: string | null;
}

export function nodeOwner(epochs: Epochs, id: NodeId): Owner {
  const address = parseAddress(epochs.addressOf(id) ?? '');
  return { kind: 'node', name: id, host: address?.host ?? null };
}

/** The listed node or client with the name that the other end of a link claims; null if there is none. */
export function ownerOf(epochs: Epochs, { role, id }: Pick<Hello, 'role' | 'id'>): Owner | null {
  if (role === 'peer') return nodeOwner(epochs, id as NodeId);
  const client = epochs.configuration.clients.find((each) => each.id === id);
  return client === undefined ? null : { kind: 'client', name: client.name, host: null };
}

const NAME = /^(spiffe:\/\/[\w.-]+(?:\/[\w.-]+)*)\/(node|client)\/([\w.-]+)$/u;

/** One name in Node's text. Node puts a value in quotation marks if it could be mistaken for several names. */
const ALTERNATIVE_NAME = /([^:]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

/** The names of a certificate's owner. */
export function namesIn({ subjectAltName = '' }: X509Certificate): {
  readonly uris: readonly string[];
  /** Host names and addresses. */
  readonly hosts: readonly string[];
} {
  const names = [...subjectAltName.matchAll(ALTERNATIVE_NAME)];
  const of = (...kinds: readonly string[]): readonly string[] =>
    names.flatMap(([, kind = '', name = '']) => (kinds.includes(kind) ? [name] : []));
  return { uris: of('URI'), hosts: of('DNS', 'IP Address') };
}

/** The common beginning of the URIs in all certificates of a cluster; null if this certificate has no such URI. */
export function familyOf(certificate: X509Certificate): string | null {
  return NAME.exec(namesIn(certificate).uris[0] ?? '')?.[1] ?? null;
}

/**
 * W14: the client to which a certificate of this family belongs; null if it belongs to none. The authority of a node
 * certifies no client, or a node could act as any of them. So this must find each authority from the certificate up to a
 * `trusted` one. A socket shows the authorities that its other end has sent only the first time that it is asked.
 */
export function clientIn(
  certificate: X509Certificate,
  family: string | null,
  trusted: readonly X509Certificate[] | null = [],
): string | null {
  const [uri = '', ...others] = namesIn(certificate).uris;
  const [, prefix = null, kind, name = null] = NAME.exec(uri) ?? [];
  if (kind !== 'client' || prefix !== family || others.length > 0) return null;
  const sent = sentWith(certificate);
  if (sent.some(isOfNode)) return null;
  // Node does not list the authorities that it trusts. None is of a node, so the other end had to send such a one.
  if (trusted === null) return name;
  return leadsTo(
    trusted.filter((each) => !isOfNode(each)),
    certificate,
    sent,
  )
    ? name
    : null;
}

/** The authorities that the other end of a link has sent with its certificate, in the order that it chose. */
function sentWith({ issuerCertificate: next }: X509Certificate): readonly X509Certificate[] {
  return next === undefined ? [] : [next, ...sentWith(next)];
}

function leadsTo(
  trusted: readonly X509Certificate[],
  certificate: X509Certificate,
  sent: readonly X509Certificate[],
): boolean {
  if (trusted.some((each) => isIssuer(each, certificate))) return true;
  const issuer = sent.find((each) => each.ca && isIssuer(each, certificate));
  const rest = sent.filter((each) => each !== issuer);
  return issuer !== undefined && leadsTo(trusted, issuer, rest);
}

export function isIssuer(authority: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

/** The beginning of the name of a node's authority. */
export const NODE_AUTHORITY = 'Authority of node';

/** Whether this is the authority of a node. All others name no hosts. Release 0.3.0 also made some for nodes without. */
export function isOfNode(authority: X509Certificate): boolean {
  return (
    namesIn(authority).hosts.length > 0 || authority.subject.startsWith(`CN=${NODE_AUTHORITY} `)
  );
}

/** W14: the name in a client's certificate. It has the beginning of the client's key, which is hexadecimal. */
export function clientSubject(name: string, key: string | undefined): string {
  return key === undefined ? `Client ${name}` : `Client ${name} key ${key.slice(0, 16)}`;
}

/** The beginning of the key that `clientSubject` has named; null if the certificate names none. */
export function clientKeyIn({ subject }: X509Certificate): string | null {
  return /^CN=Client \S+ key ([0-9a-f]{16})$/u.exec(subject)?.[1] ?? null;
}

/** How far a certificate's time begins in the past, so that machines whose clocks are behind can use it at once. */
export const LEEWAY_MS = 3_600_000;
/** Release 0.3.0 issued the certificate for a new key just before it made the change. */
const BEFORE_CHANGE_MS = 60_000;

/**
 * W14: whether a certificate belongs to the present key of its client. One of release 0.3.0 or of another authority names
 * no key. It ends when its client gets another one.
 */
export function isOfPresentKey(
  certificate: X509Certificate,
  { name, publicKey }: ClientRecord,
  change: KeyChange | undefined,
): boolean {
  const named = clientKeyIn(certificate);
  if (named !== null) return toHex(publicKey).startsWith(named);
  if (change === undefined) return true;
  const { formerMs, sinceMs } = change;
  const fromMs = Date.parse(certificate.validFrom);
  if (certificate.subject !== `CN=${clientSubject(name, undefined)}`) return fromMs >= sinceMs;
  return fromMs + LEEWAY_MS >= Math.max(sinceMs - BEFORE_CHANGE_MS, (formerMs + sinceMs) / 2);
}

/** Removes the final dot of an absolute name, which TLS and certificates omit (RFC 6066, 3). */
export function withoutDot(host: string): string {
  return host.replace(/\.$/u, '');
}

/** Explains why a certificate does not belong to an owner, as the end of a sentence; null if it does. */
export function ownerFault(
  certificate: X509Certificate,
  { kind, name, host }: Owner,
  family: string | null,
): string | null {
  const [uri, ...others] = namesIn(certificate).uris;
  if (others.length > 0) return 'has more than one URI';
  if (uri === undefined) {
    if (host === null) return `does not name the ${kind} ${name}`;
    const named =
      isIP(host) === 0 ? certificate.checkHost(withoutDot(host)) : certificate.checkIP(host);
    return named === undefined ? `names neither ${name} nor its host ${host}` : null;
  }
  const [, prefix, ...owner] = NAME.exec(uri) ?? [];
  if (owner.join('/') !== `${kind}/${name}`) return `is that of ${uri}`;
  if (family !== null && prefix !== family) return `is of ${prefix}, and not of ${family}`;
  return null;
}
