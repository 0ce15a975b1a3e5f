import { expect, test } from 'vitest';
import { htmlReport } from '../../scripts/attack/report/page.ts';
import { textReport } from '../../scripts/attack/report/text.ts';
import {
  formatEvidenceHolders,
  formatThroughputChange,
  describeMissingGuarantees,
} from '../../scripts/attack/report/words.ts';
import { makeLabReport, makeAttackResult } from './reports.ts';
import {
  makeRound,
  makeAudit,
  FOLLOWER_ATTACK,
  honestViews,
  LEADER_ATTACK,
  load,
  OUTSIDER_ATTACK,
  view,
} from './rounds.ts';

const lost = makeRound({
  seed: 8,
  audits: [makeAudit({ lost: 2, examples: ['lost load1 5', 'lost load2 9'] })],
});
const calm = makeRound({
  rogueIds: [],
  honest: honestViews(),
  rogue: { did: { knock: 9 }, broke: [], late: [], said: [] },
});

test('the report has a table of medians, a sentence for each violated guarantee, and how to reproduce it', () => {
  const slow = makeRound({ load: load({ during: { perSecond: 12, p99Ms: null, gapMs: 900.4 } }) });
  const report = makeLabReport(
    [
      makeAttackResult(OUTSIDER_ATTACK, [calm, calm]),
      makeAttackResult(LEADER_ATTACK, [slow, lost]),
      makeAttackResult(FOLLOWER_ATTACK, [], { failures: [{ seed: 43, message: 'no quorum' }] }),
    ],
    { rounds: 2 },
  );
  expect(textReport(report))
    .toBe(`Tangaroa, 4 nodes, plain links; medians of 2 rounds, attacked for 20 s each

attack      by                 operations/s  change           p99 ms  gap ms  peak MiB  evidence   verdict
Leaky follower: attempts to join or read without permission
  stranger  outsider  1,000 → 1,000 → 1,000     0 %   40 →  40 →  40      50       100             held
Bad boss: a leader that lies
  liar      leader    1,000 →   506 → 1,000   -49 %   40 →  40 →  40     475       100  3/3 node1  broken
Disruptive follower: floods, absurd terms, premature elections
  nuisance  follower      – →     – →     –       –    – →   – →   –       –         –             failed

operations/s: acknowledged operations per second, before → during → after the attack
change: how the attack changed the throughput, apart from the attacker's own use of the CPU
p99 ms: the 99th percentile of the latency, before → during → after the attack
gap ms: the longest time without an acknowledged operation
peak MiB: the most memory that an honest node used
evidence: how many of the honest nodes hold evidence, and against whom

liar: broken
  an acknowledged write is missing at node2 (2 at node2, such as load1 5; load2 9)
  again: npm run attack -- liar --seed 8

nuisance: failed
  the round with seed 43: no quorum
  no round ran to completion
  again: npm run attack -- nuisance --seed 43

1 held, 1 broken, 1 failed
note: the lost throughput is judged only by the median of 3 rounds or more (--rounds), because fewer show mostly noise
Some Processor, 2 cores, 8 GiB, linux x64, Node 20.19.0, commit 0123456789, 2026-01-02 03:04 UTC, load average 0.10 at
the start, 1.50 at the end
again: npm run attack -- all --rounds 2 --seed 42
`);
});

test('a failure that only the median shows is reproduced with all rounds', () => {
  const slow = makeRound({ load: load({ during: { perSecond: 100 } }) });
  const report = makeLabReport([makeAttackResult(FOLLOWER_ATTACK, [slow, slow, slow])], {
    rounds: 3,
  });
  expect(textReport(report)).toContain(`nuisance: broken
  the attack took 90 % of the throughput; the limit is 25 %
  again: npm run attack -- nuisance --rounds 3 --seed 42
`);
});

test('the report of a stopped run counts the finished rounds', () => {
  const first = (results: Parameters<typeof makeLabReport>[0]): string => {
    const text = textReport(makeLabReport(results, { rounds: 3 }), { table: true });
    expect(text.includes('3 rounds or more, because fewer show mostly noise')).toBe(
      results.length > 0,
    );
    return text.split('\n')[0] as string;
  };
  expect(first([makeAttackResult(OUTSIDER_ATTACK, [calm])])).toBe(
    'Tangaroa, 4 nodes, plain links; one round, attacked for 20 s',
  );
  expect(
    first([
      makeAttackResult(OUTSIDER_ATTACK, [calm, calm, calm]),
      makeAttackResult(LEADER_ATTACK, [lost, lost]),
    ]),
  ).toBe('Tangaroa, 4 nodes, plain links; medians of 2 to 3 rounds, attacked for 20 s each');
  expect(first([])).toBe('Tangaroa, 4 nodes, plain links; no round ran to completion');
});

test('a single attack is reported in sentences, and in a table only on request', () => {
  const report = makeLabReport([makeAttackResult(LEADER_ATTACK, [makeRound()])], { name: 'liar' });
  expect(textReport(report)).toBe(`Tangaroa, 4 nodes, plain links; one round, attacked for 20 s

No data was lost or changed: 4,000 records were checked at node2.
All 5,000 answers that clients accepted were true.
Writes and reads went on: 1,000 a second during the attack, 1,000 before, and no pause was longer than 0.1 s.
node1 was convicted by its own signatures: 3 of 3 honest nodes hold the proof.

1 held
again: npm run attack -- liar --seed 42
`);
  expect(textReport(report, { table: true })).toMatch(/^ {2}liar +leader +1,000 → .* held$/mu);
});

test('a loss of throughput has a minus, and a gain has a plus', () => {
  expect([0.49, 0.001, -0.001, -0.15, undefined].map(formatThroughputChange)).toEqual([
    '-49 %',
    '0 %',
    '0 %',
    '+15 %',
    '–',
  ]);
});

test('the sentences name a replacement, each harm, and what was not judged', () => {
  const outcome = (result: ReturnType<typeof makeAttackResult>): string =>
    textReport(makeLabReport([result]))
      .split('\n\n')[1]
      ?.replaceAll('\n', ' ') ?? '';
  const replaced = [{ node: 'node1', by: 'node5' }];
  const exchanges = { replaced, waiting: [], voters: 4 };
  expect(outcome(makeAttackResult(LEADER_ATTACK, [makeRound({ exchanges })]))).toContain(
    'hold the proof. node5 took over its vote automatically.',
  );
  const { service, answers } = load();
  const stopped = {
    ...load({ during: { perSecond: 3 } }),
    service: { ...service, outage: { ms: 9_000, netMs: 9_000 } },
    answers: { ...answers, wrong: 2 },
  };
  expect(
    outcome(makeAttackResult(OUTSIDER_ATTACK, [{ ...calm, load: stopped, audits: lost.audits }])),
  ).toBe(
    'The attack succeeded. Data was damaged: 2 records lost. Of 5,000 answers that clients accepted, 2 were false. ' +
      'Writes and reads stopped for 9.0 s: 3 a second during the attack, 1,000 before. No node was convicted.',
  );
  expect(
    outcome(makeAttackResult(OUTSIDER_ATTACK, [{ ...calm, unaudited: ['node3: late'] }])),
  ).toMatch(
    /^The lab could not judge every guarantee\. .* Not every honest node returned all its data\./u,
  );
});

test('evidence against several nodes', () => {
  const both = makeRound({
    rogueIds: ['node1', 'node2'],
    honest: honestViews({ culprits: ['node1', 'node2'] }),
  });
  expect(
    formatEvidenceHolders(makeAttackResult(LEADER_ATTACK, [both], { options: { rogues: 2 } })),
  ).toBe('3/3 node1 node2');
  const [first, ...others] = honestViews({ culprits: ['node1'] });
  const more = { node: 'node2', view: view({ culprits: ['node1', 'node9'] }) };
  expect(first?.node).toBe(more.node);
  expect(
    formatEvidenceHolders(
      makeAttackResult(LEADER_ATTACK, [makeRound({ honest: [more, ...others] })]),
    ),
  ).toBe('3/3 node1, 1/3 node9');
});

test('--verbose adds what the attackers did, and what honest nodes report', () => {
  const node3 = {
    node: 'node3',
    view: view({ suspicions: [{ voter: 'node4', wanted: 2, reason: 'stalled' }] }),
  };
  const told = honestViews({ culprits: ['node1'] });
  const round = makeRound({
    honest: [told[0]!, node3, { node: 'node4', view: null }],
    rogue: {
      did: { lie: 1_200, cheat: 1 },
      broke: ['a stranger was sent the log'],
      late: [],
      said: ['node1: lies'],
    },
  });
  const text = textReport(makeLabReport([makeAttackResult(LEADER_ATTACK, [round])]), {
    verbose: true,
  });
  expect(text).toContain(`liar, round 1: npm run attack -- liar --seed 7
  controlled by the attacker: node1
  did: lie × 1,200, cheat × 1
  the attacker observed a violation: a stranger was sent the log
  node2: follower in term 1, applied 100, state aaaabbbbcccc, 1 piece of evidence against node1
  node3: follower in term 1, applied 100, state aaaabbbbcccc
  node4: does not answer
  node3 reports: node4 asks for a new leader in term 2 (stalled)
  audit at node2: 4,000 records, 0 lost, 0 changed, 0 foreign
  log of node2: 99 entries from index 1, 0 requests forged, 0 writes omitted, 0 entries forked
  longest pause 50 ms, longest wait 80 ms (load1); writes took 10 ms on average before the attack and at worst 12 ms during it; the machine stalled for up to 30 % of a second
  throughput changed by 0 %; the attacker's process took 0 % of the others' CPU (0.10 of 2 cores); honest nodes used 0.90 cores before and 0.90 during the attack, 1.00 and 0.90 were idle; peak 100 MiB
  said: node1: lies
`);
});

test('if no guarantee applies, the report says so, and names the attacks that succeeded', () => {
  const raft = { options: { protocol: 'raft' } } as const;
  const two = { options: { rogues: 2 } } as const;
  expect(
    describeMissingGuarantees(makeLabReport([makeAttackResult(LEADER_ATTACK, [lost])])),
  ).toBeNull();
  expect(
    describeMissingGuarantees(
      makeLabReport(
        [
          makeAttackResult(LEADER_ATTACK, [lost], raft),
          makeAttackResult(OUTSIDER_ATTACK, [calm], raft),
        ],
        raft.options,
      ),
    ),
  ).toBe(
    'Plain Raft tolerates crashes, and guarantees nothing when a member lies. The cluster fell to liar. Nothing was seen to break under stranger.',
  );
  expect(
    describeMissingGuarantees(
      makeLabReport([makeAttackResult(LEADER_ATTACK, [lost], two)], two.options),
    ),
  ).toBe(
    'The attacker controls 2 members of 4, which is more than f = 1, so nothing is guaranteed. The cluster fell to liar.',
  );
  expect(
    describeMissingGuarantees(
      makeLabReport([makeAttackResult(FOLLOWER_ATTACK, [makeRound()], two)], two.options),
    ),
  ).toMatch(/Nothing broke this time, which proves nothing\.$/u);
  // An outsider controls no member, however many the options allow.
  expect(
    describeMissingGuarantees(
      makeLabReport([makeAttackResult(OUTSIDER_ATTACK, [calm], two)], two.options),
    ),
  ).toBeNull();
});

test('a fork that stops all nodes is reported once', () => {
  const honest = honestViews().map(({ node }) => ({ node, view: null }));
  const fallen = honest.map(({ node }, at) => `${node}: this node halted (forked): index ${at}`);
  const logAudits = makeRound().logAudits.map((audit) => ({ ...audit, forked: 1 }));
  const round = makeRound({ honest, fallen, logAudits, audits: [], peakBytes: null });
  const raft = { protocol: 'raft' } as const;
  const report = makeLabReport([makeAttackResult(LEADER_ATTACK, [round], { options: raft })], raft);
  expect(textReport(report).match(/.*(?:forked|differs|returned|memory|evidence).*/gu)).toEqual([
    'Data was damaged: a committed entry differs from that of another honest node.',
    'node2, node3 and node4 stopped, although honest: the logs forked.',
  ]);
  expect(textReport(report, { verbose: true })).toContain(
    'node4: this node halted (forked): index 2',
  );
});

test('an attack on an overloaded machine is "not judged", unless something else went wrong', () => {
  const busy = makeRound({
    honest: [...makeRound().honest.slice(0, -1), { node: 'node4', view: null }],
    load: { ...load(), service: { ...load().service, stalledShare: 0.9 } },
  });
  const unjudged = makeAttackResult(FOLLOWER_ATTACK, [busy]);
  const alone = makeLabReport([unjudged]);
  expect(textReport(alone)).toContain('\nnuisance: not judged\n');
  expect(textReport(alone, { table: true })).not.toContain('failed');
  expect(htmlReport([alone])).toContain('>not judged<');
  expect(htmlReport([alone])).not.toContain('>failed<');
  expect(unjudged.verdict).toBe('failed');

  const failures = [{ seed: 43, message: 'no quorum' }];
  const failed = makeAttackResult(FOLLOWER_ATTACK, [busy], { failures });
  const broken = makeAttackResult(LEADER_ATTACK, [busy, lost]);
  expect(textReport(makeLabReport([unjudged, failed, broken]))).toContain(
    '\n1 broken, 1 failed, 1 not judged\n',
  );
});
