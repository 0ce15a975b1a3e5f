import { dialDelayMs, REDIAL_BACKOFF } from '../../src/base/redial.ts';
import { describe, expect, it } from 'vitest';
import {
  formatAddress,
  subnetOf,
  sourceAddressOf,
  parseAddress,
} from '../../src/network/address.ts';
import { parseUserAddress } from '../../src/network/user-address.ts';

describe('addresses', () => {
  it.each([
    ['127.0.0.1:7001', { host: '127.0.0.1', port: 7001 }],
    ['node-1.example:80', { host: 'node-1.example', port: 80 }],
    ['[::1]:0', { host: '::1', port: 0 }],
  ])('reads %s, and writes it again', (text, address) => {
    expect(parseAddress(text)).toEqual(address);
    expect(formatAddress(address)).toBe(text);
  });

  it.each(['', 'host', ':80', 'host:65536', '::1:80', '[zz]:1', 'a b:1', 'u@h:1'])(
    'refuses %j',
    (text) => expect(parseAddress(text)).toBeNull(),
  );

  it.each([
    ['kv_1:7101', 'kv_1:7101'],
    [' KV1.Example.:07101\r', 'kv1.example.:7101'],
    ['käse.example:1', 'xn--kse-qla.example:1'],
    ['127.1:1', '127.0.0.1:1'],
    ['[2001:DB8:0:0::7]:1', '[2001:db8::7]:1'],
    ['[fe80::1%eth0]:0', '[fe80::1%eth0]:0'],
  ])('reads %j from a user as %s', (text, address) =>
    expect(formatAddress(parseUserAddress(text))).toBe(address),
  );

  it.each([
    ['http://h:1/', "leave out 'http://'"],
    ['h', 'it must be host:port'],
    ['h:65536', 'up to 65535'],
    ['::1:7101', 'needs brackets'],
    ['[::1::2]:1', 'is not a valid IPv6 address'],
    ['010.0.0.1:1', 'remove the leading zeros'],
    ['1.2.3.256:1', 'a host has only letters'],
    ['a/b:1', 'a host has only letters'],
    ['a..b:1', 'a host has only letters'],
  ])('explains what is wrong with %j', (text, reason) =>
    expect(() => parseUserAddress(text)).toThrow(reason),
  );

  it.each([
    ['127.0.0.1', '127.0.0.1'],
    ['::ffff:10.0.0.7', '10.0.0.7'],
    ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
    ['2001:db8::9', '2001:db8:0:0::/64'],
    ['fe80::1%eth0', 'fe80:0:0:0::/64'],
    ['::1', '0:0:0:0::/64'],
    [undefined, 'unknown'],
  ])('L2: %s counts as %s', (remote, origin) => expect(sourceAddressOf(remote)).toBe(origin));

  it.each([
    ['10.1.2.3', '10.1.2.0/24'],
    ['::ffff:10.1.2.200', '10.1.2.0/24'],
    ['2001:db8:1:2:3:4:5:6', '2001:db8:1::/48'],
    ['2001:db8::9', '2001:db8:0::/48'],
    [undefined, 'unknown'],
  ])('L2: %s belongs to the network %s', (remote, network) =>
    expect(subnetOf(sourceAddressOf(remote))).toBe(network),
  );
});

describe('L2: the backoff of dialing', () => {
  it('doubles up to the limit, and jitter shortens it by at most half', () => {
    for (let failures = 0; failures < 40; failures++) {
      const whole = Math.min(REDIAL_BACKOFF.minMs * 2 ** failures, REDIAL_BACKOFF.maxMs);
      expect(dialDelayMs(failures, 0)).toBe(whole / 2);
      expect(dialDelayMs(failures, 1)).toBe(whole);
    }
  });
});
