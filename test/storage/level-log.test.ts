import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import { makeEntry } from '../../scripts/lib/protocol/make-entry.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import type { LogBatch, LogDatabase } from '../../src/storage/log-database.ts';
import { encodePeerMessage } from '../../src/wire/peer.ts';
import { chainOf, makeTestCluster, responseOf } from '../../scripts/lib/fixtures/crypto.ts';
import {
  acceptedRecord,
  chain,
  classicLevel,
  cluster,
  commitRecord,
  entryRecords,
  memory,
  useTempDirectory,
  LOG_OPTIONS,
  open,
  preparedRecord,
  forkOn,
  termRecord,
  openWhole,
  type Database,
} from './fixtures.ts';

const at = (entries: readonly Entry[], index: number): Entry => entries[index - 1]!;

let directory: string;
useTempDirectory((fresh) => (directory = fresh));

const stores: readonly [string, () => Database][] = [
  ['memory-level', memory],
  ['classic-level', () => classicLevel(join(directory, 'log'))],
];

describe.each(stores)('D1: the log over %s', (_, make) => {
  let database: Database;
  beforeEach(() => (database = make()));
  afterEach(() => database.close());

  test('an empty database becomes a log with the genesis', async () => {
    for (let round = 0; round < 2; round++) {
      const { recovered } = await open(database);
      expect(recovered).toEqual({
        genesis: cluster.genesis,
        term: null,
        accepted: null,
        prepared: null,
        commit: null,
        committed: positionOf(cluster.genesis),
        applied: 0,
        recent: [{ header: cluster.genesis.header, hash: cluster.genesis.hash }],
        tail: [],
        evidence: [],
        vote: null,
      });
    }
  });

  function evidenceAt(number: number) {
    const [culprit, index] = [cluster.nodes[0]!, number as LogIndex];
    const [first, second] = chain(2).map(({ hash }) => ({
      signed: responseOf(cluster, culprit, 1, { index, hash }),
      headers: [],
    }));
    return { culprit, epoch: cluster.epoch, index, first: first!, second: second! };
  }

  test('V4: invalid evidence that an earlier release stored is dropped', async () => {
    const { store } = await open(database);
    await store.write([0, 2].map((index) => ({ type: 'evidence', body: evidenceAt(index) })));
    expect((await open(database)).recovered.evidence).toEqual([evidenceAt(2)]);
  });

  test('a log recovers everything that was written', async () => {
    const entries = chain(8);
    const evidence = evidenceAt(2);
    const { store } = await open(database);
    await store.write([...entryRecords(entries.slice(1)), termRecord(1)]);
    await store.write([
      commitRecord(entries.slice(3, 5)),
      commitRecord(entries.slice(5, 7)),
      preparedRecord(entries.slice(7, 9)),
      acceptedRecord(at(entries, 10)),
      { type: 'evidence', body: evidence },
    ]);
    const { recovered } = await open(database, positionOf(at(entries, 2)));
    expect(recovered.term).toEqual(termRecord(1).record);
    expect(recovered.accepted).toEqual(acceptedRecord(at(entries, 10)).record);
    expect(recovered.prepared?.hash).toBe(at(entries, 8).hash);
    expect(recovered.commit?.hash).toBe(at(entries, 6).hash);
    expect(recovered.committed).toEqual(positionOf(at(entries, 6)));
    expect(recovered.applied).toBe(2);
    expect(recovered.recent.map(({ hash }) => hash)).toEqual(
      entries.slice(0, 6).map(({ hash }) => hash),
    );
    expect(recovered.tail).toEqual(entries.slice(6));
    expect(recovered.evidence).toEqual([evidence]);
  });

  test('the state machine may be ahead of the newest stored certificate', async () => {
    const entries = chain(8);
    const { store } = await open(database);
    await store.write([...entryRecords(entries.slice(1)), commitRecord(entries.slice(3, 5))]);
    const { recovered } = await open(database, positionOf(at(entries, 9)));
    expect(recovered.committed).toEqual(positionOf(at(entries, 9)));
    expect(recovered.tail).toEqual([at(entries, 10)]);
  });

  test('a write happens completely or not at all, including deletions', async () => {
    const entries = chain(2);
    const { store } = await open(database);
    await store.write(entryRecords(entries.slice(1)));
    await store.write([{ type: 'drop', position: positionOf(at(entries, 4)) }]);
    expect((await open(database)).recovered.tail).toEqual(entries.slice(1, 3));
  });

  test('reading: bounds of count and bytes, headers, the next certificate', async () => {
    const entries = chain(20);
    const { store } = await open(database);
    await store.write([...entryRecords(entries.slice(1)), commitRecord(entries.slice(11, 13))]);
    const tip = positionOf(at(entries, 20));
    const read = (from: number, count: number, bytes = 1e9) =>
      store.readCommitted(from as LogIndex, tip, count, bytes);
    expect(await read(1, 1_000)).toEqual(entries.slice(0, 20));
    expect(await read(5, 3)).toEqual(entries.slice(4, 7));
    expect(await read(5, 1_000, 1)).toEqual([at(entries, 5)]);
    expect(await read(21, 1_000)).toEqual([]);
    const headers = await store.readHeaders(3 as LogIndex, tip);
    expect(headers).toEqual(entries.slice(2, 20).map(({ header, hash }) => ({ header, hash })));
    expect((await store.readCertificate(4 as LogIndex))?.hash).toBe(at(entries, 12).hash);
    expect((await store.readCertificate(12 as LogIndex))?.hash).toBe(at(entries, 12).hash);
    expect(await store.readCertificate(13 as LogIndex)).toBeNull();
  });

  test('for entries with the same index, the requested chain decides', async () => {
    const entries = chain(4);
    const other = forkOn(at(entries, 3), 90n);
    const otherChild = forkOn(other, 91n);
    const { store } = await open(database);
    await store.write(entryRecords([...entries.slice(1), other, otherChild]));
    for (const tip of [at(entries, 5), otherChild, other, at(entries, 4)]) {
      const read = await store.readCommitted(2 as LogIndex, positionOf(tip), 100, 1e9);
      expect(read.at(-1)).toEqual(tip);
      expect(read.map(({ header }) => header.parent).slice(1)).toEqual(
        read.slice(0, -1).map(({ hash }) => hash),
      );
    }
    // A limit in bytes ends the answer, even if other entries had to be read ahead.
    expect(await store.readCommitted(4 as LogIndex, positionOf(otherChild), 1, 1)).toEqual([other]);
  });

  test('other entries at or below the commit index are deleted, but chains above it stay', async () => {
    const entries = chain(6);
    const low = forkOn(at(entries, 3), 90n);
    const lowChild = forkOn(low, 91n);
    const disconnected = forkOn(lowChild, 93n);
    const high = forkOn(at(entries, 6), 92n);
    const { store } = await open(database);
    await store.write([
      ...entryRecords([...entries.slice(1), low, lowChild, disconnected, high]),
      commitRecord(entries.slice(4, 6)),
    ]);
    const keys = async (): Promise<number> => (await database.keys().all()).length;
    const before = await keys();
    const { recovered } = await open(database);
    expect(recovered.committed).toEqual(positionOf(at(entries, 5)));
    expect(new Set(recovered.tail)).toEqual(new Set([...entries.slice(5), high]));
    expect(await keys()).toBe(before - 2);
  });

  test('only recent headers of committed entries are loaded into memory', async () => {
    const entries = [...chain(0)];
    for (let i = 0; i < limits.recentHeaders + 10; i++)
      entries.push(forkOn(entries.at(-1)!, BigInt(i + 1)));
    const { store } = await open(database);
    await store.write(entryRecords(entries.slice(1)));
    const { recovered } = await open(database, positionOf(entries.at(-1)!));
    expect(recovered.recent).toHaveLength(limits.recentHeaders);
    expect(recovered.recent.at(-1)?.hash).toBe(entries.at(-1)!.hash);
    expect(recovered.tail).toEqual([]);
  });

  test('E5: a log with a halt record cannot be opened again, and keeps the proof', async () => {
    const { store } = await open(database);
    const proof = cluster.signer(cluster.nodes[0]!).signBody({
      kind: 'proof',
      body: { term: { type: 'genesis' }, commit: null },
    });
    const halt: StoreRecord = { type: 'halt', code: 'forked', text: 'Forked.', proof: [proof] };
    await store.write([halt]);
    const opening = open(database);
    await expect(opening).rejects.toThrow(/halted \(forked\): Forked\./u);
    await expect(opening).rejects.toMatchObject({
      code: 'halted',
      proof: [encodePeerMessage(proof)],
    });
  });
});

test('N3: every write is one synced batch', async () => {
  const database = memory();
  await open(database);
  const written: unknown[] = [];
  const batch = database.batch.bind(database) as () => LogBatch;
  const spied: LogDatabase = {
    iterator: (range) => database.iterator(range),
    clear: (range) => database.clear(range),
    batch: () => {
      const real = batch();
      return {
        put: (key, value) => real.put(key, value),
        del: (key) => real.del(key),
        write: (options) => {
          written.push(options);
          return real.write(options);
        },
      };
    },
  };
  const { store } = await openWhole(spied, LOG_OPTIONS);
  await store.write([...entryRecords(chain(2).slice(1)), termRecord(1)]);
  expect(written).toEqual([{ sync: true }]);
});

describe('D1: logs that cannot be opened', () => {
  const { genesis, context, configuration } = cluster;
  const [own, other] = configuration.members;
  const { header, payload, content } = genesis;
  const later = makeEntry({ ...header, timestamp: 5 }, payload, content, context.digest);
  const clusterId = 'ab'.repeat(32) as typeof cluster.clusterId;

  test.each<[string, Partial<typeof LOG_OPTIONS>, string]>([
    ['a log of another cluster', { context: { ...context, clusterId } }, 'genesis-mismatch'],
    ['another genesis under the same cluster id', { genesis: later }, 'genesis-mismatch'],
    ['V3: a log of another node', { owner: other! }, 'key-not-of-log'],
    [
      'V3: a log of another key of this node',
      { owner: { ...own!, publicKey: other!.publicKey } },
      'key-not-of-log',
    ],
  ])('%s', async (_, options, code) => {
    const database = memory();
    await open(database);
    await expect(openWhole(database, { ...LOG_OPTIONS, ...options })).rejects.toMatchObject({
      code,
    });
    await open(database);
  });

  test('a state with a missing log, or with another one', async () => {
    const entries = chain(3);
    await expect(open(memory(), positionOf(at(entries, 4)))).rejects.toMatchObject({
      record: 'entry 4',
    });
    const database = memory();
    const { store } = await open(database);
    await store.write([...entryRecords(entries.slice(1)), commitRecord(entries.slice(4))]);
    const wrong = { index: 3, hash: chainOf(makeTestCluster(5), 2)[1]!.hash };
    await expect(open(database, wrong)).rejects.toMatchObject({
      record: 'the state after entry 3',
    });
    await expect(open(database, { index: 9, hash: wrong.hash })).rejects.toMatchObject({
      record: 'entry 9',
    });
  });
});
