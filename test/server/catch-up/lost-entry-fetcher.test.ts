/**
 * D6: tests that a node gets lost entries back from its peers, though some do not answer, lie, or lack entries
 * themselves.
 */
import { expect, test } from 'vitest';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody, FetchEntriesBody } from '../../../src/consensus/model/message.ts';
import type { EpochHistory } from '../../../src/crypto/epochs.ts';
import {
  LostEntryFetcher,
  type LostEntryFetcherDeps,
} from '../../../src/server/catch-up/lost-entry-fetcher.ts';
import { entryKey } from '../../../src/storage/log-records.ts';
import { decodePeerMessage, encodePeerMessage } from '../../../src/wire/peer.ts';
import { itemAt } from '../../../scripts/lib/fixtures/crypto.ts';
import { epochsOf, proveNextEpoch } from '../../../scripts/lib/fixtures/epochs.ts';
import { SteppedClock } from '../../../scripts/lib/fixtures/handshakes.ts';
import {
  chain,
  cluster,
  entryRecords,
  memory,
  LOG_OPTIONS,
  openWhole,
  forkOn,
} from '../../storage/fixtures.ts';
import { answerQueue, ObservedLinks, SLOW_LINKS } from '../../support/slow-links.ts';

const entries = chain(30);
const LOST = { from: 5 as LogIndex, to: positionOf(itemAt(entries, 19)) };
const wanted = entries.slice(4, 20);
const [self, ...others] = cluster.nodes as [NodeId, ...NodeId[]];

/** The answer of a peer, or null for none. */
type Peer = (question: FetchEntriesBody) => Partial<FetchedEntriesBody> | null;

const honest =
  (entriesMax: number, headersMax = 1_000): Peer =>
  ({ from }) => ({
    entries: entries.slice(from - 1, from - 1 + entriesMax),
    headers: entries
      .slice(from - 1 + entriesMax, from - 1 + entriesMax + headersMax)
      .map(({ header }) => header),
  });

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** The queries to peers, the entries found, and the time. `delayMs` is the time of each answer; Infinity loses it. */
async function find(
  peers: readonly Peer[],
  delayMs: (peer: NodeId, nowMs: number) => number = () => 0,
  {
    isReceiving = (_peer: string, _nowMs: number): boolean => false,
    suspended = { atMs: 0, forMs: 0 },
  } = {},
): Promise<{
  readonly ms: number;
  readonly asked: readonly NodeId[];
  readonly stored: readonly Entry[];
}> {
  const stored: Entry[] = [];
  const asked: NodeId[] = [];
  const underWay = new Set<{ atMs: number; peer: NodeId; frame: Uint8Array }>();
  let ms = 0;
  const missing = new LostEntryFetcher({
    clock: Object.assign(new SteppedClock(), { now: () => ({ monotonicMs: ms, wallMs: ms }) }),
    context: cluster.context,
    signer: cluster.signer(self),
    log: () => undefined,
    links: {
      peers: () =>
        new Map(
          others
            .slice(0, peers.length)
            .map((peer) => [
              peer,
              { connected: true, lastHeardMs: null, isReceiving: isReceiving(peer, ms) },
            ]),
        ),
      sendToPeer: (peer, frame) => {
        asked.push(peer);
        const message = decodePeerMessage(frame, cluster.context);
        if (!message.ok || message.value.kind !== 'fetch-entries') throw new Error('not a fetch');
        const answer = itemAt(peers, others.indexOf(peer))(message.value.body);
        const body = { entries: [], headers: [], leader: null, commit: null, ...answer };
        const signed = cluster.signer(peer).signBody({ kind: 'entries', body });
        if (answer !== null)
          underWay.add({ atMs: ms + delayMs(peer, ms), peer, frame: encodePeerMessage(signed) });
        return true;
      },
    },
    knownEpochs: { configuration: cluster.configuration } as EpochHistory,
    store: {
      write: (records) => {
        for (const record of records) if (record.type === 'entry') stored.push(record.entry);
        return Promise.resolve();
      },
    } as LostEntryFetcherDeps['store'],
  });
  let isFound = false;
  void missing.find(LOST).then(() => (isFound = true));
  for (; ms < 3_000_000 && !isFound; ms += 100) {
    missing.step();
    if (ms === suspended.atMs) ms += suspended.forMs;
    for (const answer of underWay) {
      if (answer.atMs > ms) continue;
      underWay.delete(answer);
      missing.peerFrame(answer.peer, answer.frame);
      await turn();
    }
  }
  expect(isFound).toBe(true);
  return { ms, asked, stored: stored.sort((a, b) => a.header.index - b.header.index) };
}

test.each([
  ['all at once', honest(100)],
  ['a few at a time, and the headers above them', honest(3)],
  ['a few at a time, because many entries have certificates', honest(2, 3)],
])('a peer that serves %s', async (_, peer) => {
  expect((await find([peer])).stored).toEqual(wanted);
});

test('a lying peer costs only one query', async () => {
  const forged = forkOn(itemAt(entries, 3), 70n);
  const { stored, asked } = await find([
    () => ({ entries: [forged, forkOn(forged, 71n)] }),
    // Entries from another position in the same log.
    () => ({ entries: entries.slice(0, 3) }),
    honest(100),
  ]);
  expect(stored).toEqual(wanted);
  expect(asked).toHaveLength(3);
});

test('a silent peer costs only its timeout', async () => {
  expect((await find([() => null, honest(100)])).stored).toEqual(wanted);
});

test('F6: a peer that sends single entries just in time delays a repair hardly more than a silent one', async () => {
  const delayMs = (peer: NodeId): number => (peer === others[0] ? 900 : 0);
  const silent = await find([() => null, honest(100)], delayMs);
  const { ms, stored } = await find([honest(1), honest(100)], delayMs);
  expect(stored).toEqual(wanted);
  expect(ms).toBeLessThan(3 * silent.ms);
});

test('F6: a peer cannot split the gap by entries from its middle', async () => {
  const splits: Peer = ({ from, head }) => honest(1)({ from: (from + 1) as LogIndex, head });
  expect((await find([splits, honest(100)])).asked).toEqual(others.slice(0, 2));
});

test('F1: after an outage, a repair soon asks for many entries at once', async () => {
  const outageMs = 100_000;
  const { ms } = await find([honest(100), honest(100)], (_, nowMs) =>
    nowMs < outageMs ? Infinity : 500,
  );
  expect(ms - outageMs).toBeLessThan(4_000);
});

test.for(SLOW_LINKS)('F1: the largest entries are repaired over slow links: %o', async (links) => {
  const { ms } = await find([honest(1), honest(1), honest(1)], answerQueue(links));
  expect(ms).toBeLessThan(4 * wanted.length * links.answerMs);
});

test('F1: no copy of a request queues behind an answer that is arriving', async () => {
  const { delayMs, isReceiving } = new ObservedLinks(10_000);
  expect((await find([honest(8)], delayMs, { isReceiving })).ms).toBeLessThan(21_000);
});

test('F1: a suspended process does not take its links for slow', async () => {
  const suspended = { atMs: 0, forMs: 100_000 };
  // The process still reads one answer, and its next request is lost.
  const delaysMs = [100, Infinity];
  const { ms } = await find([honest(8)], () => delaysMs.shift() ?? 0, { suspended });
  expect(ms - suspended.forMs).toBeLessThan(3_000);
});

/** The answer of a node whose log lacks an entry, or null for none. The removal follows the node's start. */
async function answerOf(
  from: number,
  to: number,
  { isRemoved = false } = {},
): Promise<FetchedEntriesBody | null> {
  const log = memory();
  const { store } = await openWhole(log, LOG_OPTIONS);
  await store.write(entryRecords(entries.slice(1)));
  await log.del(entryKey(positionOf(itemAt(entries, 5))));
  const sent: Uint8Array[] = [];
  const knownEpochs = epochsOf(cluster.configuration);
  const missing = new LostEntryFetcher({
    store,
    clock: new SteppedClock(),
    context: cluster.context,
    log: () => undefined,
    signer: cluster.signer(self),
    links: { peers: () => new Map(), sendToPeer: (_, frame) => sent.push(frame) > 0 },
    knownEpochs,
  });
  const asker = itemAt(others, 0);
  const members = cluster.configuration.members.filter(({ id }) => !isRemoved || id !== asker);
  const next = { members, voters: members.map(({ id }) => id) };
  const secretOf = (id: NodeId): Uint8Array => cluster.secretKeys.get(id)!;
  knownEpochs.add(proveNextEpoch(knownEpochs, next, { ...cluster, secretOf }));
  const body = { from: from as LogIndex, head: positionOf(itemAt(entries, to - 1)) };
  const question = cluster.signer(asker).signBody({ kind: 'fetch-entries', body });
  missing.peerFrame(asker, encodePeerMessage(question));
  for (let turns = 0; turns < 100 && sent.length === 0; turns++) await turn();
  const decoded = sent[0] && decodePeerMessage(sent[0], cluster.context);
  return decoded?.ok === true && decoded.value.kind === 'entries' ? decoded.value.body : null;
}

test('a node sends entries up to the requested hash, without a certificate', async () => {
  expect(await answerOf(3, 5)).toMatchObject({ entries: entries.slice(2, 5), commit: null });
  expect((await answerOf(7, 8))?.entries).toEqual(entries.slice(6, 8));
});

test('a node sends nothing if it lacks an entry itself, and nothing to a removed node (L1)', async () => {
  expect(await answerOf(5, 6)).toBeNull();
  expect(await answerOf(3, 5, { isRemoved: true })).toBeNull();
});
