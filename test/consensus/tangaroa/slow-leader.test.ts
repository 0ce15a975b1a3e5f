/** S1 and S5 in one core: closed links, and slow leaders. `test/sim/slow-leader.test.ts` has the bounds for clusters. */
import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { TICK_MS } from '../../../scripts/lib/cores/cores.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** A leader that is always late reaches the limit of its accumulated delay in four thirds of the request timeout. */
const DEBT_MS = 1_600;

/** The core of n4, which follows n1. All links take 2 ms, so the limit is 31 ms. */
class Follower extends ScriptedPeers {
  /** By the number of a peer; null for a closed link. */
  readonly roundTripsMs: Record<number, number | null> = { 1: 2, 2: 2, 3: 2 };
  last: Entry = this.genesis;

  constructor() {
    super(4);
    this.heard = () =>
      new Map(
        Object.entries(this.roundTripsMs).map(([peer, ms]) => [
          idOf(Number(peer)),
          { lastHeardMs: 0, connected: ms !== null, roundTripMs: ms ?? undefined },
        ]),
      );
    this.commits(this.termEntry(1));
  }

  get state(): TangaroaState {
    return (this.self.core as unknown as { state: TangaroaState }).state;
  }

  commits(entry: Entry, voters = [1, 2, 3]): void {
    this.appends([entry]);
    this.responds(voters, entry, entry);
    this.last = entry;
  }

  /** Lets time pass with a heartbeat in every tick. */
  follow(ms: number, eachTick?: () => void): void {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      eachTick?.();
      this.heartbeats(this.last);
      this.run(TICK_MS);
    }
  }
}

describe('S1 silent: a closed link to the leader', () => {
  test('counts after a heartbeat interval and five round trips', () => {
    const p = new Follower();
    p.roundTripsMs[1] = null;
    p.run(120);
    expect(p.requestedTerms).toEqual([]);
    p.run(TICK_MS);
    expect(p.requestedTerms).toEqual(['2 silent']);
  });

  test('does not count if it comes back in time, however often it closes', () => {
    const p = new Follower();
    for (const ms of [null, 2, null, 2, null]) {
      p.roundTripsMs[1] = ms;
      p.follow(100);
    }
    expect(p.requestedTerms).toEqual([]);
  });

  test('does not count while no quorum is linked, or while this node is paused', () => {
    const [alone, paused] = [new Follower(), new Follower()];
    Object.assign(alone.roundTripsMs, { 1: null, 2: null });
    alone.run(700);
    paused.roundTripsMs[1] = null;
    for (const ms of [TICK_MS, 600]) paused.tick(ms);
    expect([alone.requestedTerms, paused.requestedTerms]).toEqual([[], []]);
  });
});

describe('S5', () => {
  test('a voter suspects a leader whose pongs stay late, and its timeouts do not grow (S3)', () => {
    const p = new Follower();
    p.roundTripsMs[1] = 32;
    p.follow(DEBT_MS - TICK_MS);
    expect(p.requestedTerms).toEqual([]);
    p.follow(TICK_MS);
    expect(p.requestedTerms).toEqual(['2 stalled']);
    p.enters(2);
    expect(p.self.reports.filter((code) => code.startsWith('slow'))).toEqual([
      'slow-leader',
      'slow-leader-replaced',
    ]);
    expect(p.status.backoff).toBe(0);
  });

  test.for([
    ['within the limit', { 1: 31 }],
    ['as distant as the quorum', { 1: 300, 2: 100, 3: 100 }],
    ['needed for the quorum', { 1: 300, 2: null }],
  ] as const)('a leader is not suspected if it is %s', ([, roundTripsMs]) => {
    const p = new Follower();
    Object.assign(p.roundTripsMs, roundTripsMs);
    p.follow(2 * DEBT_MS);
    expect(p.requestedTerms).toEqual([]);
  });

  test('a leader may be late for a quarter of the time', () => {
    const p = new Follower();
    let ticks = 0;
    p.follow(10 * DEBT_MS, () => (p.roundTripsMs[1] = ticks++ % 40 < 10 ? 500 : 2));
    expect(p.requestedTerms).toEqual([]);
  });

  test('one missing Response of the leader causes no suspicion, but a disk that stays slow does', () => {
    const p = new Follower();
    const withoutLeader = (): void => p.commits(p.batch(p.last), [2, 3]);
    withoutLeader();
    p.follow(2 * DEBT_MS);
    expect(p.requestedTerms).toEqual([]);
    p.follow(2 * DEBT_MS, withoutLeader);
    expect(p.state.timing.slowness?.cause).toBe('disk');
  });

  test("M6: the leader's Response is read even after the commit, and only once", () => {
    const p = new Follower();
    p.commits(p.batch(p.last), [2, 3]);
    const late = p.response(1, 1, p.last, p.last);
    expect(p.wants(late)).toBe(true);
    p.tell(1, late);
    expect(p.wants(late)).toBe(false);
  });

  test('a busy leader is not suspected, but only while it is busy', () => {
    const p = new Follower();
    p.roundTripsMs[1] = 500;
    // With three peers, these are 6 Mbit/s.
    const load = {
      type: 'applied',
      index: p.last.header.index,
      executed: [],
      newBytes: 250 * TICK_MS,
    } as const;
    p.follow(3 * DEBT_MS, () => p.step({ ...load, newBytes: 1.1 * load.newBytes }));
    expect(p.requestedTerms).toEqual([]);
    p.follow(DEBT_MS, () => p.step({ ...load, newBytes: 0.9 * load.newBytes }));
    expect(p.requestedTerms).toEqual(['2 stalled']);
  });

  test('a voter that lacks entries which f+1 others have prepared does not suspect the leader as slow', () => {
    const p = new Follower();
    p.roundTripsMs[1] = 500;
    const missing = p.batch(p.last);
    p.responds([2, 3], missing, missing);
    p.follow(2 * DEBT_MS);
    expect(p.requestedTerms).toEqual([]);
  });

  test('the limit doubles after a slow leader, and halves only when the next one meets the lower limit', () => {
    const p = new Follower();
    for (const voter of [2, 3]) p.tell(voter, p.suspect(voter, 2, 'stalled'));
    const base = p.baseOn(p.last);
    p.commits(p.termEntry(2, p.last, base));
    p.roundTripsMs[2] = 60;
    p.follow(70_000);
    expect([p.requestedTerms, p.state.slowTerms]).toEqual([['2 joined'], 1]);
    p.roundTripsMs[2] = 2;
    p.follow(60_000);
    expect(p.state.slowTerms).toBe(0);
  });
});
