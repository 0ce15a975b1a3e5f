/**
 * Proposes the commands of etcd clients to the cluster (W10). The client's window decides how many are outstanding.
 * The client's own queue is kept short, and the rest waits here, where renewals can pass it (W23) and where a command
 * can be dropped without abandoning a request (W24).
 */
import { randomBytes } from 'node:crypto';
import { partitionPoint } from '../../../base/collections.ts';
import { limits } from '../../../base/limits.ts';
import { TangaroaError } from '../../../client/errors.ts';
import {
  decodeCommandResult,
  encodeEtcdCommand,
  type EtcdCommandResult,
  type UnsplitEtcdCommand,
} from '../../machine/command.ts';
import type { EtcdTransaction } from '../../machine/transaction-layout.ts';
import { writesKeyTwice } from '../../machine/overlap.ts';
import { writesUnsealedValue } from '../../machine/permission.ts';
import { transactionRanges } from '../../machine/ranges.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { CALL_CANCELLED, EtcdError, etcdError } from '../errors.ts';
import type { ClusterClient } from '../ports.ts';
import type { EtcdServerSizes } from '../sizes.ts';
import { CallQueue } from './call-queue.ts';
import type { EtcdStateReader } from './state-reader.ts';
import { buildGuardedTransaction } from './sealed-compares.ts';
import { sleepOnClock, REAL_SERVER_CLOCK, CALL_TIMEOUT_MS, type ServerClock } from './clock.ts';

/**
 * C6: after a command has timed out, this server's reads need the log, too. So a command with this timeout outlasts any
 * stall, unless another write is abandoned meanwhile.
 */
export const PATIENT_TIMEOUT_MS: number = 7 * 86_400_000;
/** The base delay before retrying a command that the cluster did not execute. */
const RETRY_MS = 20;
const TRIES_MAX = 10;
/** The client gets this many windows of writes: one to send, and its next request. */
const WINDOWS = 1.5;
const WINDOW_BYTES_MAX: number = limits.clientQueueBytesMax / 2;
/** The client's window also counts results, which have about this size. */
const RESULT_BYTES = 32;
/**
 * W23: a command that scans is short, but may delete a thousand keys (W5). So only as many are outstanding as the cluster
 * has executed in the last period, within these bounds. A fixed number would limit quick ones over a long distance.
 */
const SCANS = { min: 32, max: 256, periodMs: 500 } as const;

function mayScan(command: UnsplitEtcdCommand): boolean {
  if (command.type === 'transaction') return transactionRanges(command).length > 0;
  return command.type === 'end' || (command.type === 'delete-some' && command.keys.isRange);
}

function wasNotApplied(error: unknown): error is TangaroaError {
  return error instanceof TangaroaError && error.outcome === 'not-applied';
}

/**
 * Whether the command failed for lack of budget. A retry may succeed, because other commands in the same request or
 * entry may have used up the budget.
 */
function exceededBudget(error: unknown): boolean {
  return wasNotApplied(error) && (error.code === 'overloaded' || error.code === 'command-failed');
}

export class CommandProposer {
  readonly #client: Pick<ClusterClient, 'propose' | 'known' | 'windowBytes'>;
  readonly #state: EtcdStateReader;
  readonly #time: ServerClock;
  readonly #writes: CallQueue;
  readonly #pieces = new LargeTransactionSender();
  /** When the cluster answered the last commands that scan, oldest first. */
  readonly #scannedMs: number[] = [];
  /** For each outstanding command with `PATIENT_TIMEOUT_MS`, the function that gives it the timeout of a call. */
  readonly #patient = new Set<() => void>();

  constructor(
    client: Pick<ClusterClient, 'propose' | 'known' | 'windowBytes'>,
    state: EtcdStateReader,
    time: ServerClock = REAL_SERVER_CLOCK,
  ) {
    this.#client = client;
    this.#state = state;
    this.#time = time;
    this.#writes = new CallQueue(() => this.#capacityBytes, time);
  }

  get #capacityBytes(): number {
    return WINDOWS * (this.#client.windowBytes ?? WINDOW_BYTES_MAX);
  }

  /** The part of the capacity that a command takes if it scans. */
  get #scanBytes(): number {
    const sinceMs = this.#time.now() - SCANS.periodMs;
    const recent = this.#scannedMs.length - partitionPoint(this.#scannedMs, (ms) => ms < sinceMs);
    return Math.ceil(this.#capacityBytes / Math.max(SCANS.min, recent));
  }

  #countScan(): void {
    if (this.#scannedMs.push(this.#time.now()) > SCANS.max) this.#scannedMs.shift();
  }

  /**
   * Executes a command through the log. Later reads wait until this node has applied it, so that clients read their own
   * writes (W10). The server's own work passes no `caller`. Like renewals, it waits behind no write, so the code
   * that orders it must bound it (W23). @throws EtcdError or TangaroaError
   */
  execute(
    command: UnsplitEtcdCommand,
    caller?: WaitingEtcdCaller,
    timeoutMs: number = CALL_TIMEOUT_MS,
  ): Promise<EtcdCommandResult> {
    const comparesSealed =
      command.type === 'transaction' && this.#state.sealing.comparesSealedValues(command);
    return comparesSealed
      ? this.#compareLocally(command, caller)
      : this.#send(command, caller, timeoutMs);
  }

  /** W21: evaluates the transaction's compares on this server, because nodes cannot compare sealed values. */
  async #compareLocally(
    transaction: EtcdTransaction,
    caller: WaitingEtcdCaller | undefined,
  ): Promise<EtcdCommandResult> {
    // Checks both branches for duplicate keys here, because the nodes receive only the chosen branch.
    if (writesKeyTwice([transaction.then, transaction.else], 3)) throw etcdError('duplicate-key');
    const until = this.#time.now() + CALL_TIMEOUT_MS;
    for (let tries = 1; this.#time.now() < until; tries++) {
      const view = this.#state.view(tries === 1 ? 'known' : 'newest', caller);
      const { transaction: chosen, stepsOf } = await buildGuardedTransaction(view, transaction);
      const done = await this.#send(chosen, caller);
      const steps = stepsOf(done.steps);
      if (steps !== null) return { ...done, steps };
      // W18: a compared key has changed, so this attempt wrote nothing and does not count as a write.
      countWrites(caller, -1);
      // Only one of several racing transactions succeeds, so the others back off with jitter.
      if (tries > 1) await sleepOnClock(this.#time, RETRY_MS * tries * this.#time.random());
    }
    throw etcdError('busy');
  }

  async #send(
    plain: UnsplitEtcdCommand,
    caller: WaitingEtcdCaller | undefined,
    timeoutMs: number = CALL_TIMEOUT_MS,
  ): Promise<EtcdCommandResult> {
    const { sealed = [] } = this.#client.known ?? {};
    const command = plain.type === 'transaction' ? this.#state.sealing.seal(plain, sealed) : plain;
    const bytes = encodeEtcdCommand(command);
    const untilMs = this.#time.now() + timeoutMs;
    // W18: a call that has ended must not begin its first write, because the caller may have been told that nothing was
    // executed. A call that has already written continues (W5), but each renewal of a stream stands alone.
    const hasBegun = (caller?.writes ?? 0) > 0 && command.type !== 'renew';
    const waiter = hasBegun ? { isOver: false, connection: caller?.connection } : caller;
    const isQueued = waiter !== undefined && command.type !== 'renew';
    const isScan = isQueued && mayScan(command);
    let weight = bytes.length + RESULT_BYTES;
    const weigh = (): number => (weight = Math.max(weight, isScan ? this.#scanBytes : 0));
    const turn = isQueued ? this.#writes.enter(waiter, { weigh, hasBegun, untilMs }) : null;
    if (turn !== null) await turn;
    const isPatient = timeoutMs === PATIENT_TIMEOUT_MS;
    const propose = (one: Uint8Array): Answer =>
      isPatient ? this.#proposePatiently(one, untilMs) : this.#propose(one, untilMs, waiter);
    try {
      if (waiter?.isOver === true) throw CALL_CANCELLED;
      // Q4: a plaintext value must not leave this process, because nodes would store its log entry even though they
      // reject the command.
      const required = this.#client.known?.sealed ?? [];
      if (command.type === 'transaction' && writesUnsealedValue(command, required))
        throw etcdError('not-sealed');
      if (command.type === 'transaction') this.#state.sealing.checkCompares(command);
      countWrites(caller, 1);
      const { index, result } = await this.#pieces.send(bytes, propose, this.#state.sizes);
      if (isScan) this.#countScan();
      const done = decodeCommandResult(result);
      if (!done.ok)
        throw new EtcdError('INTERNAL', `etcdserver: unreadable result: ${done.reason}`);
      // W6: the answer comes before the commit, which can stall. No read needs to wait for an expiry that ended nothing.
      const isEmpty = command.type === 'end' && isPatient && done.value.steps.length === 0;
      if (!isEmpty) this.#state.wrote(Number(index), done.value.revision);
      return done.value;
    } catch (error) {
      if (wasNotApplied(error)) countWrites(caller, -1);
      else if (error instanceof TangaroaError && !isPatient) this.#onAbandoned();
      if (isScan && wasNotApplied(error) && error.code === 'rejected') this.#countScan();
      throw error;
    } finally {
      if (isQueued) this.#writes.leave(waiter, weight);
    }
  }

  /**
   * W6: once a write is abandoned, reads need the log anyway (C6). A command that waited on would hold up later writes. If
   * it shares a request with the abandoned write, the client would also keep sending that write.
   */
  #onAbandoned(): void {
    for (const shortenTimeout of this.#patient) shortenTimeout();
    this.#patient.clear();
  }

  async #proposePatiently(command: Uint8Array, untilMs: number): Answer {
    const giveUp = new AbortController();
    // With less time than a call, no command would be answered while slow disks let other writes time out.
    const earliestMs = this.#time.now() + CALL_TIMEOUT_MS;
    let stopTimer = (): void => undefined;
    const shortenTimeout = (): void => {
      const leftMs = Math.max(0, earliestMs - this.#time.now());
      stopTimer = this.#time.after(leftMs, () => giveUp.abort());
    };
    this.#patient.add(shortenTimeout);
    try {
      return await this.#propose(command, untilMs, undefined, giveUp.signal);
    } finally {
      this.#patient.delete(shortenTimeout);
      stopTimer();
    }
  }

  async #propose(
    command: Uint8Array,
    untilMs: number,
    caller: WaitingEtcdCaller | undefined,
    signal?: AbortSignal,
  ): Answer {
    for (let tries = 1; ; tries++) {
      // The caller may have left before a repeat, or before a piece of a large transaction.
      if (caller?.isOver === true) throw CALL_CANCELLED;
      try {
        const timeoutMs = Math.max(1, Math.ceil(untilMs - this.#time.now()));
        return await this.#client.propose(command, { timeoutMs, ...(signal && { signal }) });
      } catch (error) {
        if (!exceededBudget(error) || tries === TRIES_MAX || this.#time.now() > untilMs)
          throw error;
        await sleepOnClock(this.#time, RETRY_MS * tries * this.#time.random());
      }
    }
  }
}

function countWrites(caller: WaitingEtcdCaller | undefined, change: number): void {
  if (caller !== undefined) caller.writes = (caller.writes ?? 0) + change;
}

type Answer = ReturnType<ClusterClient['propose']>;
type Propose = (command: Uint8Array) => Answer;

/** etcd's limit for a request, 1.5 MiB. */
const TRANSACTION_BYTES_MAX = 1_572_864;

/** W5: splits a transaction into pieces if it does not fit into one client request. */
class LargeTransactionSender {
  /**
   * Settles when the current transaction has been sent. The next one waits for it, because the state machine stores the
   * pieces of only one transaction per client.
   */
  #last: Promise<unknown> = Promise.resolve();

  /** Proposes a command, in pieces if necessary. @throws EtcdError if the command exceeds etcd's size limit */
  send(command: Uint8Array, propose: Propose, sizes: EtcdServerSizes): Answer {
    if (command.length <= sizes.commandBytesMax) return propose(command);
    if (command.length > TRANSACTION_BYTES_MAX) return Promise.reject(etcdError('too-large'));
    const sent = this.#last.then(() => sendAll(command, propose, sizes.pieceBytesMax));
    this.#last = sent.catch(() => undefined);
    return sent;
  }
}

async function sendAll(command: Uint8Array, propose: Propose, pieceBytesMax: number): Answer {
  const of = randomBytes(8).readBigInt64BE();
  let pieces = 0;
  try {
    for (let at = 0; at < command.length; at += pieceBytesMax) {
      const bytes = command.subarray(at, at + pieceBytesMax);
      await propose(encodeEtcdCommand({ type: 'piece', of, place: pieces++, bytes }));
    }
    return await propose(encodeEtcdCommand({ type: 'assemble', of, pieces }));
  } catch (error) {
    // A cluster that an earlier release created does not support pieces.
    const isUnknown = error instanceof TangaroaError && error.code === 'incompatible';
    throw isUnknown ? etcdError('too-large') : error;
  }
}
