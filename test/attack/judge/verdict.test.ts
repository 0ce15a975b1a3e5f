import { describe, expect, test } from 'vitest';
import { LAB_EXIT_CODES, exitCodeOf } from '../../../scripts/attack/result.ts';
import { makeLabReport, makeAttackResult } from '../reports.ts';
import {
  makeRound,
  makeAudit,
  DISK_ATTACK,
  figures,
  FOLLOWER_ATTACK,
  honestViews,
  LEADER_ATTACK,
  load,
  OUTSIDER_ATTACK,
} from '../rounds.ts';

const lost = makeRound({ audits: [makeAudit({ lost: 1, examples: ['lost load1 5'] })] });
const idle = makeRound({
  rogue: { did: {}, broke: [], late: [], said: [] },
  terms: { leader: 'node1', before: 1, after: 1 },
});
const slow = (perSecond: number) => makeRound({ load: load({ during: { perSecond } }) });

describe('verdicts', () => {
  test('held: no guarantee was violated', () => {
    expect(makeAttackResult(LEADER_ATTACK, [makeRound()])).toMatchObject({
      verdict: 'held',
      reasons: [],
      rogues: 1,
    });
  });

  test('broken: a guarantee was violated in one of the rounds', () => {
    const { verdict, reasons } = makeAttackResult(LEADER_ATTACK, [makeRound(), lost, lost]);
    expect(verdict).toBe('broken');
    expect(reasons).toEqual([
      'an acknowledged write is missing at node2 (1 at node2, such as load1 5)',
    ]);
  });

  test('fell: plain Raft does not give this guarantee', () => {
    const raft = { options: { protocol: 'raft' } } as const;
    expect(makeAttackResult(LEADER_ATTACK, [lost], raft)).toMatchObject({
      verdict: 'fell',
      isPromised: false,
    });
    expect(makeAttackResult(FOLLOWER_ATTACK, [makeRound()], raft)).toMatchObject({
      verdict: 'held',
    });
  });

  test('fell: the attacker controls more than f members', () => {
    const two = { options: { rogues: 2 } };
    expect(makeAttackResult(LEADER_ATTACK, [lost], two)).toMatchObject({
      verdict: 'fell',
      rogues: 2,
    });
    expect(
      makeAttackResult(LEADER_ATTACK, [lost], { options: { rogues: 2, nodes: 7 } }).verdict,
    ).toBe('broken');
    expect(makeAttackResult(OUTSIDER_ATTACK, [lost], two)).toMatchObject({
      verdict: 'broken',
      rogues: 0,
    });
    expect(makeAttackResult(DISK_ATTACK, [lost], two)).toMatchObject({
      verdict: 'broken',
      rogues: 1,
    });
  });

  test('an outsider has the keys of no more members than a quorum can spare', () => {
    const stolen = { ...OUTSIDER_ATTACK, hasMembers: true as const };
    const three = { options: { rogues: 3 } };
    expect(makeAttackResult(stolen, [lost], three)).toMatchObject({ verdict: 'broken', rogues: 1 });
    const raft = { options: { rogues: 3, nodes: 5, protocol: 'raft' } } as const;
    expect(makeAttackResult(stolen, [lost], raft)).toMatchObject({ verdict: 'fell', rogues: 2 });
  });

  test('failed: the attack did not take place, or the lab could not run it', () => {
    expect(makeAttackResult(LEADER_ATTACK, [makeRound(), idle])).toMatchObject({
      verdict: 'failed',
      reasons: ['the attack did not take place in 1 of 2 rounds'],
    });
    expect(makeAttackResult(LEADER_ATTACK, [idle]).reasons).toEqual([
      'the attack did not take place',
    ]);
    const failures = [{ seed: 8, message: 'no quorum' }];
    expect(makeAttackResult(LEADER_ATTACK, [makeRound()], { failures })).toMatchObject({
      verdict: 'failed',
      reasons: ['the round with seed 8: no quorum'],
    });
    expect(makeAttackResult(LEADER_ATTACK, [], { failures })).toMatchObject({
      verdict: 'failed',
      medians: null,
    });
  });

  test('an attack that did not take place says why', () => {
    const deposed = { ...idle, terms: { ...idle.terms, leader: 'node2' } };
    const service = { ...idle.load.service, stalledShare: 0.9 };
    expect(
      makeAttackResult(LEADER_ATTACK, [{ ...deposed, load: { ...idle.load, service } }]).reasons,
    ).toEqual([
      'the attack did not take place: the honest node2 led when it began, but the attacker must lead; the machine was overloaded: it stalled for 90 % of one second',
    ]);
    expect(makeAttackResult(FOLLOWER_ATTACK, [deposed, idle]).reasons).toEqual([
      "the attack did not take place: the attacker's node1 led when it began, but must follow",
    ]);
  });

  test('a violated guarantee decides the verdict, whatever else failed', () => {
    expect(
      makeAttackResult(LEADER_ATTACK, [lost, idle], { failures: [{ seed: 9, message: 'late' }] })
        .verdict,
    ).toBe('broken');
  });
});

describe('throughput', () => {
  const taken = (attack: typeof LEADER_ATTACK, ...rates: number[]) =>
    makeAttackResult(attack, rates.map(slow)).reasons;

  test('is judged by the median of the rounds', () => {
    expect(taken(FOLLOWER_ATTACK, 500, 860, 990)).toEqual([]);
    expect(taken(FOLLOWER_ATTACK, 990, 700, 500)).toEqual([
      'the attack took 30 % of the throughput; the limit is 25 %',
    ]);
  });

  test('is not judged with fewer rounds, or without an attack', () => {
    expect(taken(FOLLOWER_ATTACK, 500, 500)).toEqual([]);
    const nobody = { ...OUTSIDER_ATTACK, group: 'control' } as const;
    const calm = { ...slow(500), rogueIds: [], honest: honestViews() };
    expect(makeAttackResult(nobody, [calm, calm, calm])).toMatchObject({
      verdict: 'held',
      reasons: [],
    });
    expect(makeAttackResult(OUTSIDER_ATTACK, [calm, calm, calm]).verdict).toBe('broken');
  });

  test('a leader may slow the cluster down', () => {
    expect(taken(LEADER_ATTACK, 10, 10, 10)).toEqual([]);
  });
});

test('medians leave out unknown figures', () => {
  const round = (perSecond: number, peakBytes: number | null, p99Ms: number | null) =>
    makeRound({ load: load({ during: figures({ perSecond, p99Ms }) }), peakBytes });
  const { medians } = makeAttackResult(LEADER_ATTACK, [
    round(100, 300, null),
    round(900, null, 70),
    round(500, 100, 50),
  ]);
  expect(medians).toMatchObject({
    before: 1_000,
    during: 500,
    after: 1_000,
    taken: 0.5,
    p99BeforeMs: 40,
    p99DuringMs: 60,
    gapMs: 50,
    peakBytes: 200,
  });
  expect(makeAttackResult(LEADER_ATTACK, [round(1, null, null)]).medians).toMatchObject({
    p99DuringMs: null,
    peakBytes: null,
  });
});

test('evidence is counted in the round in which the fewest nodes hold it', () => {
  const [one, ...others] = honestViews();
  const some = makeRound({
    honest: [...honestViews({ culprits: ['node1'] }).slice(0, 1), ...others],
  });
  expect(makeAttackResult(LEADER_ATTACK, [makeRound(), some]).evidence).toEqual([
    { culprit: 'node1', holders: 1, honest: 3, pieces: 1 },
  ]);
  expect(
    makeAttackResult(FOLLOWER_ATTACK, [makeRound({ honest: [one!, ...others] })]).evidence,
  ).toEqual([]);
});

test('the exit code follows the worst verdict, and ignores what was not guaranteed', () => {
  const held = makeAttackResult(LEADER_ATTACK, [makeRound()]);
  const broke = makeAttackResult(LEADER_ATTACK, [lost]);
  const failed = makeAttackResult(LEADER_ATTACK, [idle]);
  const fell = makeAttackResult(LEADER_ATTACK, [lost], { options: { protocol: 'raft' } });
  const code = (...results: (typeof held)[]) => exitCodeOf([makeLabReport(results)]);
  expect(code()).toBe(LAB_EXIT_CODES.held);
  expect(code(held, fell)).toBe(0);
  expect(code(held, failed)).toBe(3);
  expect(code(failed, broke, held)).toBe(1);
  expect(exitCodeOf([makeLabReport([held]), makeLabReport([broke])])).toBe(1);
});
