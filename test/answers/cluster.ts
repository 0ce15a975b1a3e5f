/** The participants of the stories, and the keys and disks with which they begin. */
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { EpochHistory } from '../../src/crypto/epochs.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import type { Clock } from '../../src/replica/ports.ts';
import type { WireContext } from '../../src/wire/context.ts';
import type { Genesis } from '../../src/wire/genesis.ts';

export const LEADER = 'n2';
/** The candidate of the next term. */
export const CANDIDATE = 'n3';
export const FOLLOWER = 'n4';
export const OTHER_FOLLOWER = 'n1';
export const STANDBY = 'n5';
export const VOTERS: readonly string[] = [OTHER_FOLLOWER, LEADER, CANDIDATE, FOLLOWER];

/** The client under test, an administrator. */
export const CLIENT = 'client';
/** Another administrator, whom nodes give the same results. */
export const OTHER_CLIENT = 'other';
export const WRITER = 'writer';
/** An administrator of the genesis, whom the configuration no longer lists. */
export const FORMER_CLIENT = 'former';

export interface Disk {
  readonly log: readonly [Uint8Array, Uint8Array][];
  readonly state: readonly [Uint8Array, Uint8Array][];
  readonly writes: number;
}

export interface Participant {
  /** The node id or the client id. */
  readonly id: string;
  readonly secretKey: Uint8Array;
  /** The key that a voter had in the genesis. */
  readonly replacedKey?: Uint8Array;
  readonly disk?: Disk;
}

export interface Cluster {
  readonly genesis: Genesis;
  readonly context: WireContext;
  readonly epochs: EpochHistory;
  /** The proofs of `epochs`, for clients. */
  readonly proofs: readonly EpochProof[];
  readonly participants: ReadonlyMap<string, Participant>;
  /** M7: whether nodes sign LinkFrames. Otherwise their content travels bare, so that a row can change it. */
  readonly hasLinkFrames?: boolean;
}

/** What a node or client gets from its world. */
export interface PartyDeps {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly send: (to: string, frame: Uint8Array) => void;
  /** The nodes that have crashed, and when. */
  readonly downSinceMs: ReadonlyMap<string, number>;
}

export function participant({ participants }: Cluster, name: string): Participant {
  const found = participants.get(name);
  if (found === undefined) throw new Error(`the cluster has no participant named ${name}`);
  return found;
}

export function nameOf({ participants }: Cluster, id: string): string {
  return [...participants].find(([, each]) => each.id === id)?.[0] ?? id;
}

export function isNode(name: string): boolean {
  return /^n\d$/u.test(name);
}

/** A key for a `Map`. */
export function textOf(...parts: readonly Uint8Array[]): string {
  return Buffer.concat(parts).toString('latin1');
}

function cached<A extends Uint8Array[], R>(compute: (...parts: A) => R): (...parts: A) => R {
  const results = new Map<string, R>();
  return (...parts) => {
    const key = textOf(...parts);
    if (!results.has(key)) results.set(key, compute(...parts));
    return results.get(key) as R;
  };
}

const native = bestNativeEd25519();
const secretKeys = new Map<string, Uint8Array>();

/** Real Ed25519. Results are cached, because replays sign and verify the same bytes many times. */
export const ed25519: Ed25519 = {
  publicKey: cached((secretKey) => native.publicKey(secretKey)),
  verify: cached((signature, message, key) => native.verify(signature, message, key)),
  sign: cached((message, secretKey) => {
    const signature = native.sign(message, secretKey);
    secretKeys.set(textOf(signature), secretKey);
    return signature;
  }),
};

/** The key that made a signature; undefined in plain Raft, whose signatures are empty. */
export function secretKeyOf(signature: Uint8Array): Uint8Array | undefined {
  return secretKeys.get(textOf(signature));
}
