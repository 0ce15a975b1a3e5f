/** The commands and queries of the etcd service, with their dimensions. */
import { assert } from '../../src/base/assert.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { LeaseExpirer, type LeaseExpirerDeps } from '../../src/etcd/api/lease/expirer.ts';
import { REAL_SERVER_CLOCK } from '../../src/etcd/api/state/clock.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../src/etcd/machine/machine.ts';
import { decodeEtcdAnswer, encodeEtcdQuery, type EtcdQuery } from '../../src/etcd/machine/query.ts';
import type { EtcdCompare, EtcdOperation } from '../../src/etcd/machine/transaction-layout.ts';
import { encodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import { NEWEST_FORMAT_VERSION } from '../../src/wire/service.ts';
import { collidingIds } from '../../scripts/lib/fixtures/colliding-ids.ts';
import {
  etcdResultOf,
  inPieces,
  largeTxn,
  put,
  range,
  singleKey,
  txn,
} from '../../scripts/lib/fixtures/etcd-machine.ts';
import { operation, type CostOperation, type CostService } from './growth.ts';
import { chunksOf, keyOf, times, type CostMeter } from './meter.ts';

const ALL = range('k', 'l');
const LEASE = 1n;

/** Each command gets a request of its own. The first must succeed, or else fail with `refusal`. */
function entry(meter: CostMeter, commands: readonly EtcdCommand[], refusal?: string) {
  const requests = commands.map((one) => [
    encodeCustomMachineCommand('command', encodeEtcdCommand(one)),
  ]);
  return async (): Promise<void> => {
    const result = etcdResultOf(await meter.order(requests));
    const code = typeof result === 'string' ? result : undefined;
    assert(code === refusal, `the result is ${code ?? 'a success'}`);
  };
}

function query(meter: CostMeter, one: EtcdQuery): () => Promise<Uint8Array> {
  const bytes = encodeCustomMachineCommand('query', encodeEtcdQuery(one));
  return async () => {
    const result = etcdResultOf(await meter.ask(bytes));
    if (typeof result === 'string') throw new Error(`the answer is ${result}`);
    return result;
  };
}

const grant = (lease: bigint, prefixBytes = 1): EtcdCommand => {
  return { type: 'grant', lease, ttl: 1_000, prefix: 'k'.repeat(prefixBytes) };
};
const grants = (leases: number, prefixBytes: number): EtcdCommand[] =>
  collidingIds(leases).map((lease) => grant(lease, prefixBytes));
const puts = (count: number, keyBytes = 8): EtcdOperation[] =>
  times(count, (at) => put(keyOf(at, keyBytes), ''));
const deletions = (count: number, from: number, keyBytes: number): EtcdOperation[] =>
  times(count, () => ({ type: 'delete', keys: range(keyOf(from, keyBytes), 'l') }));

/** Writes each key `versions` times, from revision 2 on, and attaches it to `LEASE`. */
async function fill(
  meter: CostMeter,
  { keys = 1, keyBytes = 8, valueBytes = 0, versions = 1 },
): Promise<void> {
  await entry(meter, [grant(LEASE)])();
  const all = times(keys, (at) => put(keyOf(at, keyBytes), 'v'.repeat(valueBytes), LEASE));
  const write = entry(meter, [largeTxn(all)]);
  for (let version = 0; version < versions; version++) await write();
}

function comparing(count: number, valueBytes: number, keys = ALL): EtcdCompare[] {
  const value = utf8('v'.repeat(valueBytes));
  return times(count, () => ({ target: 'value', keys, relation: 'equal', value }));
}

const RECORDS = { keys: 60, keyBytes: 1_024, valueBytes: 1_024 };
const LEASES = { leases: 256, prefixBytes: 63 };
const COMPARES = { compares: 4, keys: 64, valueBytes: 1_024 };

function onRecords(work: (meter: CostMeter, keys: number) => () => Promise<unknown>) {
  return operation(RECORDS, (sizes, meter) =>
    fill(meter, sizes).then(() => work(meter, sizes.keys)),
  );
}

/** The first half of the ranges is empty, and the second half deletes all puts. */
function putAndDelete(
  { puts: count = 896, ranges = 2, depth = 0, keyBytes = 64 },
  meter: CostMeter,
) {
  meter.entry = { ...meter.entry, sealed: ['sealed/'] };
  const half = (from: number) => largeTxn(deletions(ranges / 2, from, keyBytes));
  const parts = [half(count), largeTxn(puts(count, keyBytes)), half(0)];
  return Promise.resolve(entry(meter, [largeTxn(parts, depth)]));
}

const COMMANDS: Record<EtcdCommand['type'], CostOperation> = {
  transaction: operation({ puts: 896, depth: 30, keyBytes: 64 }, putAndDelete),
  'delete-some': onRecords((meter) => entry(meter, [{ type: 'delete-some', keys: ALL }])),
  grant: operation(LEASES, ({ leases, prefixBytes }, meter) =>
    Promise.resolve(entry(meter, grants(leases, prefixBytes))),
  ),
  renew: operation(LEASES, async ({ leases, prefixBytes }, meter) => {
    await entry(meter, grants(leases, prefixBytes))();
    const renewals = collidingIds(leases).map((lease) => ({ type: 'renew', lease }) as const);
    return entry(meter, renewals);
  }),
  end: onRecords((meter) => entry(meter, [{ type: 'end', lease: LEASE, renewed: null }])),
  compact: operation({ keys: 64, versions: 4 }, async (sizes, meter) => {
    await fill(meter, sizes);
    return entry(meter, [{ type: 'compact', revision: sizes.versions }]);
  }),
  sweep: operation({ ...RECORDS, keys: 24, versions: 2 }, async (sizes, meter) => {
    await fill(meter, sizes);
    const compact = { type: 'compact', revision: sizes.versions + 3 } as const;
    await entry(meter, [{ type: 'delete-some', keys: ALL }, txn(puts(1)), compact])();
    return entry(meter, [{ type: 'sweep', from: 0 }]);
  }),
  piece: operation({ pieces: 4, bytes: 32_000 }, ({ pieces, bytes }, meter) => {
    const piece = { type: 'piece', of: 1n, place: 0, bytes: new Uint8Array(bytes) } as const;
    return Promise.resolve(entry(meter, Array<EtcdCommand>(pieces).fill(piece)));
  }),
  // The transaction is refused at its end, so its pieces stay.
  assemble: operation({ repeats: 1, puts: 896, depth: 30, keyBytes: 128 }, async (sizes, meter) => {
    const whole = largeTxn([...puts(sizes.puts, sizes.keyBytes), put('k', null)], sizes.depth);
    const { pieces, assemble } = inPieces(whole);
    await entry(meter, pieces)();
    return entry(meter, Array<EtcdCommand>(sizes.repeats).fill(assemble), 'key-not-found');
  }),
};

const QUERIES: Record<`query ${EtcdQuery['type']}`, CostOperation> = {
  'query nothing': operation({ keys: 256 }, (sizes, meter) =>
    fill(meter, sizes).then(() => query(meter, { type: 'nothing' })),
  ),
  'query state': operation({ keys: 256 }, (sizes, meter) =>
    fill(meter, sizes).then(() => query(meter, { type: 'state' })),
  ),
  'query range': operation({ ...RECORDS, keys: 16, versions: 6 }, async (sizes, meter) => {
    await fill(meter, sizes);
    const options = { limit: sizes.keys, withValues: true, isCounting: true, resume: null };
    return query(meter, { type: 'range', keys: ALL, at: { revision: 3, place: 0 }, ...options });
  }),
  'query history': onRecords((meter) =>
    query(meter, { type: 'history', from: { revision: 1, place: 0 } }),
  ),
  'query writes': onRecords((meter, keys) =>
    query(meter, { type: 'writes', ids: times(keys, (place) => ({ revision: 2, place })) }),
  ),
  'query judge': operation({ branches: 480, depth: 30, keyBytes: 128 }, async (sizes, meter) => {
    await fill(meter, sizes);
    const compares = comparing(1, 0, singleKey(keyOf(0, sizes.keyBytes)));
    const branches = times(sizes.branches, () => txn([], compares));
    return query(meter, { type: 'judge', transaction: largeTxn(branches, sizes.depth) });
  }),
  'query leases': operation(LEASES, async ({ leases, prefixBytes }, meter) => {
    await entry(meter, grants(leases, prefixBytes))();
    return query(meter, { type: 'leases', from: 0n });
  }),
  'query lease': onRecords((meter) => query(meter, { type: 'lease', lease: LEASE, from: null })),
};

function leaseExpirer(meter: CostMeter): LeaseExpirer {
  const ask = async (one: EtcdQuery): Promise<unknown> => {
    const answer = decodeEtcdAnswer(await query(meter, one)());
    assert(answer.ok, 'the answer is valid');
    return answer.value;
  };
  return new LeaseExpirer({
    state: {
      ask,
      progress: { applied: 0, leader: 'n1', term: 1, statesInstalled: 0 },
    } as LeaseExpirerDeps['state'],
    cluster: { execute: () => Promise.reject(new Error('no lease is due')) },
    time: REAL_SERVER_CLOCK,
    log: () => undefined,
    own: 'n1',
    ownRole: () => 'writer',
  });
}

const COMBINATIONS: Record<string, CostOperation> = {
  // Ranges have rows of their own, because their high charge would hide the growth of that for puts.
  'range deletions': operation({ puts: 896, ranges: 48 }, putAndDelete),
  'nested range deletions': operation({ ranges: 48, depth: 30, keyBytes: 64 }, putAndDelete),
  'compare of ranges': operation(COMPARES, async (sizes, meter) => {
    await fill(meter, sizes);
    return entry(meter, [txn([], comparing(sizes.compares, sizes.valueBytes))]);
  }),
  'put that keeps its value': operation({ keys: 32, valueBytes: 2_048 }, async (sizes, meter) => {
    await fill(meter, sizes);
    return entry(meter, [largeTxn(times(sizes.keys, (at) => put(keyOf(at), null)))]);
  }),
  'assemble, branch not taken': operation(
    { puts: 896, depth: 30, keyBytes: 128 },
    async (sizes, meter) => {
      const unused = largeTxn(puts(sizes.puts, sizes.keyBytes), sizes.depth);
      const { pieces, assemble } = inPieces(txn([put('k', null)], [], [unused]));
      await entry(meter, pieces)();
      return entry(meter, [assemble], 'key-not-found');
    },
  ),
  'poll of leases': operation({ leases: 2_048, polls: 1 }, async ({ leases, polls }, meter) => {
    for (const some of chunksOf(grants(leases, 1), 2_048)) await entry(meter, some)();
    const expirer = leaseExpirer(meter);
    return async () => {
      for (let poll = 0; poll < polls; poll++) await expirer.poll();
    };
  }),
};

export const ETCD_COSTS: CostService = {
  name: 'etcd',
  machine: () => etcdMachine(NEWEST_FORMAT_VERSION.etcd),
  operations: { ...COMMANDS, ...COMBINATIONS, ...QUERIES },
};
