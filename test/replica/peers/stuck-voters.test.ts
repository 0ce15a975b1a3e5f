import { expect, test, vi } from 'vitest';
import { tickIntervalMs } from '../../../src/consensus/model/configuration.ts';
import { ZERO_HASH, type LogIndex, type NodeId } from '../../../src/consensus/model/ids.ts';
import { StuckVoterDetector } from '../../../src/replica/peers/stuck-voters.ts';
import { CONFIGURATION, NODES } from '../../health/reports.ts';

const [SELF, SECOND, THIRD, LAST] = NODES as [NodeId, NodeId, NodeId, NodeId];

/** The first of four voters. Like a real core, its core has counted no Response of the others. */
function observer() {
  const now = { ms: 1_000, index: 0, entryMs: 0, isRaftFollower: false };
  const none = 0 as LogIndex;
  const detector = new StuckVoterDetector({
    self: SELF,
    configuration: CONFIGURATION,
    wallMs: () => now.ms,
    status: () => ({
      committed: { index: now.index as LogIndex, hash: ZERO_HASH },
      timeMs: now.entryMs,
      progress: now.isRaftFollower
        ? []
        : NODES.map((node) => ({ node, accepted: none, prepared: none })),
    }),
  });
  return {
    now,
    detector,
    commit: (index: number, responders = [SECOND, THIRD]): void => {
      Object.assign(now, { index, entryMs: ++now.ms });
      for (const id of responders) detector.accepted(id, index);
    },
    /** Lets time pass, and returns the stuck voters. */
    after: (seconds: number): readonly NodeId[] => {
      const tickMs = tickIntervalMs(CONFIGURATION.parameters);
      for (const endMs = now.ms + 1_000 * seconds; now.ms < endMs; now.ms += tickMs)
        detector.tick();
      return (detector.status().stuckVoters ?? []).map(({ node }) => node);
    },
  };
}

test('a voter that does not accept a committed entry is stuck until it advances', () => {
  const { detector, commit, after } = observer();
  commit(5, [SECOND, THIRD, LAST]);
  expect(after(60)).toEqual([]);
  commit(6);
  expect(after(10)).toEqual([]);
  detector.accepted(LAST, 5);
  expect(after(10)).toEqual([LAST]);
  detector.accepted(LAST, 6);
  expect(after(0)).toEqual([]);
  expect(after(60)).toEqual([]);
});

test('a voter that falls ever further behind is not stuck while it advances', () => {
  const { detector, commit, after } = observer();
  for (let round = 1; round < 20; round++) {
    commit(1_000 * round);
    detector.accepted(LAST, round);
    expect(after(10)).toEqual([]);
  }
});

test('a voter gains nothing by claiming an entry far ahead', () => {
  const { detector, commit, after } = observer();
  detector.accepted(LAST, 2 ** 40);
  commit(6);
  expect(after(20)).toEqual([LAST]);
});

test('a node that misses the Responses of a quorum blames nobody', () => {
  const { commit, after } = observer();
  commit(6, [SECOND]);
  expect(after(60)).toEqual([]);
});

test('a voter at the commit index is not stuck, however far the others are behind', () => {
  const { commit, after } = observer();
  commit(10_000, [SECOND]);
  expect(after(60)).toEqual([]);
});

test('a voter owes no Response to entries from before its link', () => {
  const { detector, commit, after } = observer();
  commit(6);
  after(60);
  detector.connected(LAST);
  expect(after(60)).toEqual([]);
  commit(7);
  expect(after(20)).toEqual([LAST]);
});

test('a former leader of plain Raft forgets its verdict', () => {
  const { now, commit, after } = observer();
  commit(6);
  expect(after(20)).toEqual([LAST]);
  now.isRaftFollower = true;
  expect(after(2)).toEqual([]);
});

test('M1: forged Responses neither accuse a voter, nor hide its genuine one, nor excuse it', () => {
  const { detector, commit, after } = observer();
  const forge = (index: number): void => detector.claimed(LAST, { index, verify: () => false });
  commit(6);
  forge(2 ** 40);
  detector.claimed(LAST, { index: 6, verify: () => true });
  forge(8);
  expect(after(60)).toEqual([]);
  commit(7);
  forge(7);
  expect(after(20)).toEqual([LAST]);
});

test.for([
  ['genuine', 1],
  ['forged', 4],
] as const)('M6: a thousand %s Responses cost %i verifications', ([kind, expected]) => {
  const { detector, after } = observer();
  const verify = vi.fn<() => boolean>(() => kind === 'genuine');
  for (let index = 1; index <= 1_000; index++) detector.claimed(LAST, { index, verify });
  after(5);
  expect(verify).toHaveBeenCalledTimes(expected);
});
