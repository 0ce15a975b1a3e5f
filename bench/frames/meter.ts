/** Counts the costly operations of a synchronous piece of work, and what a node accounts for it (L2). */
import process from 'node:process';
import { Point } from '@noble/ed25519';
import { ByteReader } from '../../src/base/binary.ts';
import { TokenBucket } from '../../src/base/token-bucket.ts';
import type { Hash } from '../../src/consensus/model/ids.ts';
import { chainHasher } from '../../src/consensus/model/entry.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { ClientFairScheduler } from '../../src/replica/clients/client-scheduler.ts';
import { RunningClock } from '../../src/replica/running-clock.ts';
import type { WireContext } from '../../src/wire/context.ts';
import { cluster } from './cluster.ts';

export interface FrameCost {
  cpuUs: number;
  /** What the sender's accounts were charged. */
  chargedUs: number;
  /** Free work that the core's clock has counted. */
  clockedUs: number;
  /** Native signature checks. */
  verifications: number;
  /** Points decoded in JavaScript: one for the check of a key, and two for the cofactored equation. */
  points: number;
  /** Roles with prefixes that were parsed. */
  roles: number;
  /** Commands of the requests that were parsed. */
  commands: number;
  hashes: number;
}

const NOTHING: Readonly<FrameCost> = {
  cpuUs: 0,
  chargedUs: 0,
  clockedUs: 0,
  verifications: 0,
  points: 0,
  roles: 0,
  commands: 0,
  hashes: 0,
};

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Calls `observe` before each call of a method. Returns a function that ends this. */
function observeCalls(
  owner: object,
  name: string,
  observe: (args: readonly unknown[], self: unknown) => void,
): () => void {
  const original = Reflect.get(owner, name) as Method;
  const observed: Method = function (...args) {
    observe(args, this);
    return original.apply(this, args);
  };
  Reflect.set(owner, name, observed);
  return () => void Reflect.set(owner, name, original);
}

function countInto(cost: FrameCost): readonly (() => void)[] {
  return [
    observeCalls(Point, 'fromBytes', () => cost.points++),
    observeCalls(ByteReader.prototype, 'skipBytes', () => cost.commands++),
    observeCalls(String.prototype, 'split', (_, text) => {
      if ((text as string).startsWith('writer:')) cost.roles++;
    }),
    observeCalls(TokenBucket.prototype, 'take', ([us]) => (cost.chargedUs += us as number)),
    observeCalls(
      ClientFairScheduler.prototype,
      'charge',
      ([, us]) => (cost.chargedUs += us as number),
    ),
    observeCalls(
      RunningClock.prototype,
      'worked',
      ([ms]) => (cost.clockedUs += 1_000 * (ms as number)),
    ),
  ];
}

/** Counting replaces methods, which makes V8 discard compiled code. So `time` counts only verifications and hashes. */
export type MeterMode = 'count' | 'time';

/** A receiver must use the meter's `ed25519` and `context`. */
export class FrameMeter {
  readonly ed25519: Ed25519;
  readonly context: WireContext;
  readonly #mode: MeterMode;
  #cost: FrameCost = { ...NOTHING };

  constructor(mode: MeterMode = 'count') {
    this.#mode = mode;
    const { ed25519, context, clusterId } = cluster;
    this.ed25519 = {
      ...ed25519,
      verify: (signature, message, key) => {
        this.#cost.verifications++;
        return ed25519.verify(signature, message, key);
      },
    };
    const digest = (bytes: Uint8Array): Hash => {
      this.#cost.hashes++;
      return context.digest(bytes);
    };
    this.context = { clusterId, digest, naming: chainHasher(digest) };
  }

  measure(work: () => void): FrameCost {
    const cost = (this.#cost = { ...NOTHING });
    const ends = this.#mode === 'count' ? countInto(cost) : [];
    const began = process.cpuUsage();
    try {
      work();
    } finally {
      for (const end of ends) end();
    }
    const { user, system } = process.cpuUsage(began);
    return { ...cost, cpuUs: user + system };
  }
}
