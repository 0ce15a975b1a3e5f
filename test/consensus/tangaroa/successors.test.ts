/**
 * Tests with one core and scripted peers which ends of an epoch a voter accepts (G2, G7, G9), and how it follows (G5).
 */
import { expect, test } from 'vitest';
import type { EpochChangeReason } from '../../../src/consensus/model/change.ts';
import type { EpochProof } from '../../../src/consensus/model/certificate.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { Epoch, Hash } from '../../../src/consensus/model/ids.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const SIGNED: EpochChangeReason = {
  type: 'signed',
  digest: 'd'.repeat(64) as Hash,
  signatures: [],
};

/** The entry that ends the epoch. No code here checks signatures. */
function end(
  p: ScriptedPeers,
  parent: Entry,
  reason: EpochChangeReason = SIGNED,
  timestamp?: number,
  first = reason.type === 'signed' ? 2 : 1,
): Entry {
  const configuration = { ...p.configuration, epoch: 1 as Epoch, first: idOf(first) };
  return p.entry(parent, 1, { kind: 'configuration', configuration, reason }, timestamp);
}

test.each(['another end', 'a batch'])(
  'G2, execution 1: above the last entry of an epoch, a leader that proposes %s is rogue',
  (what) => {
    const p = new ScriptedPeers(2);
    const opening = p.termEntry(1);
    const last = end(p, opening);
    p.appends([opening, last]);
    p.appends([what === 'a batch' ? p.batch(last) : end(p, last)]);
    expect(p.status.accepted.index).toBe(3);
    expect(p.requestedTerms).toEqual(['2 rogue']);
  },
);

test('G2, G5, execution 10: `term` entries above the last entry of an epoch may commit it; a node without them follows by their headers', () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  const last = end(p, opening);
  p.appends([opening, last]);
  const above: Entry[] = [];
  for (const term of [3, 5]) {
    const parent = above.at(-1) ?? last;
    p.asks(term, p.baseOn(parent));
    above.push(p.termEntry(term, parent, p.baseOn(parent)));
    p.appends(above.slice(-1));
  }
  const [between, certified] = above as [Entry, Entry];
  expect(p.status.accepted.index).toBe(5);
  p.heartbeats(certified, { commit: p.certificate('commit', [certified]) });
  expect(p.self.configuration.epoch).toBe(1);
  expect(p.self.applied.at(-1)).toBe(last);
  const [proof] = p.self.disk.proofs as [EpochProof];
  expect(proof.headers).toEqual([between.header]);

  // A node that also lacks the last entry gets the entries up to it, or further. The proof that it stores must be valid
  // for other nodes.
  for (const [held, served] of [
    [[opening, last], []],
    [[], [opening, last]],
    [[], [opening, last, between, certified]],
  ]) {
    const lacks = new ScriptedPeers(4);
    if (held!.length > 0) lacks.appends(held!);
    lacks.tell(2, lacks.body(2, { kind: 'succession', body: proof }));
    // The `term` entries move the node into later terms, in which it fetches again.
    for (let i = 0; i < 2 && served!.length > 0; i++) lacks.serves({ entries: served! });
    expect(lacks.self.disk.proofs).toEqual([proof]);
  }
});

const UNSIGNED = [
  { type: 'ready', ready: [] },
  { type: 'dead', silent: [], ready: { signer: idOf(5) } },
  { type: 'convicted', evidence: null, ready: { signer: idOf(5) } },
] as unknown as readonly EpochChangeReason[];

test.each(UNSIGNED)(
  'E1: a leader that names another first leader is rogue, but a committed entry stays valid: $type',
  (reason) => {
    const p = new ScriptedPeers(2);
    const opening = p.termEntry(1);
    const last = end(p, opening, reason, p.now.wallMs, 3);
    p.appends([opening]);
    p.appends([last]);
    expect([p.status.accepted.index, p.requestedTerms]).toEqual([2, ['2 rogue']]);
    p.shows(3, p.certificate('commit', [last]));
    expect(p.self.configuration).toMatchObject({ epoch: 1, first: idOf(3) });
  },
);

test.each(UNSIGNED)(
  'G7, G9, G10, execution 16: statements from another day do not justify a change now: $type',
  (reason) => {
    for (const late of [1, 0]) {
      const p = new ScriptedPeers(2);
      const opening = p.termEntry(1);
      const timestamp = p.now.wallMs - p.configuration.parameters.clockDriftMs - late;
      p.appends([opening, end(p, opening, reason, timestamp)]);
      expect(p.responses.at(-1)?.accepted.index ?? 0).toBe(late === 1 ? 0 : 3);
    }
  },
);

test('G9: while the log is ahead, a voter that receives messages from a node does not accept that it is dead', () => {
  const ready = { signer: idOf(5) };
  const silent = [{ statement: { node: idOf(4) } }];
  for (const type of ['dead', 'convicted']) {
    const p = new ScriptedPeers(2);
    const opening = p.termEntry(1);
    const timestamp = p.now.wallMs + 86_400_000;
    p.now = { ...p.now, wallMs: timestamp };
    const batch = p.entry(opening, 1, p.batch(opening).content as never, timestamp);
    p.appends([opening, batch]);
    p.now = { ...p.now, wallMs: timestamp - 86_400_000 };
    p.appends([end(p, batch, { type, silent, ready } as unknown as EpochChangeReason, timestamp)]);
    expect(p.status.accepted.index).toBe(type === 'dead' ? 3 : 4);
  }
});
