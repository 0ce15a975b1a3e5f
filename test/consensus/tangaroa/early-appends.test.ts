/** F7: AppendEntries that arrive before their parents. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { memoryBytesOf, positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import { makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import type { createTangaroa } from '../../../src/consensus/tangaroa/core.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const keptOf = (p: ScriptedPeers) =>
  (p.self.core as ReturnType<typeof createTangaroa>).state.leader.early;

function stream(p: ScriptedPeers, entries: readonly Entry[]): void {
  for (const entry of entries) p.appends([entry]);
}

test.for([
  { gap: 'a batch', order: [0, 2, 3, 4, 1] },
  { gap: 'the proof of the leader', order: [1, 2, 3, 4, 0] },
  { gap: 'each of reordered and repeated entries', order: [0, 4, 2, 4, 3, 2, 1] },
])('F7: a voter accepts early entries once it has $gap', ({ order }) => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 5);
  for (const at of order) p.appends([entries[at]!]);
  expect(p.status.accepted).toEqual(positionOf(entries[4]!));
  expect(keptOf(p).sizes.bytes).toBe(0);
});

test.for([false, true])(
  'F7, N2: early entries pass the entry limit only with certificates: %s',
  (hasCertificates) => {
    const p = new ScriptedPeers(2);
    const entries = p.chain(1, 3 * limits.acceptAheadMax);
    for (let at = 1; at < entries.length; at++) {
      const commit = p.certificate('commit', [entries[at - 1]!]);
      p.appends([entries[at]!], hasCertificates && at % 8 === 0 ? { commit } : {});
    }
    p.appends([entries[0]!]);
    expect(p.status.accepted.index).toBe(
      1 + (hasCertificates ? entries.length : limits.acceptAheadMax),
    );
  },
);

test('F7, D5: a voter keeps the highest entries that fit into its memory, however short their payloads are', () => {
  const p = new ScriptedPeers(2);
  const request = makeRequest();
  const requests = Array.from({ length: limits.requestsPerBatchTarget }, () => request);
  const entries = [...p.chain(1, 2)];
  while (entries.length < 100)
    entries.push(
      p.entry(entries.at(-1)!, 1, { kind: 'batch', requests }, undefined, new Uint8Array(1)),
    );
  stream(p, entries.slice(2));
  stream(p, entries.slice(2, 10));
  const kept = entries.slice(entries.indexOf(keptOf(p).lowest!.entries[0]!));
  const bytes = kept.reduce((sum, entry) => sum + memoryBytesOf(entry), 0);
  expect(bytes).toBeGreaterThan(0.9 * limits.earlyAppendsBytesMax);
  expect(bytes).toBeLessThanOrEqual(limits.earlyAppendsBytesMax);
});

test('F7: repeats, heartbeats and relayed messages take no memory, and a new term frees it', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 5);
  p.appends([entries[2]!]);
  const { bytes } = keptOf(p).sizes;
  p.appends([entries[2]!]);
  p.heartbeats(entries[3]!);
  p.tell(4, p.append(1, 1, [entries[4]!]));
  expect(bytes).toBeGreaterThan(0);
  expect(keptOf(p).sizes.bytes).toBe(bytes);
  p.enters(2);
  expect(keptOf(p).sizes.bytes).toBe(0);
});
