/**
 * What an attacker on the path can do to links without TLS: it drops single frames, flips bits, replays old frames, and
 * delivers frames over other links.
 *
 * A fixed probability per frame would hit heartbeats, and almost never a snapshot part or a handshake. So faults come at
 * a rate in time, for each _stream_: the frames of one kind on one link.
 */
import type { Random } from '../../../src/base/random.ts';
import type { VirtualTimeScheduler } from './scheduler.ts';
import type { SimTrace } from './trace.ts';

/** The mean time between two faults of one stream; 0 if there are none. */
export interface TamperingRates {
  readonly dropEveryMs: number;
  readonly flipEveryMs: number;
  readonly replayEveryMs: number;
  readonly redirectEveryMs: number;
}

export const NO_TAMPERING: TamperingRates = {
  dropEveryMs: 0,
  flipEveryMs: 0,
  replayEveryMs: 0,
  redirectEveryMs: 0,
};

/** One direction of a link. Each end is the address of a node's process, or the id of a client. */
export interface DirectedLink {
  readonly from: string;
  readonly to: string;
}

export type DeliverFrame = (frame: Uint8Array) => void;

interface Stream extends DirectedLink {
  readonly kind: number | undefined;
  /** Delivers to the newest connection of the link. */
  deliver: DeliverFrame;
  lastFrameMs: number;
}

export interface FrameTampererDeps {
  readonly scheduler: VirtualTimeScheduler;
  readonly random: Random;
  readonly trace: SimTrace;
  readonly rates: () => TamperingRates;
}

/** However rare a kind of frame is, a fault hits at most one in so many. */
const HIT_ONCE_IN = 3;
/** For so long, most copies of a damaged frame get the same damage. So several nodes refuse it for the same reason. */
const SAME_DAMAGE_MS = 1_000;
const REPLAY_DELAYS_MS = [1, 10, 100, 1_000, 10_000];
/** How long a forged frame may wait in its receiver's queue. */
const REACTION_MS_MAX = 1_000;

export class FrameTamperer {
  /** How often each fault has happened. */
  readonly exercised: Map<string, number> = new Map<string, number>();
  readonly #deps: FrameTampererDeps;
  readonly #streams = new Map<string, Stream>();
  readonly #damage = new WeakMap<Uint8Array, { readonly bit: number; readonly untilMs: number }>();
  readonly #forged = new WeakSet<Uint8Array>();
  /** For each link `from>to`, when it last delivered a forged frame. */
  readonly #forgedAtMs = new Map<string, number>();

  constructor(deps: FrameTampererDeps) {
    this.#deps = deps;
  }

  /** Called when a frame reaches the end of a link. Delivers, damages or drops it, and may schedule copies. */
  pass(link: DirectedLink, frame: Uint8Array, deliver: DeliverFrame): void {
    const { scheduler, random, rates } = this.#deps;
    const { dropEveryMs, flipEveryMs, replayEveryMs, redirectEveryMs } = rates();
    if (dropEveryMs + flipEveryMs + replayEveryMs + redirectEveryMs === 0) return deliver(frame);
    const stream = this.#streamOf(link, frame, deliver);
    const idleMs = scheduler.nowMs - stream.lastFrameMs;
    stream.lastFrameMs = scheduler.nowMs;
    const isHit = (everyMs: number): boolean =>
      everyMs > 0 && random.chance(Math.min(idleMs, everyMs / HIT_ONCE_IN), everyMs);
    if (isHit(replayEveryMs)) this.#replay(stream, frame);
    if (isHit(redirectEveryMs)) this.#redirect(stream, frame);
    if (isHit(dropEveryMs)) return this.#note('dropped frames', `drops ${describe(stream)}`);
    const earlier = this.#damage.get(frame);
    if (earlier !== undefined && earlier.untilMs > scheduler.nowMs && random.chance(2, 3))
      this.#flip(stream, frame, earlier.bit);
    else if (isHit(flipEveryMs)) {
      const bit = random.below(8 * frame.length);
      this.#damage.set(frame, { bit, untilMs: scheduler.nowMs + SAME_DAMAGE_MS });
      this.#flip(stream, frame, bit);
    } else deliver(frame);
  }

  /** Whether a delivered frame is one that the sender never sent over that link. A replayed frame is genuine. */
  isForged(frame: Uint8Array): boolean {
    return this.#forged.has(frame);
  }

  /** Whether the link has just delivered a forged frame, so that its receiver may rightly refuse or close it. */
  hasMisled({ from, to }: DirectedLink): boolean {
    const atMs = this.#forgedAtMs.get(`${from}>${to}`) ?? -Infinity;
    return this.#deps.scheduler.nowMs - atMs <= REACTION_MS_MAX;
  }

  #streamOf({ from, to }: DirectedLink, [, kind]: Uint8Array, deliver: DeliverFrame): Stream {
    const key = `${from}>${to} ${kind}`;
    const stream = this.#streams.get(key) ?? { from, to, kind, deliver, lastFrameMs: -Infinity };
    stream.deliver = deliver;
    this.#streams.set(key, stream);
    return stream;
  }

  #flip(stream: Stream, frame: Uint8Array, bit: number): void {
    this.#note('flipped bits', `flips bit ${bit} of ${describe(stream)}`);
    this.#forge(
      stream,
      frame.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)),
    );
  }

  #replay(stream: Stream, frame: Uint8Array): void {
    const { scheduler, random } = this.#deps;
    const delayMs = random.between(1, random.pick(REPLAY_DELAYS_MS));
    scheduler.after(delayMs, () => {
      this.#note('replayed frames', `replays ${describe(stream)} after ${delayMs} ms`);
      stream.deliver(frame);
    });
  }

  /** Prefers links that carry this kind of frame, and among them the sender's, where the signature fits. */
  #redirect(stream: Stream, frame: Uint8Array): void {
    const { scheduler, random } = this.#deps;
    const others = [...this.#streams.values()].filter(
      ({ from, to }) => from !== stream.from || to !== stream.to,
    );
    const ofKind = others.filter(({ kind }) => kind === stream.kind);
    const ofSender = ofKind.filter(({ from }) => from === stream.from);
    const candidates = random.pick([ofSender, ofSender, ofKind, others]);
    if (candidates.length === 0) return;
    const target = random.pick(candidates);
    scheduler.after(0, () => {
      this.#note('redirected frames', `delivers ${describe(stream)} as ${describeLink(target)}`);
      this.#forge(target, frame.slice());
    });
  }

  #forge({ from, to, deliver }: Stream, frame: Uint8Array): void {
    this.#forged.add(frame);
    this.#forgedAtMs.set(`${from}>${to}`, this.#deps.scheduler.nowMs);
    deliver(frame);
  }

  #note(fault: string, what: string): void {
    const { scheduler, trace } = this.#deps;
    this.exercised.set(fault, (this.exercised.get(fault) ?? 0) + 1);
    trace.add(scheduler.nowMs, 'network', what);
  }
}

function describe(stream: Stream): string {
  return `a frame of kind ${stream.kind} ${describeLink(stream)}`;
}

function describeLink({ from, to }: DirectedLink): string {
  return `from ${from.slice(0, 8)} to ${to.slice(0, 8)}`;
}
