/** Makes etcd calls, and compares each whole answer with the model at the revision that it names (W10, W11). */
import { isDeepStrictEqual } from 'node:util';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Random } from '../../../src/base/random.ts';
import { withRangeStart } from '../../../src/etcd/api/kv/keys.ts';
import type { KeySelector } from '../../../src/etcd/machine/write.ts';
import { singleKey } from '../../lib/fixtures/etcd-machine.ts';
import {
  runEtcdModelOperation,
  type EtcdModel,
  type EtcdModelItem,
  type EtcdModelOperation,
  type EtcdModelOutcome,
} from '../../sim/simulator/checkers/etcd-model.ts';
import {
  toEtcdKeyRange,
  toEtcdModelResponse,
  toEtcdRequestOp,
} from '../../sim/simulator/etcd/messages.ts';
import { check } from '../answers/lying-cluster.ts';
import { drawKeys, drawLease, drawRecentRevision, drawTransaction, KEYS } from './draw.ts';
import { revisionOf, type CheckedServer } from './server.ts';
import { checkEqual } from './world.ts';

const SORT_TARGETS = ['key', 'version', 'created', 'modified', 'value'] as const;
const DESCENDING = 2;

interface ListOptions {
  readonly limit: number;
  readonly keys_only: boolean;
  readonly count_only?: boolean;
  readonly sort_order?: number;
  readonly sort_target?: number;
  readonly min_mod_revision?: number;
}

function runAfter(model: EtcdModel, revision: number, step: EtcdModelOperation): EtcdModelOutcome {
  return runEtcdModelOperation(step, model.states[revision] ?? new Map(), revision + 1);
}

function itemsAt(model: EtcdModel, revision: number, keys: KeySelector): readonly EtcdModelItem[] {
  const { shown } = runAfter(model, revision, { type: 'range', keys, limit: 0 });
  return shown.type === 'range' ? shown.items : [];
}

function drawListOptions(random: Random, min_mod_revision: number): ListOptions {
  const sorted = {
    sort_order: random.between(1, 2),
    sort_target: random.below(SORT_TARGETS.length),
  };
  const special = [
    { count_only: true },
    sorted,
    { min_mod_revision },
    { ...sorted, min_mod_revision },
  ];
  const plain = { limit: random.pick([0, 1, 1, 2]), keys_only: random.chance(1, 4) };
  return random.chance(3, 5) ? plain : { ...plain, ...random.pick(special) };
}

function expectedList(all: readonly EtcdModelItem[], options: ListOptions): object {
  const {
    limit,
    keys_only,
    count_only,
    sort_order,
    sort_target = 0,
    min_mod_revision = 0,
  } = options;
  const by = (item: EtcdModelItem): string | number =>
    item[SORT_TARGETS[sort_target] ?? 'key'] ?? '';
  const sign = sort_order === DESCENDING ? -1 : 1;
  const found = all
    .filter(({ modified }) => count_only !== true && modified >= min_mod_revision)
    .sort((a, b) => sign * (Number(by(a) > by(b)) - Number(by(a) < by(b))));
  const items = found
    .slice(0, limit || Infinity)
    .map((item) => (keys_only ? { ...item, value: '' } : item));
  return { type: 'range', items, count: all.length, more: found.length > items.length };
}

/** Walks a range in pages: at one revision, or at whichever is the newest. */
export async function checkList(server: CheckedServer): Promise<void> {
  const { cluster } = server;
  const { world, model } = cluster;
  const options = drawListOptions(world.random, drawRecentRevision(cluster));
  const isSerializable = world.oneIn(3);
  const pins = world.oneIn(3);
  let revision = world.oneIn(2) ? 0 : drawRecentRevision(cluster) + Number(world.oneIn(8));
  for (let keys = drawKeys(world.random); ;) {
    const request = { ...options, ...toEtcdKeyRange(keys), revision, serializable: isSerializable };
    const response = await server.call('Range', request, { isSerializable, revision });
    if (response === null) return;
    const { more, kvs } = response;
    const all = itemsAt(model, revision || revisionOf(response), keys);
    const got = { ...toEtcdModelResponse({ response_range: response }), more };
    checkEqual('a false list', got, expectedList(all, options), request);
    const isSorted = (options.sort_target ?? 0) > 0 || options.sort_order === DESCENDING;
    if (more && isSorted && all.length > 2 * options.limit)
      world.crossed.add('sort beyond its limit');
    if (!more || isSorted) return;
    keys = withRangeStart(keys, utf8(`${String(kvs.at(-1)?.key)}\0`));
    await world.sleep(30);
    if (pins) revision ||= revisionOf(response);
    else if (revision > 0 && world.oneIn(2))
      revision = Math.max(1, revision + world.random.between(0, 3) - 1);
  }
}

/** Reads keys one by one at an old revision. Even a single key then takes several pages (W3). */
export async function checkOldKeys(server: CheckedServer): Promise<void> {
  const { cluster } = server;
  const revision = drawRecentRevision(cluster);
  for (const keys of KEYS.filter(() => cluster.world.oneIn(2)).map(singleKey)) {
    const response = await server.call(
      'Range',
      { ...toEtcdKeyRange(keys), revision },
      { revision },
    );
    if (response === null) return;
    const { shown } = runAfter(cluster.model, revision, { type: 'range', keys, limit: 0 });
    checkEqual('a false key', toEtcdModelResponse({ response_range: response }), shown, revision);
  }
}

export async function checkTransaction(server: CheckedServer): Promise<void> {
  const { world, model } = server.cluster;
  const step = drawTransaction(server.cluster, world.oneIn(3));
  const isSerializable = world.oneIn(3);
  const began = model.revision;
  const request = toEtcdRequestOp(step, isSerializable).request_txn ?? {};
  const refusals = ['duplicate-key', 'too-many-operations'] as const;
  const response = await server.call('Txn', request, { isSerializable, refusals });
  if (response === null) return;
  const revision = revisionOf(response);
  const got = toEtcdModelResponse({ response_txn: response });
  // The transaction has either read the revision of its header, or written it.
  const [read, written] = [runAfter(model, revision, step), runAfter(model, revision - 1, step)];
  const truths = read.events.length === 0 ? [read.shown] : [];
  if (revision > began && isDeepStrictEqual(written.events, model.events[revision]))
    truths.push(written.shown);
  check(
    truths.some((truth) => isDeepStrictEqual(got, truth)),
    'a false transaction',
    { got, truths },
  );
}

/** Only one such call may run at a time, because it takes all batches for its own. */
export async function checkDeletion(server: CheckedServer): Promise<void> {
  const { world, model, deleted } = server.cluster;
  const keys = drawKeys(world.random);
  const [began, from] = [model.revision, deleted.length];
  const response = await server.call('DeleteRange', { ...toEtcdKeyRange(keys), prev_kv: true });
  if (response === null) return;
  const previous = deleted.slice(from);
  const got = toEtcdModelResponse({ response_delete_range: response });
  checkEqual('a false deletion', got, { type: 'delete', deleted: previous.length, previous });
  const left = itemsAt(model, revisionOf(response), keys).filter(({ created }) => created <= began);
  checkEqual('a deletion skips a key', left, []);
}

/** A list without a history has, once and in order, all that lasted through the call, and nothing that never existed. */
function checkListOverTime<T extends string | bigint>(
  fault: string,
  got: readonly T[],
  moments: readonly (readonly T[])[],
): void {
  const isDue = (one: T): boolean => got.includes(one) || moments.every((all) => all.includes(one));
  checkEqual(
    fault,
    got,
    [...new Set(moments.flat())].filter(isDue).sort((a, b) => (a < b ? -1 : 1)),
  );
}

export async function checkLeases(server: CheckedServer): Promise<void> {
  const { leaseLists } = server.cluster;
  const from = leaseLists.length - 1;
  const response = await server.call('LeaseLeases', {});
  const got = response?.leases.map(({ ID }) => ID.toBigInt());
  if (got !== undefined) checkListOverTime('false leases', got, leaseLists.slice(from));
}

export async function checkLease(server: CheckedServer): Promise<void> {
  const { cluster } = server;
  const { world, model, leaseLists } = cluster;
  const lease = drawLease(world.random);
  const [began, from] = [model.revision, leaseLists.length - 1];
  const keysSince = (): (readonly string[])[] =>
    model.states.slice(began).map((_, at) => cluster.keysOfLease(lease, began + at));
  const response = await server.call('LeaseTimeToLive', { ID: Number(lease), keys: true });
  if (response === null) return;
  const exists = response.TTL.toNumber() >= 0;
  check(
    leaseLists.slice(from).some((all) => all.includes(lease) === exists),
    'a false lease',
    response,
  );
  if (exists) checkListOverTime('false keys of a lease', response.keys.map(String), keysSince());
  if (!world.oneIn(3)) return;
  const revoked = await server.call(
    'LeaseRevoke',
    { ID: Number(lease) },
    { refusals: ['lease-not-found'] },
  );
  check(
    revoked === null || keysSince().some(({ length }) => length === 0),
    'a revocation skips a key',
    lease,
  );
}
