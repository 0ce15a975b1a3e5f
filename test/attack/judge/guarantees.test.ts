import { expect, test } from 'vitest';
import type { LabAttack } from '../../../scripts/attack/attack.ts';
import { candidatesAfter } from '../../../scripts/attack/lab/cluster.ts';
import { assessRound } from '../../../scripts/attack/lab/judge.ts';
import type { RoundMeasurements } from '../../../scripts/attack/lab/round.ts';
import { ATTACK_TOLERANCES } from '../../../scripts/attack/lab/targets.ts';
import { ClientHistory } from '../../../scripts/attack/load/history.ts';
import { LogAuditor } from '../../../scripts/attack/load/log-audit.ts';
import { verdictLabel } from '../../../scripts/attack/result.ts';
import { invalidProofError } from '../../../src/backup/proven-snapshot.ts';
import { makeAttackResult } from '../reports.ts';
import {
  makeRound,
  makeAudit,
  DISK_ATTACK,
  FOLLOWER_ATTACK,
  honestViews,
  LEADER_ATTACK,
  load,
  OUTSIDER_ATTACK,
  view,
  type PhaseOverrides,
} from '../rounds.ts';

function broken(
  change: Partial<RoundMeasurements>,
  attack: LabAttack = LEADER_ATTACK,
): readonly string[] {
  return assessRound(makeRound(change), attack, 'tangaroa').broken;
}

/** The figures of all clients in each phase, then those of the targeted client. */
const went = (all: PhaseOverrides, victim: PhaseOverrides = {}) => ({ load: load(all, victim) });
const nothing = { did: {}, broke: [], late: [], said: [] };
const culprits = ['node1'];
const [first, second, third] = honestViews({ culprits }) as [Honest, Honest, Honest];
type Honest = RoundMeasurements['honest'][number];
const other = { node: 'node4', view: view({ culprits, stateDigest: 'eeee' }) };
const behind = { node: 'node4', view: view({ culprits, applied: 90, stateDigest: 'eeee' }) };
const lost = (kind: 'lost' | 'changed' | 'foreign') => ({
  audits: [makeAudit({ [kind]: 3, examples: [`${kind} a`, 'other b'] })],
});
const exchanged = ({ replaced = [], waiting = [] }: Record<string, string[]>) => ({
  exchanges: { replaced: replaced.map((node) => ({ node, by: 'node9' })), waiting, voters: 4 },
});
const led = (leader: string, ...candidates: string[]) => ({
  terms: { leader, before: 1, after: 1 + candidates.length },
  candidates,
});
const deposed = { terms: { leader: 'node2', before: 1, after: 3 } };

test.each<
  [what: string, change: Partial<RoundMeasurements>, guarantee: string | null, by?: LabAttack]
>([
  ['a round in which everything held', {}, null],
  ['a lost write', lost('lost'), 'acknowledged write is missing at node2 (3 at node2, such as a)'],
  ['a changed one', lost('changed'), 'differs from what its client wrote at node2 (3'],
  ['a record that no client wrote', lost('foreign'), 'a record that no client wrote at node2 (3'],
  [
    'a broken guarantee that the attacker saw',
    { rogue: { ...nothing, did: { liar: 1 }, broke: ['a leak'] } },
    'a leak',
  ],
  [
    'other states at one index',
    { honest: [first, second, other] },
    'honest nodes have different states at the same index',
  ],
  [
    'another index',
    { honest: [first, second, behind] },
    'honest nodes did not reach the same index: node2 100, node3 100, node4 90',
  ],
  [
    'a node that stopped, reported once, with its last message',
    { honest: [first, second, { node: 'node4', view: null }], fallen: ['node4: out of memory'] },
    'node4 stopped, although honest: out of memory',
  ],
  [
    'a node that does not answer',
    { honest: [first, { node: 'node3', view: null }, third] },
    'node3 did not answer at the end',
  ],
  [
    'evidence against an honest node, wherever it is held',
    { honest: honestViews({ culprits: ['node1', 'node3'] }) },
    'node2, node3, node4 held evidence against node3, which is honest',
  ],
  [
    'evidence that only some honest nodes hold',
    { honest: [first, second, ...honestViews().slice(2)] },
    'evidence against node1 is held by node2, node3 and not by every honest node',
    FOLLOWER_ATTACK,
  ],
  ['no evidence of a contradiction', { honest: honestViews() }, 'no honest node holds evidence'],
  ['no evidence, if the attack may leave none', { honest: honestViews() }, null, FOLLOWER_ATTACK],
  [
    'no evidence, if the attacker is an outsider',
    { honest: honestViews(), rogueIds: [] },
    null,
    OUTSIDER_ATTACK,
  ],
  ['no evidence, if the attack did nothing', { honest: honestViews(), rogue: nothing }, null],
  [
    'a traitor that leads again after honest nodes',
    led('node1', 'node2', 'node3', 'node4', 'node1'),
    null,
  ],
  [
    'a traitor that succeeds itself',
    led('node1', 'node1', 'node1'),
    'traitors led 3 terms in a row',
  ],
  [
    'the same after an honest leader',
    led('node2', 'node1', 'node1'),
    'traitors led 2 terms in a row',
  ],
  [
    'two traitors in their turns',
    { ...led('node1', 'node5', 'node2'), rogueIds: ['node1', 'node5'] },
    null,
  ],
  [
    'two traitors that take turns',
    { ...led('node1', 'node5', 'node1'), rogueIds: ['node1', 'node5'] },
    'traitors led 3 terms in a row',
  ],
  [
    'a traitor that also begins the next epoch',
    { ...led('node1', 'node1'), ...exchanged({ replaced: ['node1'] }) },
    null,
  ],
  ['a convicted node that a standby replaced', exchanged({ replaced: ['node1'] }), null],
  [
    'a convicted node that votes beside a standby',
    exchanged({ waiting: ['node5'] }),
    'node1 was convicted and still votes, although a standby is available: node5',
  ],
  [
    'a standby that is left when f nodes are replaced',
    {
      honest: honestViews({ culprits: ['node1', 'node2'] }),
      rogueIds: ['node1', 'node2'],
      ...exchanged({ replaced: ['node1'], waiting: ['node6'] }),
    },
    null,
  ],
  [
    'an honest node that lost its vote',
    exchanged({ replaced: ['node1', 'node3'] }),
    'node3 is honest, and lost its vote',
  ],
  ['a deposed leader', deposed, 'the honest leader node2 was deposed', FOLLOWER_ATTACK],
  [
    'a deposed leader that is a rogue',
    { terms: { ...deposed.terms, leader: 'node1' } },
    null,
    FOLLOWER_ATTACK,
  ],
  ['an election after the lab stopped a node', deposed, null, DISK_ATTACK],
  [
    'a node that does not catch up',
    { rogue: { ...nothing, did: { liar: 1 }, late: ['behind'] } },
    'behind',
  ],
  [
    'a new client that got no answer',
    { load: { ...load(), turnedAway: ['no quorum'] } },
    'an honest client that connected during the round got no answer: no quorum',
  ],
  ['memory within the limit', { peakBytes: ATTACK_TOLERANCES.peakBytesMax }, null],
  ['memory that the system does not report', { peakBytes: null }, null],
  ['more memory', { peakBytes: 2 ** 30 }, 'an honest node used 1024 MiB; the limit is 644 MiB'],
])('%s', (_, change, guarantee, by) => {
  const told = broken(change, by);
  expect(told).toHaveLength(guarantee === null ? 0 : 1);
  expect(told.join()).toContain(guarantee ?? '');
});

test('in plain Raft nobody signs, so there is no evidence', () => {
  expect(assessRound(makeRound({ honest: honestViews() }), LEADER_ATTACK, 'raft').broken).toEqual(
    [],
  );
});

test.each<[what: string, change: Partial<RoundMeasurements>, isCertain: boolean]>([
  ['an election', deposed, false],
  ['a node that lags', { honest: [first, second, behind] }, false],
  ['a node that is silent', { honest: [first, second, { node: 'node4', view: null }] }, false],
  ['a lost write', lost('lost'), true],
  ['another state', { honest: [first, second, other] }, true],
  ['too much memory', { peakBytes: 2 ** 30 }, true],
])('on an overloaded machine, %s', (_, change, isCertain) => {
  const service = { ...load().service, stalledShare: 0.9 };
  const round = makeRound({ ...change, load: { ...load(), service } });
  const { verdict, reasons } = makeAttackResult(FOLLOWER_ATTACK, [round]);
  expect(verdict).toBe(isCertain ? 'broken' : 'failed');
  expect(/^not judged: .*the machine was overloaded/u.test(reasons.join())).toBe(!isCertain);
});

test.each([
  [1, 'failed'],
  [4, 'failed'],
  [5, 'broken'],
  [333, 'broken'],
])('after a stall of two election timeouts, %i elections have %s', (elections, verdict) => {
  const service = { ...load().service, stalledShare: 0.9, stalledMs: 1_500 };
  const terms = { leader: 'node2', before: 1, after: 1 + elections };
  const round = makeRound({ terms, load: { ...load(), service } });
  expect(makeAttackResult(FOLLOWER_ATTACK, [round]).verdict).toBe(verdict);
});

test.each<Partial<RoundMeasurements>>([
  { audits: [] },
  { unaudited: ['node3: timeout'] },
  { logAudits: [] },
  { unreadLogs: ['node3: damaged'] },
  { load: { ...load(), service: { ...load().service, watch: null } } },
  { load: { ...load(), answers: { ...load().answers, checked: 0 } } },
  { load: { ...load(), answers: { ...load().answers, shared: 0 } } },
])('a check that did not run has failed: %#', (change) => {
  expect(makeAttackResult(LEADER_ATTACK, [makeRound(change)]).verdict).toBe('failed');
});

test('the expected throughput is half-way between before and after, but not below before', () => {
  const taken = (...rates: [number, number, number]): number => {
    const [before, during, after] = rates.map((perSecond) => ({ perSecond }));
    return assessRound(
      makeRound(went({ before, during, after } as PhaseOverrides)),
      LEADER_ATTACK,
      'tangaroa',
    ).taken;
  };
  expect(taken(1_000, 800, 900)).toBeCloseTo(0.2);
  expect(taken(500, 600, 1_000)).toBeCloseTo(0.2);
  expect(taken(500, 600, 500)).toBeCloseTo(-0.2);
  expect(taken(0, 0, 0)).toBe(0);
});

test.each([
  ['while cores are idle, the attacker takes none from the cluster', 1, 0.5, 0.5, 0],
  ['if none is idle, it takes all that it uses', 0, 0, 0.5, 0.25],
  ['it takes what it uses beyond the idle cores', 0.5, 0, 0.8, 0.2],
  ['cores that stay idle do not make up for what the attacker uses', 0.5, 0.4, 0.4, 0.2],
  ['cores that become idle do not count as taken from the cluster', 0.5, 0.7, 0.5, 0.2],
  ['an attacker that uses less than before leaves cores to the cluster', 0, 0, -0.5, -0.25],
  ['except for those that become idle', 0.5, 0.8, -0.5, -0.2 / 1.5],
  ['without figures from the system, none', null, null, null, 0],
])('%s', (_, idle, idleDuring, rogue, displaced) => {
  const cores = { ...makeRound().cores, idle, idleDuring, rogue };
  expect(assessRound(makeRound({ cores }), LEADER_ATTACK, 'tangaroa').displaced).toBeCloseTo(
    displaced,
  );
});

test('an attack took place if its members performed the action that it is named after, or if an outsider did anything', () => {
  const took = (did: Record<string, number>, attack: LabAttack): boolean =>
    assessRound(makeRound({ rogue: { ...nothing, did } }), attack, 'tangaroa').tookPlace;
  const counts = [{ liar: 1 }, { liar: 0, cheat: 1 }, {}];
  expect(counts.map((did) => took(did, LEADER_ATTACK))).toEqual([true, false, false]);
  expect([{ knock: 1 }, { knock: 0 }].map((did) => took(did, OUTSIDER_ATTACK))).toEqual([
    true,
    false,
  ]);
});

test('the candidates come from the logs of all honest nodes, because each may skip terms', () => {
  const entered = (...terms: number[]) =>
    terms.map((term) => JSON.stringify({ term, candidate: `node${term}`, code: 'entered-term' }));
  const logs: Record<string, string[]> = { a: entered(2, 3, 10), b: entered(3, 4), c: entered(5) };
  const cluster = { log: (id: string) => logs[id]!.join('\n') };
  expect(candidatesAfter(cluster, ['a', 'b'], 2)).toEqual(['node3', 'node4', 'node10']);
});

test('a log with an invalid certificate is broken, but one that is merely unreadable is not', async () => {
  const audit = (error: Error) => {
    const log = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };
    return new LogAuditor(new ClientHistory()).audit('node2', log, []);
  };
  const logAudits = [await audit(invalidProofError('c/node2', 'no quorum'))];
  expect(broken({ logAudits })).toEqual([
    expect.stringMatching(/^the log has an invalid certificate at node2 .*no quorum/u),
  ]);
  await expect(audit(new Error('disk full'))).rejects.toThrow('disk full');
});

test('a round that ends before its attack could do harm is not judged', () => {
  const rogue = { ...nothing, did: { writes: 9 }, unfinished: ['the quota was not reached'] };
  const result = makeAttackResult(OUTSIDER_ATTACK, [makeRound({ rogue })]);
  expect([verdictLabel(result), result.verdict]).toEqual(['not judged', 'failed']);
  expect(result.reasons).toEqual([expect.stringContaining('the quota was not reached')]);
});
