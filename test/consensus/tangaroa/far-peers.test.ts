/** F8: which peers get only heartbeats. */
import { expect, test, vi } from 'vitest';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import { FarPeers } from '../../../src/consensus/tangaroa/far-peers.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import type { createTangaroa } from '../../../src/consensus/tangaroa/core.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const MIB = 1_048_576;
const BASE = 100 as LogIndex;
const PEER = idOf(4);

/** Proposes entries of 1 MiB, and returns the peers that do not get the last one. */
function propose(peers: FarPeers, count: number): readonly NodeId[] | undefined {
  return Array.from({ length: count }, () => peers.onProposed(MIB, MIB)).at(-1);
}

test.for([
  { peer: 'can keep what it lacks', proposed: 16, from: 0, isFar: false },
  {
    peer: 'lacks an earlier term, and more than it can keep',
    proposed: 17,
    from: BASE,
    isFar: true,
  },
  { peer: 'is merely slow', proposed: 64, from: BASE + 1, isFar: false },
  { peer: 'lacks more than its queue holds', proposed: 65, from: BASE + 1, isFar: true },
  { peer: 'names an entry that does not exist', proposed: 200, from: 2 ** 53 - 1, isFar: false },
])('F8: a peer that $peer is far: $isFar', ({ proposed, from, isFar }) => {
  const peers = new FarPeers(BASE);
  propose(peers, proposed);
  peers.onFetch(PEER, from as LogIndex);
  expect(propose(peers, 1)).toEqual(isFar ? [PEER] : []);
  expect(peers.sizes.offsets).toBeLessThanOrEqual(17);
  expect(peers.sizes.steps).toBeLessThanOrEqual(64);
});

test.for([
  { entries: 100_000, isFar: false },
  { entries: 140_000, isFar: true },
])(
  'F8: the wire bytes of $entries small entries decide whether a queue has overflowed: $isFar',
  ({ entries, isFar }) => {
    const peers = new FarPeers(BASE);
    for (let count = 0; count < entries; count++) peers.onProposed(8_192, 256);
    peers.onFetch(PEER, (BASE + 1) as LogIndex);
    expect(propose(peers, 1)).toEqual(isFar ? [PEER] : []);
  },
);

test('F8: a peer that falls further behind while it fetches is far, until it lacks only 4 MiB', () => {
  const peers = new FarPeers(BASE);
  const fetch = (above: number): void => peers.onFetch(PEER, (BASE + above + 1) as LogIndex);
  propose(peers, 10);
  fetch(-1);
  expect(propose(peers, 20)).toEqual([]);
  fetch(5);
  fetch(25);
  expect(propose(peers, 1)).toEqual([PEER]);
  fetch(27);
  expect(propose(peers, 1)).toEqual([]);
});

test('F8: a far voter gets heartbeats under steady writes, all others get entries, and its Response ends that', () => {
  const p = new ScriptedPeers(1);
  p.tick();
  p.votes([2, 3], 1);
  const write = (): Entry => {
    p.requested();
    p.step({ type: 'drained' });
    const entry = p
      .sent('append-entries')
      .flatMap(({ entries }) => entries)
      .at(-1)!;
    p.responds([2, 3], entry, entry);
    p.tick();
    return entry;
  };
  const entriesSentTo = (peer: number): readonly number[] =>
    p.history.flatMap(({ to, message }) =>
      to === idOf(peer) && message.kind === 'append-entries' ? [message.entries.length] : [],
    );
  const encode = vi
    .spyOn((p.self.core as ReturnType<typeof createTangaroa>).state.deps, 'encodeContent')
    .mockReturnValue(new Uint8Array(MIB));
  const head = positionOf(Array.from({ length: 17 }, () => write()).at(-1)!);
  encode.mockRestore();
  p.step({ type: 'connected', peer: PEER });
  p.tell(4, p.body(4, { kind: 'fetch-entries', body: { from: 2 as LogIndex, head } }));
  p.forget();
  const last = Array.from({ length: 12 }, () => write()).at(-1)!;
  expect(new Set(entriesSentTo(4))).toEqual(new Set([0]));
  expect(entriesSentTo(3).filter((count) => count > 0)).toHaveLength(12);
  p.responds([4], last);
  write();
  expect(entriesSentTo(4)).toContain(1);
});
