/** B1: tests snapshots that an administrator orders in the log. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import { ZERO_HASH, type Hash, type LogIndex } from '../../../src/consensus/model/ids.ts';
import { SNAPSHOT_COMMAND } from '../../../src/machine/built-in-query.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import { EntryApplier } from '../../../src/replica/applier.ts';
import { createClientRoleLookup } from '../../../src/replica/machine-entry.ts';
import { snapshotInfoCodec } from '../../../src/wire/snapshot-query.ts';
import {
  batchOf,
  entryOn,
  makeTestCluster,
  requestOf,
} from '../../../scripts/lib/fixtures/crypto.ts';
import { entryAt, memoryDatabase, open, request } from '../../../scripts/lib/fixtures/machine.ts';
import { FakeStore } from '../harness.ts';
import { SnapshotTestNetwork } from './nodes-with-states.ts';

const cluster = makeTestCluster(4, { administrators: 1 });
const ADMIN = cluster.clients.length - 1;
const order = requestOf(cluster, { from: ADMIN }, [SNAPSHOT_COMMAND]);

/** The entries after which a node makes an ordered snapshot, if the entries have these requests. */
async function orderedIn(...batches: readonly (readonly (typeof order)[])[]): Promise<number[]> {
  const entries: Entry[] = [cluster.genesis];
  for (const batch of batches) entries.push(entryOn(entries.at(-1) as Entry, batchOf(...batch)));
  const machine = await open(memoryDatabase());
  const ordered: number[] = [];
  await new Promise<void>((onIdle, reject) => {
    const applier = new EntryApplier({
      machine,
      store: new FakeStore(),
      configuration: cluster.configuration,
      roleOf: createClientRoleLookup(cluster.configuration),
      onApplied: () => undefined,
      onWritten: () => undefined,
      onExecuted: () => undefined,
      onState: ({ header }, isOrdered) => void (isOrdered && ordered.push(header.index)),
      onIdle,
      onFailure: reject,
    });
    applier.push(entries);
  });
  return ordered;
}

test('B1: a node makes the snapshot after the entry with the order, whatever else the entry contains', async () => {
  const put = requestOf(cluster, { first: 1n }, [utf8('put')]);
  const both = requestOf(cluster, { from: ADMIN }, [utf8('put'), SNAPSHOT_COMMAND]);
  expect(await orderedIn([put], [order], [put])).toEqual([3]);
  expect(await orderedIn([put, both], [])).toEqual([2]);
});

test('B1: if a leader orders the same request again, there is only one snapshot', async () => {
  expect(await orderedIn([order], [order], [order, order])).toEqual([2]);
});

test('B1: only an administrator may order it', async () => {
  expect(await orderedIn([requestOf(cluster, {}, [SNAPSHOT_COMMAND])])).toEqual([]);
});

test('B1: the state machine does not see the order, and the answer is always the same', async () => {
  const seen: Uint8Array[] = [];
  const machine: RawMachine = {
    raw: true,
    name: 'raw',
    apply: (command) => {
      seen.push(command);
      return Uint8Array.of(9);
    },
    query: () => Uint8Array.of(9),
  };
  const raw = [SNAPSHOT_COMMAND, Uint8Array.of(1)];
  const results = await Promise.all(
    [await open(memoryDatabase(), machine), await open(memoryDatabase())].map(async (each) => {
      const [outcome] = await each.apply(entryAt(1, [request({ first: 1n, raw })]));
      return outcome?.results?.[0];
    }),
  );
  expect(seen).toEqual([Uint8Array.of(1)]);
  expect(results[0]).toEqual(results[1]);
});

test('B1: an ordered snapshot waits for one that is in progress, and abandons nothing', async () => {
  const net = new SnapshotTestNetwork();
  for (const node of net.nodes) node.parts.stands = true;
  await net.run(1, 16);
  for (const node of net.nodes) node.apply(17, true);
  for (const node of net.nodes) node.parts.goOn();
  await net.settle();
  for (const { parts, snapshots } of net.nodes) {
    expect(snapshots.status.snapshots.stable?.index).toBe(17);
    // Two manifests, and a part for each.
    expect(parts.all.size).toBe(4);
  }
});

test('B2: an administrator learns how far a node has read its state, and then what the node has signed', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes;
  const ask = async () => {
    const query = { type: 'about', index: 17 as LogIndex } as const;
    const asker = { id: 'admin', role: 'admin' };
    const { result } = (await node?.snapshots.backups.answer(query, asker, 'ours')) ?? {};
    const about = snapshotInfoCodec.decode(result ?? new Uint8Array());
    return about.ok ? about.value : null;
  };
  for (const { parts } of net.nodes) parts.stands = true;
  await net.run(1, 16);
  expect(await ask()).toEqual({ machine: 'ours', isDue: true, bytes: 0, checkpoints: [] });
  for (const each of net.nodes) each.apply(17, true);
  await net.settle();
  const { isDue, bytes = 0 } = (await ask()) ?? {};
  expect(isDue).toBe(true);
  expect(bytes).toBeGreaterThan(0);
  for (const { parts } of net.nodes) parts.goOn();
  await net.settle();
  const { checkpoints, ...rest } = (await ask()) ?? {};
  expect(rest).toEqual({ machine: 'ours', isDue: false, bytes: 0 });
  expect(checkpoints).toHaveLength(4);
});

test('B2: a node signs the name of a part only for the bytes of that part', async () => {
  const net = new SnapshotTestNetwork();
  await net.run(1, 16);
  const [node] = net.nodes;
  const ask = (digest: Hash) => {
    const query = { type: 'piece', digest, from: 0 } as const;
    return node?.snapshots.backups.answer(query, { id: 'admin', role: 'admin' }, 'ours');
  };
  const [[name, result] = [ZERO_HASH, new Uint8Array()]] = node?.parts.all ?? [];
  expect(await ask(name)).toEqual({ result, digest: name });
  expect(await ask(ZERO_HASH)).toEqual({ result: new Uint8Array() });
});
