import * as fc from 'fast-check';
import { describe, expect } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { Effect } from '../../src/consensus/core.ts';
import { ALL_PEERS, isNodeId, type LogIndex, type NodeId } from '../../src/consensus/model/ids.ts';
import { certificateOf, chainOf } from '../../scripts/lib/fixtures/crypto.ts';
import { serveProofOf } from './peers/fetch-log.ts';
import {
  cluster,
  fourth,
  HostFixture,
  second,
  send,
  someMessage,
  someRecord,
  store,
  third,
  requestedTermOf,
  test,
} from './harness.ts';

const sentBy = (rig: HostFixture): number[] =>
  rig.links.sent.map(({ message }) => requestedTermOf(message));

describe('writes', () => {
  test('records that arrive during a write form the next write, and `stored` names the highest ticket', async ({
    rig,
  }) => {
    const records = [1, 2, 3, 4].map(() => someRecord());
    for (const [i, record] of records.entries()) {
      await rig.wants(store(i + 1, record));
      expect(rig.store.underWay).toBe(1);
    }
    expect(rig.store.writes).toEqual([[records[0]]]);
    await rig.store.complete();
    expect(rig.store.writes).toEqual([[records[0]], records.slice(1)]);
    await rig.store.complete();
    const stored = rig.inputs('stored');
    expect(stored.map(({ ticket }) => ticket)).toEqual([1, 4]);
    expect(rig.host.status().counters.syncs).toBe(2);
  });

  test('N3, M3: while the disk hangs, a repeated message is held once, and only a limited number for each peer', async ({
    rig,
  }) => {
    const again = send(1, 2);
    const many = Array.from({ length: limits.heldSendsMax + 10 }, () => send(2, 2, third));
    await rig.wants(store(1));
    await rig.wants(store(2, someRecord()), again, again, ...many, send(3, 2));
    expect(rig.host.status().queues).toMatchObject({ records: 1, sends: limits.heldSendsMax + 2 });
    expect(rig.host.status().counters.framesDropped).toBe(10);
    await rig.store.complete();
    await rig.store.complete();
    expect(rig.host.status().queues).toMatchObject({ records: 0, sends: 0 });
    expect(sentBy(rig).filter((wanted) => wanted !== 2)).toEqual([1, 3]);
  });

  test('records keep their order if an effect causes a step at once', async ({ rig }) => {
    const [earlier, later] = [someRecord(), someRecord()];
    rig.machine.apply = (_, executed) => {
      executed?.([]);
      return Promise.resolve([]);
    };
    const apply = { type: 'apply', entries: chainOf(cluster, 1) } as const;
    rig.core.script = ({ type }) => {
      if (type === 'resign') return [apply, store(1, earlier)];
      return type === 'applied' ? [store(2, later)] : [];
    };
    rig.host.resign();
    await rig.store.complete();
    expect(rig.store.writes.flat()).toEqual([earlier, later]);
    expect(rig.inputs('stored').map(({ ticket }) => ticket)).toEqual([2]);
  });

  test('records that the core returns for `stored` are written next, without another `drained`', async ({
    rig,
  }) => {
    rig.core.script = (input) =>
      input.type === 'stored' && input.ticket === 1 ? [store(2), send(7, 2)] : [];
    await rig.wants(store(1));
    await rig.store.complete();
    expect(rig.store.writes).toHaveLength(2);
    expect(sentBy(rig)).toEqual([]);
    await rig.store.complete();
    expect(sentBy(rig)).toEqual([7]);
  });
});

describe('N3: a message is sent once everything that it promises is durable', () => {
  test('with ticket null at once, and otherwise after the ticket, in order; a message whose ticket is durable is not held', async ({
    rig,
  }) => {
    await rig.wants(store(1), send(11, 1), send(12, null), store(2), send(13, 2), send(14, 1));
    expect(sentBy(rig)).toEqual([12]);
    await rig.store.complete();
    expect(sentBy(rig)).toEqual([12, 11, 13, 14]);
    await rig.wants(store(3), send(15, 3), send(16, 1));
    expect(sentBy(rig).slice(4)).toEqual([16]);
  });

  test('a message to a node named `all` reaches no other node', async ({ rig }) => {
    await rig.wants(send(1, null, 'all' as NodeId));
    expect(rig.links.toPeers.map(({ to }) => to)).toEqual(['all']);
    expect(isNodeId(ALL_PEERS)).toBe(false);
  });

  test('a broadcast reaches every other voter, with the same bytes', async ({ rig }) => {
    await rig.wants(send(1, null, ALL_PEERS));
    expect(rig.links.toPeers.map(({ to }) => to)).toEqual([second, third, fourth]);
    expect(new Set(rig.links.toPeers.map(({ frame }) => frame)).size).toBe(1);
  });

  test('any script leads to one write at a time, with each record once and in order, and to no message before its ticket', async () => {
    const steps = fc.array(
      fc.oneof(
        fc.record({ type: fc.constant('store' as const), records: fc.integer({ min: 1, max: 3 }) }),
        fc.record({ type: fc.constant('send' as const), back: fc.nat(3), now: fc.boolean() }),
        fc.constant({ type: 'drain' as const }),
        fc.constant({ type: 'complete' as const }),
      ),
      { minLength: 8, maxLength: 60, size: 'max' },
    );
    await fc.assert(
      fc.property(steps, async (script) => {
        const rig = new HostFixture();
        let ticket = 0;
        let number = 0;
        const wanted = new Map<number, number>();
        const expected: unknown[] = [];
        let effects: Effect[] = [];
        const check = (): void => {
          const durable = rig.core.inputs.reduce(
            (highest, input) => (input.type === 'stored' ? input.ticket : highest),
            0,
          );
          expect(sentBy(rig).filter((each) => (wanted.get(each) ?? Infinity) > durable)).toEqual(
            [],
          );
          expect(rig.store.underWay).toBeLessThanOrEqual(1);
        };
        for (const step of script) {
          if (step.type === 'store') {
            const records = Array.from({ length: step.records }, someRecord);
            expected.push(...records);
            effects.push(store(++ticket, ...records));
          } else if (step.type === 'send') {
            const after = Math.max(0, ticket - step.back);
            wanted.set(++number, step.now ? 0 : after);
            effects.push(send(number, step.now ? null : after));
          } else if (step.type === 'drain') {
            rig.next(...effects);
            effects = [];
            await rig.poke();
          } else await rig.store.complete();
          check();
        }
        await rig.wants(...effects);
        while (rig.store.underWay > 0) await rig.store.complete();
        check();
        expect(rig.store.writes.flat()).toEqual(expected);
        expect(sentBy(rig).sort((a, b) => a - b)).toEqual([...wanted.keys()]);
      }),
      { numRuns: 150 },
    );
  });
});

describe('convention 10: a failed write stops the node', () => {
  test('after it, nothing is sent, written, applied or passed to the core', async ({ rig }) => {
    await rig.wants(store(1), send(1, 1), store(2), send(2, 2));
    await rig.wants(store(3), send(3, 3));
    const steps = rig.core.inputs.length;
    await rig.store.fail(new Error('no space left on device'));
    expect(rig.ended).toBe('store-failed');
    expect(rig.lines).toContainEqual({ level: 'error', code: 'store-failed' });
    rig.receiveFrom(second, someMessage(9, second));
    rig.host.peerConnected(third);
    rig.host.resign();
    rig.clock.advance(1_000);
    await rig.run();
    expect(rig.links.toPeers).toEqual([]);
    expect(rig.store.writes).toHaveLength(1);
    expect(rig.core.inputs).toHaveLength(steps);
    expect(rig.clock.ticks).toEqual([]);
    expect(rig.host.status().state).toBe('stopped');
    await expect(rig.host.stop()).rejects.toThrow(/no space left/u);
  });

  test('an answer to a fetch that is being read is not sent either', async ({ rig }) => {
    rig.store.entries = [cluster.genesis];
    const open = rig.store.holdReads();
    const proof = serveProofOf(certificateOf(cluster, 'commit', [cluster.genesis]));
    await rig.wants(store(1), { type: 'serve', to: second, from: 1 as LogIndex, proof });
    await rig.store.fail(new Error('disk'));
    open();
    await rig.run();
    expect(rig.links.toPeers).toEqual([]);
  });

  test('an internal error stops the node as well', async ({ rig }) => {
    rig.core.script = (input) => {
      if (input.type === 'drained') throw new Error('bug');
      return [send(1, 1), store(1)];
    };
    await rig.poke();
    expect(rig.ended).toBe('internal');
    await rig.store.complete();
    expect(rig.links.toPeers).toEqual([]);
  });
});

describe('E5: halt', () => {
  test('the host writes the proof to disk before it ends, and sends nothing after it', async ({
    rig,
  }) => {
    const proof = [someMessage(5)];
    const record = someRecord();
    const halt: Effect = { type: 'halt', code: 'forked', text: 'Forked.', proof };
    await rig.wants(store(1), send(1, 1), store(2, record), halt, send(2, null), store(3));
    expect(rig.ended).toBeNull();
    expect(rig.store.writes[0]?.slice(1)).toEqual([
      record,
      { type: 'halt', code: 'forked', text: 'Forked.', proof },
    ]);
    const steps = rig.core.inputs.length;
    rig.clock.advance(100);
    await rig.run();
    await rig.store.complete();
    expect(rig.ended).toBe('halted');
    expect(rig.links.toPeers).toEqual([]);
    expect(rig.core.inputs).toHaveLength(steps);
    expect(rig.lines).toContainEqual({ level: 'error', code: 'forked' });
  });

  test('during a write, the next write contains the proof', async ({ rig }) => {
    await rig.wants(store(1), send(1, 1));
    await rig.wants({ type: 'halt', code: 'forked', text: 'Forked.', proof: [] });
    await rig.store.complete();
    expect(rig.ended).toBeNull();
    expect(rig.store.writes[1]).toMatchObject([{ type: 'halt' }]);
    await rig.store.complete();
    expect(rig.ended).toBe('halted');
    expect(rig.links.toPeers).toEqual([]);
  });
});

describe('stop and resign', () => {
  test('resign reaches the core, and the host keeps running', async ({ rig }) => {
    rig.host.resign();
    await rig.run();
    expect(rig.core.types).toEqual(['resign']);
    expect(rig.host.status().state).toBe('running');
  });

  test('stop waits for the write and for applying', async ({ rig }) => {
    let open = (): void => undefined;
    rig.machine.gate = new Promise((resolve) => (open = resolve));
    await rig.wants(store(1), send(1, 1), { type: 'apply', entries: chainOf(cluster, 1) });
    void rig.host.stop();
    await rig.run();
    expect(rig.host.status().state).toBe('stopping');
    await rig.store.complete();
    await rig.run();
    expect(rig.ended).toBeNull();
    expect(sentBy(rig)).toEqual([1]);
    open();
    await rig.run();
    expect(rig.ended).toBe('resolved');
    expect(rig.machine.applied.index).toBe(3);
    expect(rig.clock.ticks).toEqual([]);
  });
});

test('the core gets a tick at least four times a heartbeat interval', async ({ rig }) => {
  const { heartbeatIntervalMs } = cluster.configuration.parameters;
  expect(rig.clock.ticks.map(({ intervalMs }) => intervalMs)).toEqual([heartbeatIntervalMs / 4]);
  rig.clock.advance(25);
  await rig.run();
  expect(rig.core.inputs.map(({ type }) => type)).toEqual(['tick', 'drained']);
  expect(rig.core.inputs[0]?.now).toEqual(rig.clock.time);
});

test('D1, L2: while a full queue waits for a disk that hangs, peers wait as well', async ({
  rig,
}) => {
  const payload = new Uint8Array(limits.batchBytesMax);
  const record = { type: 'entry', entry: { ...cluster.genesis, payload } } as const;
  const count = Math.ceil(limits.writesBytesMax / payload.length) + 2;
  await rig.wants(store(1, record));
  await rig.wants(store(2, ...Array<typeof record>(count).fill(record)));
  expect(rig.store.writes).toHaveLength(1);
  rig.receiveFrom(second, someMessage(1, second));
  await rig.run();
  expect(rig.core.types).not.toContain('received');
  // Waiting uses no turn of the event loop.
  expect(rig.clock.deferred).toEqual([]);
  await rig.store.complete();
  await rig.run();
  expect(rig.store.writes).toHaveLength(2);
  expect(rig.core.types).not.toContain('received');
  await rig.store.complete();
  await rig.run();
  expect(rig.core.types).toContain('received');
});
