/**
 * The etcd state machine: keys with their history, transactions and leases. It depends neither on the server nor on
 * time, so servers of different releases can run together (W7). It validates every command of a client.
 */
import { concatBytes, utf8 } from '../../base/bytes.ts';
import { Rejected } from '../../machine/api.ts';
import { encodeError } from '../../machine/error-result.ts';
import { decodeFramed, encodeFramedAnswer, encodeFramedResult } from '../../machine/frame.ts';
import {
  Exhausted,
  RECORD_BYTES,
  type RawContext,
  type RawMachine,
  type RawQueryContext,
  type RecordSize,
  type Written,
} from '../../machine/raw.ts';
import { begin, beginQuery, beginTransaction } from './budget.ts';
import { Change } from './change.ts';
import { decodeCommand, writtenDone, type Command, type Done } from './command.ts';
import type { Transaction, Edition } from './transaction-layout.ts';
import { compact, sweep } from './compaction.ts';
import { endLease, grant, renew } from './leases.ts';
import { writesTwice } from './overlap.ts';
import { hasPlain, mayAsk, mayOrder } from './permission.ts';
import { decodeQuery, writtenAnswer, type Answer, type Question, type State } from './query.ts';
import { Ranges, rangesOf, readRange, READS_MAX } from './ranges.ts';
import { readHistory, readKeys, readLease, readLeases, readWrites } from './reads.ts';
import {
  atState,
  EMPTY,
  ETCD_RECORDS,
  find,
  LEASE,
  PIECE,
  pieceKey,
  read,
  recordOf,
  SPACE,
  STATE,
  STATE_KEY,
  WRITE,
} from './records.ts';
import { branchesOf, judge, run } from './transaction.ts';
import type { Keys } from './write.ts';

type Result<T> = T | Promise<T>;

class EtcdMachine implements RawMachine {
  readonly raw = true;
  readonly name = ETCD_RECORDS;
  readonly sizeOf = sizeOf;
  readonly #edition: Edition;
  /** Caches the last decoded state record, because the next command of an entry usually reads the same record. */
  #record: Uint8Array | null = null;
  #state: State = EMPTY;

  constructor(edition: Edition) {
    this.#edition = edition;
  }

  #stateOf({ state }: RawQueryContext): State {
    const record = state.find(atState);
    if (record !== this.#record) this.#state = stateFrom(record);
    this.#record = record;
    return this.#state;
  }

  apply(bytes: Uint8Array, context: RawContext): Result<Uint8Array> {
    const framed = decodeFramed(bytes);
    if (framed.ok && framed.value.type === 'query') return this.query(bytes, context);
    const command = framed.ok ? decodeCommand(framed.value.body, this.#edition) : framed;
    if (!command.ok) return encodeError('invalid-command');
    // P2: the client's role must permit the command.
    if (!mayOrder(context.client.role, command.value)) return encodeError('forbidden');
    const refusal = begin(command.value, context, this.#edition);
    if (refusal !== null) return encodeError(refusal);
    return answered(
      () => execute(command.value, this.#stateOf(context), context, this.#edition),
      writtenDone,
      () => context.undo(),
    );
  }

  query(bytes: Uint8Array, context: RawQueryContext): Result<Uint8Array> {
    const framed = decodeFramed(bytes);
    const query = framed.ok ? decodeQuery(framed.value.body, this.#edition) : framed;
    if (!query.ok) return encodeError('invalid-query');
    const isOrdered = context.findMark === null;
    if (!mayAsk(context.client.role, query.value, isOrdered)) return encodeError('forbidden');
    const refusal = beginQuery(query.value, context, this.#edition);
    if (refusal !== null) return encodeError(refusal);
    return answered(
      () => (query.value.type === 'nothing' ? null : ask(query.value, context, stateIn(context))),
      writtenAnswer,
      () => undefined,
    );
  }
}

/** Returns the result of `work`, directly if it is synchronous, or the code with which it was refused. */
function answered<T>(
  work: () => Result<T>,
  written: (done: T) => Written,
  undo: () => void,
): Result<Uint8Array> {
  const answer = (done: T): Uint8Array => encodeFramedAnswer(written(done));
  const refuse = (error: unknown): Uint8Array => {
    undo();
    if (error instanceof Exhausted) return encodeError('busy');
    if (!(error instanceof Rejected)) throw error;
    return encodeFramedResult({ type: 'rejected', code: error.code, text: error.message });
  };
  try {
    const done = work();
    return done instanceof Promise ? done.then(answer).catch(refuse) : answer(done);
  } catch (error) {
    return refuse(error);
  }
}

function execute(
  command: Command,
  state: State,
  context: RawContext,
  edition: Edition,
): Result<Done> {
  const change = new Change(context.state, state, context.client.role);
  switch (command.type) {
    case 'piece':
      keep(command, context);
      return doneBy(change, []);
    case 'assemble': {
      const whole = assemble(command, context);
      if (!mayOrder(context.client.role, whole)) throw new Rejected('forbidden');
      const refusal = beginTransaction(whole, context, edition);
      if (refusal === 'busy') throw new Exhausted(STATE_KEY);
      if (refusal !== null) throw new Rejected(refusal);
      return execute(whole, state, context, edition);
    }
    case 'transaction':
      if (writesTwice([command.then, command.else], edition)) throw new Rejected('duplicate-key');
      if (hasPlain(command, context.sealed)) throw new Rejected('not-sealed');
      return withRanges(command, context, (ranges) =>
        doneBy(change, run(judge(command, ranges), ranges, change, edition)),
      );
    case 'grant':
      grant(command, context);
      return doneBy(change, []);
    case 'renew':
      return doneBy(change, [renew(command, context)]);
    case 'compact':
      compact(command.revision, state, context.state);
      return doneBy(change, []);
    case 'delete-some':
      return deleteSome(command.keys, context, change);
    case 'end':
      return endLease(command, context, change).then((steps) => doneBy(change, steps));
    case 'sweep':
      return sweep(command.from, state, context.state).then((isMore) =>
        doneBy(change, [isMore ? 1 : 0]),
      );
  }
}

function doneBy(change: Change, steps: readonly number[]): Done {
  change.end();
  return { revision: change.revision, steps, next: null };
}

function withRanges<T>(
  transaction: Transaction,
  context: RawQueryContext,
  work: (ranges: Ranges) => T,
): Result<T> {
  const ranges = rangesOf(transaction);
  // A transaction without ranges runs synchronously.
  return ranges.length === 0 ? work(new Ranges(context)) : Ranges.read(ranges, context).then(work);
}

/** W5: deletes as many keys as one command may. */
async function deleteSome(keys: Keys, context: RawContext, change: Change): Promise<Done> {
  if (!keys.isRange) return doneBy(change, [change.delete(keys.key) ? 1 : 0]);
  const { found, next } = await readRange(keys, context, READS_MAX);
  for (const { key } of found) change.delete(key);
  return { ...doneBy(change, [found.length]), next };
}

function stateFrom(record: Uint8Array | null): State {
  return record === null ? EMPTY : read(STATE_KEY, STATE, record);
}

export function stateIn({ state }: Pick<RawQueryContext, 'state'>): State {
  return stateFrom(state.find(atState));
}

/**
 * Answers a query from this process, without encoding. `state` comes from `readRevisionState`. @throws Rejected,
 * Exhausted
 */
export function answerTo(
  query: Question,
  context: RawQueryContext,
  edition: Edition,
  state: State,
): Result<Answer> {
  const refusal = beginQuery(query, context, edition);
  if (refusal !== null) throw new Rejected(refusal);
  return ask(query, context, state);
}

function ask(query: Question, context: RawQueryContext, state: State): Result<Answer> {
  switch (query.type) {
    case 'state':
      return { type: 'state', ...state };
    case 'range':
      return readKeys(query, context, state);
    case 'history':
      return readHistory(query, context, state);
    case 'writes':
      return readWrites(query, context, state);
    case 'judge':
      return withRanges(query.transaction, context, (ranges) => {
        const steps = branchesOf(judge(query.transaction, ranges));
        return { type: 'judge', ...state, steps };
      });
    case 'leases':
      return readLeases(query, context, state);
    case 'lease':
      return readLease(query, context, state);
  }
}

export function etcdMachine(edition: Edition): RawMachine {
  return new EtcdMachine(edition);
}

/**
 * Q1: how much a record counts against the quota. Each write with a value counts until compaction has removed it.
 * Deletions and index records do not count, so a client that has no space left can still delete. Pieces are bounded for
 * each client (W5).
 */
function sizeOf(at: Uint8Array, record: Uint8Array): RecordSize | null {
  if (at[0] === SPACE.write) {
    const { key, value } = read(at, WRITE, record);
    return value === null ? null : { key, bytes: key.length + value.length + RECORD_BYTES };
  }
  if (at[0] !== SPACE.lease) return null;
  const { prefix = '' } = read(at, LEASE, record);
  return { key: utf8(prefix), bytes: RECORD_BYTES };
}

type Of<T extends Command['type']> = Extract<Command, { readonly type: T }>;

/**
 * Stores the pieces of transactions that are larger than a request. Each client can store the pieces of only one
 * transaction, which bounds what crashed senders leave behind.
 */
function keep({ of, place, bytes }: Of<'piece'>, { state, client }: RawContext): void {
  state.put(pieceKey(client.id, place), recordOf(PIECE, { of, bytes }));
}

function assemble({ of, pieces }: Of<'assemble'>, { state, client }: RawContext): Transaction {
  const parts: Uint8Array[] = [];
  for (let place = 0; place < pieces; place++) {
    const at = pieceKey(client.id, place);
    const piece = find(state, at, PIECE);
    // Another process with the same client key has sent a piece of its own in the meantime.
    if (piece?.of !== of) throw new Rejected('pieces-missing');
    parts.push(piece.bytes);
    state.delete(at);
  }
  const whole = decodeCommand(concatBytes(...parts), 2);
  if (!whole.ok || whole.value.type !== 'transaction') throw new Rejected('no-transaction');
  return whole.value;
}
