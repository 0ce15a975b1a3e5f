/**
 * L2: tests with a model of the traffic how much all peers together can make a node check, and how fast it then handles
 * honest peers.
 */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { LogIndex, NodeId, Term } from '../../../src/consensus/model/ids.ts';
import type { Verified } from '../../../src/consensus/model/verified.ts';
import { PeerRateLimiter } from '../../../src/replica/peers/peer-rate-limiter.ts';
import { PeerHandler } from '../../../src/replica/peers/peer-handler.ts';
import type { PeerMessageCodec } from '../../../src/replica/protocol.ts';
import { createReportCounters } from '../../../src/replica/node-metrics.ts';
import { WORK_COST_US } from '../../../src/replica/work.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';

/** A message. `beside` is the number of signatures in it that are cached. */
interface Said {
  readonly kind: 'heartbeat' | 'response' | 'junk' | 'forward';
  readonly at: number;
  readonly beside: number;
}

const HEARTBEAT_MS = 100;
const SHARE_BYTES = 8_388_608;

/** A peer handler with a simulated time. A frame of 250 bytes names its message. */
class Room {
  checked = 0;
  certified = 0;
  leads: number | null = null;
  wants: (said: Said, from: NodeId) => boolean = () => true;
  onMessage: (from: NodeId, said: Said) => void = () => {};
  readonly counters = createReportCounters();
  readonly rateLimiter = new PeerRateLimiter();
  readonly desk: PeerHandler<Said>;
  readonly #said: Said[] = [];

  constructor() {
    const wire: Omit<PeerMessageCodec<Said>, 'encode' | 'entries'> = {
      decode: (frame) => ({
        ok: true,
        value: this.#said[new DataView(frame.buffer).getUint32(0)] as Said,
      }),
      signatures: ({ beside }) => 1 + beside,
      checked: () => this.checked,
      forwarded: ({ at, beside }) =>
        Array.from({ length: beside }, () => ({ statement: { client: String(at) } }) as never),
      isUseful: () => false,
      arrange: (arrivals) => arrivals.toReversed(),
      verify: (value) => {
        this.checked++;
        return { type: 'verified', value: value as Verified<Said> };
      },
    };
    this.desk = new PeerHandler<Said>(
      { shareBytes: SHARE_BYTES },
      {
        wire,
        counters: this.counters,
        rateLimiter: this.rateLimiter,
        isClient: () => true,
        isRemoved: () => false,
        onFreeWork: () => {},
        nowMs: () => 0,
        links: {
          closePeer: (_, reason) => {
            throw new Error(reason);
          },
        },
        core: {
          wants: (said, from) => this.wants(said, from),
          basicStatus: () => ({
            term: (this.leads ?? 1) as Term,
            role: this.leads === null ? 'follower' : 'leader',
            prepared: 0 as LogIndex,
          }),
          proven: () => [],
          certified: () => this.certified as LogIndex,
        },
        onEvent: (event) => {
          if (event.type === 'received') this.onMessage(event.from, event.message);
        },
      },
    );
  }

  push(from: string, kind: Said['kind'], at: number, beside = 0, bytes = 250): void {
    const frame = new Uint8Array(bytes);
    new DataView(frame.buffer).setUint32(0, this.#said.push({ kind, at, beside }) - 1);
    this.desk.push(from as NodeId, frame);
  }

  drain(nowMs: number): void {
    while (this.desk.isReady(nowMs)) this.desk.drain(nowMs);
  }
}

describe('L2: all peers together', () => {
  const OTHERS = limits.votersMax - 1;
  const TRAITORS = Math.floor(OTHERS / 3);
  const QUORUM = OTHERS + 1 - TRAITORS;

  test('f traitors use at most half of a core, and all other peers are handled at once', () => {
    const room = new Room();
    const late: number[] = [];
    let now = 0;
    let heard = 0;
    room.onMessage = (_, { kind, at }) => {
      if (kind !== 'heartbeat') return;
      heard++;
      if (now > at) late.push(now - at);
    };
    const seconds = 10;
    for (; now < 1_000 * seconds; now += 10) {
      for (let i = 0; i < TRAITORS; i++)
        for (let j = 0; j < 4; j++) room.push(`t${i}`, 'junk', now);
      // A leader sends the same certificate again, and a candidate sends this one and another.
      if (now % HEARTBEAT_MS === 0) {
        room.push('leader', 'heartbeat', now, QUORUM);
        room.push('candidate', 'heartbeat', now, 2 * QUORUM);
      }
      room.drain(now);
    }
    expect(late).toEqual([]);
    expect(heard).toBe((2 * 1_000 * seconds) / HEARTBEAT_MS);
    const junkUs = (room.checked - heard) * WORK_COST_US.signature;
    expect(junkUs / seconds).toBeLessThan(500_000);
    expect(junkUs / seconds).toBeGreaterThan(0.4 * TRAITORS * limits.peerWasteUsPerSecond);
  });
});

describe('L2, M6: a follower that lags', () => {
  /**
   * The follower's disk hung for `stallMs`, while the leader and another voter continued with 1,000 entries a second.
   */
  function catchesUp(stallMs: number): number {
    const room = new Room();
    const best = new Map<NodeId, number>();
    let now = 0;
    let caughtUpMs = Infinity;
    // The node wants only Responses that name more than the last one of the same voter.
    room.wants = ({ kind, at }, from) => kind !== 'response' || at > (best.get(from) ?? -1);
    room.onMessage = (from, { kind, at }) => {
      if (kind === 'response') best.set(from, at);
      // The leader shows the commit index, and an answer to a fetch arrives in the same way.
      if (kind === 'heartbeat') {
        room.certified = Math.max(room.certified, at);
        if (at >= stallMs && now - at < 2 * HEARTBEAT_MS) caughtUpMs = Math.min(caughtUpMs, now);
      }
    };
    for (; now < stallMs + 5_000; now++) {
      for (const voter of ['leader', 'voter']) {
        room.push(voter, 'response', now);
        room.push(voter, 'response', now + 0.5);
      }
      if (now % HEARTBEAT_MS === 0) room.push('leader', 'heartbeat', now, 3);
      if (now >= stallMs) room.drain(now);
    }
    expect(room.desk.queued.peerFrames).toBeLessThan(1_000);
    return caughtUpMs - stallMs;
  }

  test.each([3_000, 10_000, 30_000])('catches up soon after %i ms', (stallMs) => {
    expect(catchesUp(stallMs)).toBeLessThan(2_000);
  });
});

describe('S4, L2: requests that a voter forwards to a new leader that has them already', () => {
  const [MESSAGE, REQUESTS] = [1_048_576, 512];
  const SHARE = SHARE_BYTES / MESSAGE;

  /** Whether the node handles a Response at once behind a number of unwanted Forwards, from a number of clients. */
  function isHeard(room: Room, forwards: number, clients = forwards): boolean {
    room.wants = ({ kind }) => kind !== 'forward';
    for (let i = 0; i < forwards; i++)
      room.push('voter', 'forward', i % clients, REQUESTS, MESSAGE);
    let heard = false;
    room.onMessage = () => (heard = true);
    room.push('voter', 'response', 0);
    room.drain(0);
    return heard;
  }

  test("do not delay the voter's Responses, in any term", () => {
    const room = new Room();
    for (room.leads = 1; room.leads <= 3; room.leads++) expect(isHeard(room, SHARE)).toBe(true);
  });

  test("are charged beyond the voter's quota, and if they go to a follower", () => {
    const room = new Room();
    room.leads = 1;
    expect(isHeard(room, 2 * SHARE)).toBe(false);
    expect(isHeard(new Room(), SHARE)).toBe(false);
  });

  test('are also charged if one client has more than an honest voter keeps', () => {
    const room = new Room();
    room.leads = 1;
    const hasPaid = (): boolean => !room.rateLimiter.mayRepeat('voter' as NodeId, 0);
    isHeard(room, SHARE, (SHARE * REQUESTS) / limits.pendingPerClientMax);
    expect(hasPaid()).toBe(false);
    room.leads = 2;
    isHeard(room, SHARE, 1);
    expect(hasPaid()).toBe(true);
  });
});

test.for([100, 10, 1])(
  'L2, M3: heartbeats every %i ms never exhaust the rate limit of a leader',
  (heartbeatIntervalMs) => {
    const rateLimiter = new PeerRateLimiter({ ...DEFAULT_PARAMETERS, heartbeatIntervalMs });
    const leader = 'n1' as NodeId;
    for (let nowMs = 0; nowMs < 10_000; nowMs += heartbeatIntervalMs)
      rateLimiter.charge(leader, 500, nowMs);
    expect(rateLimiter.waitMs(leader, 10_000)).toBe(0);
  },
);
