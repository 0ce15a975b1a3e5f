/** etcd's KV service. */
import type { Done } from '../../machine/command.ts';
import type { Operation, Transaction } from '../../machine/transaction-layout.ts';
import type { Keys, WriteId } from '../../machine/write.ts';
import type { Caller } from '../calls.ts';
import type { Compaction } from '../compaction.ts';
import { etcdError } from '../errors.ts';
import type { Headers } from '../headers.ts';
import type { Received, Sent } from '../messages/types.ts';
import { Portions, type Part } from '../portions.ts';
import type { Cluster } from '../state/cluster.ts';
import type { OwnState } from '../state/own-state.ts';
import type { View } from '../state/view.ts';
import { Answers } from './answers.ts';
import { checkKeys, checkPut, checkRange, checkRevision, checkTransaction } from './check.ts';
import { isReadOnly, isSerializable, operationsOf, toPut, toTransaction } from './command.ts';
import { keysFrom, keysOf } from './keys.ts';
import { PageCounts } from './page-counts.ts';
import { queryOfOne, Ranges, shown } from './range.ts';

export interface KeyValueDeps {
  readonly state: OwnState;
  readonly cluster: Cluster;
  readonly headers: Headers;
  readonly compaction: Compaction;
}

interface Deletion {
  readonly keys: Keys;
  readonly at: WriteId;
  readonly count: number;
}

export class KeyValueService {
  readonly #deps: KeyValueDeps;
  readonly #counts = new PageCounts();

  constructor(deps: KeyValueDeps) {
    this.#deps = deps;
  }

  #answersFrom(view: View): Answers {
    return new Answers(view, new Ranges(view, this.#counts));
  }

  /** Builds responses from a state that contains the caller's write (W10). */
  #answersAfter(caller: Caller): Answers {
    return this.#answersFrom(this.#deps.state.view('known', caller));
  }

  async range(
    request: Received<'RangeRequest'>,
    caller: Caller,
  ): Promise<Portions | Sent<'RangeResponse'>> {
    checkRange(request);
    const { headers, state } = this.#deps;
    const view = state.view(request.serializable ? 'known' : 'newest', caller);
    const one = queryOfOne(request);
    const found = one && (await view.ask(one));
    if (found !== null && found.next === null) {
      const kvs = shown(found.writes, request);
      return { header: headers.of(found.revision), kvs, count: found.count };
    }
    return this.#inPortions(request, view);
  }

  #inPortions(request: Received<'RangeRequest'>, view: View): Portions {
    const { headers } = this.#deps;
    const ranges = new Ranges(view, this.#counts);
    let header: Sent<'ResponseHeader'> | null = null;
    return new Portions(async function* (): AsyncGenerator<Part, void, undefined> {
      let isFirst = true;
      for await (const { revision, ...part } of ranges.read(request, null)) {
        header ??= headers.of(revision);
        yield isFirst ? { header, ...part } : part;
        isFirst = false;
      }
    });
  }

  async put(request: Received<'PutRequest'>, caller: Caller): Promise<Sent<'PutResponse'>> {
    checkPut(request);
    const then = [toPut(request)];
    const command = { type: 'transaction', compares: [], then, else: [] } as const;
    const { revision } = await this.#deps.cluster.execute(command, caller);
    const header = this.#deps.headers.of(revision);
    if (!request.prev_kv) return { header };
    return { ...(await this.#answersAfter(caller).put(request, { revision, place: 0 })), header };
  }

  /** Deletes in as many batches as necessary, even if the caller stops waiting (W5). */
  async deleteRange(request: Received<'DeleteRangeRequest'>, caller: Caller): Promise<Portions> {
    checkKeys(request);
    const { cluster, headers } = this.#deps;
    const answers = this.#answersAfter(caller);
    const deletions: Deletion[] = [];
    let keys: Keys | null = keysOf(request.key, request.range_end);
    let deleted = 0;
    let revision = 0;
    while (keys !== null) {
      const done: Done = await cluster.execute({ type: 'delete-some', keys }, caller);
      const [count = 0] = done.steps;
      ({ revision } = done);
      deleted += count;
      if (count > 0 && request.prev_kv) deletions.push({ keys, at: { revision, place: 0 }, count });
      keys = done.next === null ? null : keysFrom(keys, done.next);
    }
    const header = headers.of(revision);
    return new Portions(async function* (): AsyncGenerator<Part, void, undefined> {
      yield { header, deleted };
      for (const { keys: some, at, count } of deletions)
        for await (const prev_kvs of answers.before(some, at, count)) yield { prev_kvs };
    });
  }

  async txn(request: Received<'TxnRequest'>, caller: Caller): Promise<Portions> {
    checkTransaction(request);
    const command = toTransaction(request);
    const { cluster, state, headers } = this.#deps;
    const isReading = isReadOnly(request);
    if (!isReading) await checkRevisions(request, command, state);
    const view = state.view(isReading && !isSerializable(request) ? 'newest' : 'known', caller);
    const done = isReading
      ? await view.ask({ type: 'judge', transaction: command })
      : await cluster.execute(command, caller);
    const header = headers.of(done.revision);
    const read = this.#answersFrom(view).transaction(request, done);
    return new Portions(async function* (): AsyncGenerator<Part, void, undefined> {
      yield { header };
      yield* read();
    });
  }

  async compact(
    request: Received<'CompactionRequest'>,
    caller: Caller,
  ): Promise<Sent<'CompactionResponse'>> {
    const { compaction, headers } = this.#deps;
    const wanted = request.revision.toNumber();
    checkRevision(wanted);
    const revision = await compaction.compact(wanted, request.physical, caller);
    return { header: headers.of(revision) };
  }
}

/**
 * Checks the revisions that a transaction names. Etcd refuses the transaction if a range in the executed branch names a
 * revision that cannot be read. `command`: the command into which the request was converted.
 *
 * @throws EtcdError
 */
async function checkRevisions(
  request: Received<'TxnRequest'>,
  command: Transaction,
  state: OwnState,
): Promise<void> {
  const revisions = operationsOf(request).map(({ request_range }) => request_range?.revision);
  if (!revisions.some((revision) => (revision?.toNumber() ?? 0) > 0)) return;
  const transaction = withoutWrites(command);
  const judge = { type: 'judge', transaction } as const;
  const { steps, revision: newest, compacted } = await state.ask(judge, 'newest');
  for (const revision of revisionsIn(request, steps.values())) {
    if (revision > newest) throw etcdError('future-revision');
    if (revision > 0 && revision < compacted) throw etcdError('compacted');
  }
}

function withoutWrites(transaction: Transaction): Transaction {
  const within = (operations: readonly Operation[]): readonly Operation[] =>
    operations.flatMap((each) => (each.type === 'transaction' ? [withoutWrites(each)] : []));
  return { ...transaction, then: within(transaction.then), else: within(transaction.else) };
}

/**
 * `steps` yields 1 or 0 for whether the compares succeeded: first for this transaction, then for those nested in the
 * chosen branch.
 */
function* revisionsIn(
  { success, failure }: Received<'TxnRequest'>,
  steps: Iterator<number>,
): Generator<number, void, undefined> {
  for (const { request_range, request_txn } of steps.next().value === 1 ? success : failure) {
    if (request_range !== null) yield request_range.revision.toNumber();
    if (request_txn !== null) yield* revisionsIn(request_txn, steps);
  }
}
