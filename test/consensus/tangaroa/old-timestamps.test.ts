/** N2, X1: tests that a leader cannot backdate a write, whose value would then expire early. */
import { expect, test } from 'vitest';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import { makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const HOUR_MS = 3_600_000;

/** Whether a voter in `term` accepts a write that is `ageMs` old, after an hour without writes. */
function isAccepted(ageMs: number, term = 1): boolean {
  const p = new ScriptedPeers(4);
  // The earlier terms fail one after another.
  for (let each = 1; each < term; each++)
    p.appends([p.entry(p.genesis, each, { kind: 'term', bundle: p.bundle(each) }, p.now.wallMs)]);
  const first = p.entry(p.genesis, term, { kind: 'term', bundle: p.bundle(term) }, p.now.wallMs);
  p.appends([first]);
  p.now = { ...p.now, wallMs: p.now.wallMs + HOUR_MS };
  const batch = { kind: 'batch', requests: [makeRequest()] } as const;
  const put = p.entry(first, term, batch, p.now.wallMs - ageMs);
  p.appends([put]);
  expect(p.requestedTerms).toEqual([]);
  return p.responses.at(-1)?.accepted.hash === positionOf(put).hash;
}

test('N2, X1: a write may be as old as the drift and a request timeout, and no older', () => {
  expect([0, 11_200, 11_201, HOUR_MS].map((ageMs) => isAccepted(ageMs))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('N2: after more than f failed terms any age is accepted, so that wrong clocks do not stop the log', () => {
  expect([2, 3].map((term) => isAccepted(HOUR_MS, term))).toEqual([false, true]);
});
