import { beforeEach, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { ConnectionAdmission } from '../../src/network/admission.ts';
import { handshakeHandlers } from '../../src/network/handshakes.ts';
import { makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';

const HOME = '192.0.2.1';
/** The number of attempts that one address may make at once. */
const AT_ONCE = Math.ceil(limits.unauthenticatedMax / 3);
const present = (): boolean => false;
const missing = (): boolean => true;
/** Addresses by number: first within one network, then each in a network of its own. */
const neighbour = (number: number): string => `10.0.0.${number % 250}`;
const anyone = (number: number): string => `10.${1 + (number >> 8)}.${number & 255}.7`;

let admission: ConnectionAdmission;
beforeEach(() => {
  admission = new ConnectionAdmission();
});

/** Connects and authenticates; false if it is refused. */
function visit(address: string): boolean {
  const authenticated = admission.admit(address, present);
  authenticated?.();
  return authenticated !== null;
}

/** Opens `count` connections that never authenticate, and returns how many are accepted. */
function flood(addressOf: (number: number) => string, count = 400, isMissing = present): number {
  const numbers = Array.from({ length: count }, (_, number) => number);
  return numbers.filter((number) => admission.admit(addressOf(number), isMissing) !== null).length;
}

/** Floods with 400 connections each second, and returns how many are accepted. */
function floodFor(seconds: number, addressOf: (number: number) => string): number {
  let count = 0;
  for (let second = 0; second < seconds; second++) {
    count += flood((number) => addressOf(400 * second + number));
    admission.expire();
  }
  return count;
}

it.each<[string, (number: number) => string, number]>([
  ['one address has a third', () => HOME, AT_ONCE],
  ['250 addresses of one network have half', neighbour, limits.unauthenticatedMax / 2],
])(
  'L2: %s of the quota for unauthenticated peers, and the rest is for other networks',
  (_, addressOf, atOnce) => {
    expect(flood(addressOf)).toBe(atOnce);
    expect(floodFor(60, addressOf)).toBeLessThanOrEqual(60 * 5);
    expect(flood((number) => `192.0.3.${number}`)).toBeGreaterThan(10);
  },
);

it('L2: a new client is accepted, although another address of its network floods', () => {
  for (let client = 2; client < 200; client++) {
    floodFor(1, () => HOME);
    flood(() => HOME);
    expect(visit(`192.0.2.${client}`)).toBe(true);
  }
});

it('L2: a new client is soon accepted, although fifty networks flood', () => {
  const attacker = (number: number): string => anyone(number % 50);
  floodFor(30, attacker);
  for (let client = 0; client < 60; client++) {
    let seconds = 0;
    for (; !visit(`172.16.${client}.1`); seconds++) floodFor(1, attacker);
    expect(seconds).toBeLessThan(10);
    floodFor(1, attacker);
  }
});

it('L2: all unauthenticated peers together are accepted at a limited rate, however many networks they have', () => {
  floodFor(30, anyone);
  expect(floodFor(60, anyone)).toBeLessThanOrEqual((60 * limits.unauthenticatedMax) / 8 + 60);
});

it('L2: a flood from elsewhere does not keep out clients from an address that authenticated before', () => {
  visit(neighbour(1));
  visit(HOME);
  floodFor(30, anyone);
  flood((number) => neighbour(2 + (number % 200)));
  expect([neighbour(1), HOME].map(visit)).toEqual([true, true]);
  // A flood from another known address does not keep them out, either.
  flood(() => HOME);
  expect(visit(HOME)).toBe(false);
  expect(visit(neighbour(1))).toBe(true);
});

it('L2: a node remembers only the most recent addresses', () => {
  visit(HOME);
  for (let number = 0; number < limits.knownAddressesMax; number++) visit(anyone(number));
  floodFor(30, (number) => `192.0.2.${2 + (number % 200)}`);
  flood((number) => `192.0.2.${2 + (number % 200)}`);
  expect(visit(HOME)).toBe(false);
  expect(visit(anyone(0))).toBe(true);
});

it('L2: many clients behind one address may connect at once, and each that authenticates frees its slot', () => {
  const waiting = Array.from({ length: AT_ONCE }, () => admission.admit(HOME, present));
  expect(admission.admit(HOME, present)).toBeNull();
  for (const authenticated of waiting) authenticated?.();
  for (let client = 0; client < 1_000; client++) expect(visit(HOME)).toBe(true);
});

it('L2: a monitoring probe that connects every second is not locked out', () => {
  for (let second = 0; second < 600; second++) {
    expect(admission.admit(HOME, present)).not.toBeNull();
    admission.expire();
  }
});

it('L2: while a peer is missing, its address may try more often, without a disadvantage for others', () => {
  const tries = limits.unauthenticatedMax;
  expect(flood(() => HOME, 400, missing)).toBe(AT_ONCE + tries);
  expect(visit(neighbour(0))).toBe(true);
  admission.expire();
  expect(flood(() => HOME, 400, missing)).toBeGreaterThan(tries);
  expect(admission.admit(HOME, present)).toBeNull();
});

it('L2: large proofs of all strangers share 2 MiB a second, and a single one does not wait', () => {
  const paced = new ConnectionAdmission();
  expect(paced.paceProof(limits.epochProofBytesMax, 0)).toBe(0);
  expect([1, 2, 3].map(() => paced.paceProof(2 ** 20, 0))).toEqual([500, 1_000, 1_500]);
  expect(paced.paceProof(65_536, 2_000)).toBe(0);
});

it('L2: only the end of an unusually large proof is paced', () => {
  const ignore = (): void => undefined;
  const { context } = makeTestCluster();
  const { read } = handshakeHandlers({ takesEpochs: true }, context, ignore, ignore, () => 7);
  // The read of no bytes follows a pause, and must end it.
  const reads = [limits.configurationBytesMax, 8_192, 65_536, 0];
  expect(reads.map((bytes) => read(bytes, false))).toEqual([0, 0, 7, 0]);
});
