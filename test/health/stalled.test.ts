import { expect, test } from 'vitest';
import { diagnoseStall } from '../../src/health/stalled.ts';
import { viewOf, type ReportOverrides } from './reports.ts';

const REFUSED = { forMs: 41_300, reason: 'connect ECONNREFUSED 127.0.0.1:7103' };
const CONVICTED = [{ id: '7f3a'.padEnd(64, '0'), culprit: 'node4' }];

test('for an entry that lacks signatures, the diagnosis names the signers, and the reason for each missing one', () => {
  const said: ReportOverrides = {
    accepted: 812,
    missing: { node3: REFUSED, node4: { forMs: 7_000 } },
    evidence: CONVICTED,
  };
  const known = viewOf({ node1: said, node2: said, node3: null, node4: null });
  expect(diagnoseStall(known, known)).toEqual({
    code: 'no-quorum',
    text: '3 of 4 signatures are needed at index 812: node1 and node2 signed, node3 has been unreachable for 41 s (connection refused), node4 is convicted (7f3a)',
    detail: {
      index: 812,
      needed: 3,
      voters: [
        { node: 'node1', signed: true, reason: null },
        { node: 'node2', signed: true, reason: null },
        {
          node: 'node3',
          signed: false,
          reason: 'has been unreachable for 41 s (connection refused)',
        },
        { node: 'node4', signed: false, reason: 'is convicted (7f3a)' },
      ],
    },
  });
});

test('a lost quorum is reported even if no entry waits', () => {
  const said: ReportOverrides = { missing: { node3: REFUSED, node4: REFUSED } };
  const known = viewOf({ node1: said, node2: said });
  expect(diagnoseStall(known, known)?.text).toBe(
    '3 of 4 signatures are needed at index 812: node1 and node2 are up, node3 has been unreachable for 41 s (connection refused), node4 has been unreachable for 41 s (connection refused)',
  );
});

test('a cluster that commits entries, or that has no requests, is not stalled', () => {
  const before = viewOf({ node1: { accepted: 812 }, node2: { accepted: 812 }, node3: {} });
  const after = viewOf({ node1: { committed: 812 }, node2: { committed: 812 }, node3: {} });
  expect(diagnoseStall(after, before)).toBeNull();
  expect(diagnoseStall(after, after)).toBeNull();
});

test('if a quorum holds the entry, the second signature is the missing one', () => {
  const holds: ReportOverrides = { accepted: 812 };
  const known = viewOf({
    node1: { ...holds, prepared: 812 },
    node2: holds,
    node3: holds,
    node4: { missing: { node1: { forMs: 3_000 } } },
  });
  expect(diagnoseStall(known, known)?.text).toBe(
    '3 of 4 signatures are needed at index 812: node1 signed, node2 has not signed yet: its log ends at index 812, node3 has not signed yet: its log ends at index 812, node4 has no link to the leader, node1',
  );
});

test('a voter that is still in the last epoch has signed nothing in this one', () => {
  const present: ReportOverrides = { epoch: 2, accepted: 812 };
  const view = viewOf({
    node1: present,
    node2: present,
    node3: { epoch: 1, accepted: 813, prepared: 813 },
    node4: { epoch: 2 },
  });
  expect(diagnoseStall(view, view)?.text).toBe(
    '3 of 4 signatures are needed at index 812: node1 and node2 signed, node3 is still in epoch 1, node4 has not signed yet: its log ends at index 811',
  );
});

test('a term without a leader', () => {
  const said: ReportOverrides = { leader: null, term: 7, missing: { node1: REFUSED } };
  const known = viewOf({ node2: said, node3: said, node4: { ...said, term: 6 } });
  expect(diagnoseStall(known, known)).toMatchObject({
    code: 'no-leader',
    text: 'term 7 has no leader yet: 3 of 4 signatures are needed at index 812: node2, node3 and node4 are up, node1 has been unreachable for 41 s (connection refused)',
  });
});

test('no node answers', () => {
  const unanswered = { node1: 'connection refused', node2: 'silent for 3 s' };
  const known = viewOf({}, unanswered);
  expect(diagnoseStall(known, known)?.text).toBe(
    'no node answers: node1 does not answer (connection refused), node2 does not answer (silent for 3 s), node3 does not answer, node4 does not answer',
  );
});

test('a single node can neither convict another one nor invent an index', () => {
  const liar: ReportOverrides = {
    committed: 10 ** 12,
    term: 10 ** 9,
    evidence: [{ id: 'f'.repeat(64), culprit: 'node1' }],
    missing: { node1: REFUSED, node2: REFUSED, node3: REFUSED },
  };
  const known = viewOf({ node1: {}, node2: {}, node3: {}, node4: liar });
  expect(diagnoseStall(known, known)).toBeNull();
});

test('plain Raft counts a majority, as reported by its leader', () => {
  const progress = [{ node: 'node1', accepted: 812, prepared: 812 }];
  const missing = { node3: REFUSED, node4: REFUSED };
  const known = viewOf(
    { node1: { accepted: 812, progress, missing }, node2: { missing, role: 'repairing' } },
    {},
    'raft',
  );
  expect(diagnoseStall(known, known)?.text).toMatch(
    /^3 of 4 signatures are needed at index 812: node1 signed, node2 is repairing its log, /u,
  );
});

test('C3: no answer is accepted unless f+1 nodes have the same state', () => {
  const having = (stateDigest: string): ReportOverrides => ({ rest: { stateDigest } });
  const known = viewOf({ node1: having('a'), node2: having('b'), node3: having('c') });
  expect(diagnoseStall(known, known)).toEqual({
    code: 'diverged',
    text: 'node1, node2 and node3 executed the same log up to index 811, and their states differ: their state machines have different versions, or use the clock, random numbers, or something else that differs between nodes (`tangaroa explain diverged` says what to do)',
    detail: { nodes: ['node1', 'node2', 'node3'] },
  });
  const odd = viewOf({ node1: having('a'), node2: having('b'), node3: having('a') });
  expect(diagnoseStall(odd, odd)).toBeNull();
});
