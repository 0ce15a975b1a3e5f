/** Addresses (`host:port`), and the reasons why a node cannot listen on one. */
import { isIPv6 } from 'node:net';
import { formatHint, withHint, type Hint } from '../base/hint.ts';
import { errorText } from '../base/text.ts';

export interface Address {
  /** A host name, or an IPv4 or IPv6 address without brackets. */
  readonly host: string;
  readonly port: number;
}

const ADDRESS = /^(?:\[([0-9a-fA-F:.]+)\]|([0-9a-zA-Z._-]{1,253})):([0-9]{1,5})$/u;

/** Parses `host:port` or `[ipv6]:port`; null if it is neither. Port 0 means any free port. */
export function parseAddress(text: string): Address | null {
  const match = ADDRESS.exec(text);
  if (match === null) return null;
  const [, ipv6, name, digits] = match;
  const port = Number(digits);
  if (port > 65_535 || (ipv6 !== undefined && !isIPv6(ipv6))) return null;
  return { host: ipv6 ?? (name as string), port };
}

export function formatAddress(address: Address): string {
  const host = isIPv6(address.host) ? `[${address.host}]` : address.host;
  return `${host}:${address.port}`;
}

/**
 * The source by which rate limits count a remote address (L2): the IPv4 address itself, or its IPv6 /64, because a /64
 * has one owner.
 */
export function sourceAddressOf(remoteAddress = 'unknown'): string {
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/iu, '').replace(/%.*$/u, '');
  if (!address.includes(':')) return address;
  return `${ipv6Groups(address).slice(0, 4).join(':')}::/64`;
}

/** The eight groups of an IPv6 address, including the zeros that its usual notation omits. */
export function ipv6Groups(address: string): readonly string[] {
  const [left = [], right = []] = address
    .split('::')
    .map((groups) => groups.split(':').filter((group) => group !== ''));
  const zeros = Array<string>(Math.max(0, 8 - left.length - right.length)).fill('0');
  return [...left, ...zeros, ...right];
}

/** The IPv4 /24 or IPv6 /48 that contains a source address. The addresses of such a subnet often have one owner. */
export function subnetOf(source: string): string {
  return source.endsWith('::/64')
    ? `${source.split(':').slice(0, 3).join(':')}::/48`
    : source.replace(/^(\d+\.\d+\.\d+)\.\d+$/u, '$1.0/24');
}

export const LISTEN_ERRORS = {
  'bad-address': 'the address is not `host:port`',
  'address-in-use':
    'another process listens on that port; the message says if it is the admin port',
  'permission-denied': 'the operating system does not let this user listen on that port',
  'address-not-available': 'this machine does not have that address',
  'listen-failed': 'listening failed for another reason; the message says which',
} as const;
export type ListenErrorCode = keyof typeof LISTEN_ERRORS;

/** This node cannot listen on the given address. The message is one line for the operator. */
export class ListenError extends Error {
  override readonly name = 'ListenError';
  readonly code: ListenErrorCode;
  /** The address as it was given. */
  readonly address: string;

  constructor(code: ListenErrorCode, address: string, message: Hint, cause?: unknown) {
    super(formatHint(message), cause === undefined ? {} : { cause });
    withHint(this, message);
    this.code = code;
    this.address = address;
  }
}

export function toListenError(address: string, cause: NodeJS.ErrnoException): ListenError {
  const [code, message] = describe(address, cause);
  return new ListenError(code, address, message, cause);
}

function describe(address: string, cause: NodeJS.ErrnoException): [ListenErrorCode, string] {
  switch (cause.code ?? '') {
    case 'EADDRINUSE':
      return ['address-in-use', `${address} is taken by another process`];
    case 'EACCES':
    case 'EPERM':
      return ['permission-denied', `not allowed to listen on ${address}`];
    case 'EADDRNOTAVAIL':
      return ['address-not-available', `${address} is not an address of this machine`];
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return ['address-not-available', `the host name of ${address} cannot be resolved`];
    default:
      return ['listen-failed', `cannot listen on ${address}: ${errorText(cause)}`];
  }
}
