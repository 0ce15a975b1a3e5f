/**
 * Converts between hosts and the names in certificates (RFC 5280, 4.2.1.6 and 4.2.1.10). Certificates use different
 * name types for DNS names and IP addresses.
 */
import { isIP, isIPv6 } from 'node:net';
import { OctetString } from 'asn1js';
import { GeneralName, GeneralSubtree, NameConstraints } from 'pkijs';
import { ipv6Groups } from '../address.ts';
import { normalizeHost } from '../user-address.ts';

const DNS_NAME = 2;
const IP_ADDRESS = 7;

export function hostToGeneralName(host: string): GeneralName {
  return isIP(host) === 0
    ? new GeneralName({ type: DNS_NAME, value: host })
    : addressName(addressBytes(host));
}

export function generalNameToHost({ type, value }: GeneralName): string | null {
  if (type === DNS_NAME) return String(value);
  if (type !== IP_ADDRESS) return null;
  const bytes = new Uint8Array((value as OctetString).valueBlock.valueHexView);
  if (bytes.length === 4) return bytes.join('.');
  const groups = Buffer.from(bytes).toString('hex').match(/.{4}/gu) ?? [];
  return normalizeHost(`[${groups.join(':')}]`);
}

/**
 * Name constraints that permit only these hosts. If no host is a DNS name, all DNS names are excluded, and likewise for
 * IP addresses.
 */
export function hostNameConstraints(hosts: readonly string[]): NameConstraints {
  const addresses = hosts.filter((host) => isIP(host) !== 0).map(addressBytes);
  const names = hosts.filter((host) => isIP(host) === 0);
  const permitted = [
    ...names.map((value) => new GeneralName({ type: DNS_NAME, value })),
    ...addresses.map((bytes) => addressName([...bytes, ...bytes.map(() => 255)])),
  ];
  const excluded = [
    ...(names.length > 0 ? [] : [new GeneralName({ type: DNS_NAME, value: '' })]),
    ...(addresses.length > 0 ? [] : [8, 32].map((length) => addressName(Array(length).fill(0)))),
  ];
  const subtrees = (bases: readonly GeneralName[]): GeneralSubtree[] =>
    bases.map((base) => new GeneralSubtree({ base }));
  return new NameConstraints({
    permittedSubtrees: subtrees(permitted),
    ...(excluded.length > 0 ? { excludedSubtrees: subtrees(excluded) } : {}),
  });
}

function addressName(bytes: readonly number[]): GeneralName {
  const value = new OctetString({ valueHex: Uint8Array.from(bytes).buffer });
  return new GeneralName({ type: IP_ADDRESS, value });
}

function addressBytes(address: string): readonly number[] {
  if (!isIPv6(address)) return address.split('.').map(Number);
  return ipv6Groups(normalizeHost(address.replace(/%.*$/u, ''))).flatMap((group) => {
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 255];
  });
}
