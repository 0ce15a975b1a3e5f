import { describe, expect } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { RecoveredState } from '../../src/consensus/model/record.ts';
import { memoryBytesOf, positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import { replayCommitted } from '../../src/replica/machine-entry.ts';
import { batchOf, certificateOf, chainOf, requestOf } from '../../scripts/lib/fixtures/crypto.ts';
import { cluster, FakeMachine, FakeStore, HostFixture, test } from './harness.ts';

const indexes = (machine: FakeMachine): number[] => machine.entries.map(({ index }) => index);

describe('N6: applying', () => {
  test('happens one entry after another, in order, and the core learns of each', async ({
    rig,
  }) => {
    const entries = chainOf(cluster, 5);
    await rig.wants({ type: 'apply', entries: entries.slice(0, 2) });
    await rig.wants({ type: 'apply', entries: entries.slice(2) });
    expect(indexes(rig.machine)).toEqual([2, 3, 4, 5, 6, 7]);
    const { digest, commands } = requestOf(cluster);
    expect(rig.machine.entries[1]).toEqual({
      index: 3,
      hash: entries[1]!.hash,
      timestamp: entries[1]!.header.timestamp,
      forgotten: [],
      formerRoles: [],
      limits: [],
      sealed: [],
      isMetered: false,
      voters: { ids: [], needed: 2 },
      requests: [
        {
          client: cluster.clients[0]!.id,
          name: 'alice',
          role: 'writer',
          first: 1n,
          acknowledged: 0n,
          digest,
          commands,
        },
      ],
    });
    const applied = rig.inputs('applied');
    expect(applied.map(({ index }) => index)).toEqual([2, 3, 4, 5, 6, 7]);
    expect(rig.store.reads).toEqual([]);
  });

  test('the core and the clients learn of an entry while it is written, and the next one waits for the write', async ({
    rig,
  }) => {
    let written = (): void => undefined;
    rig.machine.disk = new Promise((resolve) => (written = resolve));
    await rig.wants({ type: 'apply', entries: chainOf(cluster, 2) });
    const applied = (): number[] =>
      rig.core.inputs.flatMap((input) => (input.type === 'applied' ? [input.index] : []));
    expect(applied()).toEqual([2]);
    expect(rig.machine.applied.index).toBe(1);
    written();
    await rig.poke();
    expect(applied()).toEqual([2, 3, 4]);
  });

  test('G6: the state may already contain the entry that ends the epoch', async ({ rig }) => {
    const entries = chainOf(cluster, 2);
    await rig.wants({ type: 'apply', entries: [cluster.genesis, ...entries] });
    expect(indexes(rig.machine)).toEqual([2, 3, 4]);
  });

  test('a gap between entries is an internal error', async ({ rig }) => {
    await rig.wants({ type: 'apply', entries: chainOf(cluster, 2).slice(1) });
    expect(rig.ended).toBe('internal');
    expect(rig.machine.entries).toEqual([]);
  });

  test('an entry that a quorum could read, but this node cannot, stops the node', async ({
    rig,
  }) => {
    const content = {
      kind: 'malformed',
      reason: 'batch: 513 items where 512 are allowed',
    } as const;
    const [first, second] = chainOf(cluster, 1);
    await rig.wants({ type: 'apply', entries: [first!, { ...second!, content }] });
    expect(rig.ended).toBe('machine-failed');
    expect(indexes(rig.machine)).toEqual([2]);
  });

  test.each([true, false])(
    'entries that do not fit into memory are read again from the log: readable %s',
    async (is) => {
      const rig = new HostFixture();
      // The payloads stay short, so only the decoded requests fill the queue.
      const content = batchOf(
        ...Array.from({ length: limits.requestsPerBatchTarget }, () => requestOf(cluster)),
      );
      const filled = (entry: Entry): Entry => ({ ...entry, payload: new Uint8Array(), content });
      const fit = Math.floor(limits.applyQueueBytesMax / memoryBytesOf(filled(cluster.genesis)));
      const entries: Entry[] = chainOf(cluster, fit + 8).map(filled);
      rig.store.entries = entries;
      let open = (): void => undefined;
      rig.machine.gate = new Promise((resolve) => (open = resolve));
      await rig.wants({ type: 'apply', entries: entries.slice(0, fit + 4) });
      await rig.wants({ type: 'apply', entries: entries.slice(fit + 4) });
      expect(rig.store.reads).toEqual([]);
      if (!is) rig.store.readCommitted = () => Promise.reject(new Error('a table of the log'));
      open();
      await rig.run();
      expect(rig.ended).toBe(is ? null : 'store-failed');
      if (!is) return;
      expect(indexes(rig.machine)).toEqual(entries.map(({ header }) => header.index));
      // Entries 2 to fit + 1 stayed in memory.
      expect(rig.store.reads).toEqual([{ from: fit + 2, to: entries.at(-1)!.header.index }]);
    },
  );
});

describe('D1: entries that the state machine lost are applied again before the core starts', () => {
  test("from the machine's position to the commit index, in batches", async () => {
    const machine = new FakeMachine();
    const store = new FakeStore();
    const entries = chainOf(cluster, 9);
    store.entries = entries;
    store.readCommitted = (from, to) =>
      Promise.resolve(
        entries
          .filter(({ header }) => header.index >= from && header.index <= to.index)
          .slice(0, 3),
      );
    machine.applied = { index: 3, hash: entries[1]!.hash };
    const committed = positionOf(entries[7]!);
    const recovered: RecoveredState = {
      genesis: cluster.genesis,
      term: null,
      accepted: null,
      prepared: null,
      commit: certificateOf(cluster, 'commit', [entries[7]!]),
      committed,
      applied: 3 as LogIndex,
      recent: [],
      tail: [],
      evidence: [],
      vote: null,
    };
    const { epochs } = cluster;
    await replayCommitted({ recovered, epochs }, { machine, store });
    expect(indexes(machine)).toEqual([4, 5, 6, 7, 8, 9]);
    expect(machine.applied).toEqual(committed);
  });
});
