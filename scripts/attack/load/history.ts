/**
 * Checks every answer that a client accepts against the simulator's sequential model (C2, C3, C5), and keeps what the
 * nodes must hold in the end. Linearizability is local, so each sequence of the workload has a small model of its own.
 */
import { compareBytes, equalBytes, fromHex, fromUtf8, toHex } from '../../../src/base/bytes.ts';
import { sanitize } from '../../../src/base/text.ts';
import {
  isReadCommand,
  resultToAnswer,
  type AnswerByCommandType,
} from '../../../src/client/answers.ts';
import { commandNotExecutedError } from '../../../src/client/error-messages.ts';
import type { TangaroaError, TangaroaErrorCode } from '../../../src/client/errors.ts';
import { formatRevision } from '../../../src/client/readable.ts';
import type { KeyValueCommand } from '../../../src/key-value/command.ts';
import type { KeyValueResult } from '../../../src/key-value/result.ts';
import type { Value } from '../../../src/key-value/value.ts';
import type { KeyValueModel, KeyValueModelItem } from '../../sim/simulator/checkers/model.ts';
import { LOAD_TTL_MS } from './workload.ts';

export type LoadAnswer = AnswerByCommandType[KeyValueCommand['type']];

export interface AnswerCheckResult {
  readonly checked: number;
  /** Those of them about keys that several clients share. Absent if no client has competed for one. */
  readonly shared?: number;
  /** Answers that differ from the model's. */
  readonly wrong: number;
  readonly examples: readonly string[];
  /** The first answer whose place in the log contradicts that of another; null if there is none. */
  readonly misordered: string | null;
}

export interface ExpectedRecord {
  /** Null if a client has deleted the key. */
  readonly item: KeyValueModelItem | null;
  /** For a value with a TTL: when the client sent the write, and when it got the answer, since 1970. */
  readonly during?: readonly [sentMs: number, answeredMs: number];
}

/** A command in flight. Exactly one of its methods is called. */
export interface PendingCommand {
  /** Returns whether the cluster has executed the command, so that its sequence can go on. */
  failed(error: TangaroaError): boolean;
  answered(answer: LoadAnswer): void;
}

/** The errors that report a lack of service. */
const UNAVAILABLE: readonly TangaroaErrorCode[] = [
  'no-quorum',
  'timeout',
  'overloaded',
  'closed',
  'diverged',
];
const EXAMPLES = 3;
const SHOWN_CHARACTERS = 60;

/** Whether an error is the cluster's answer, which may be false. */
export function isClusterAnswer({ code, outcome }: TangaroaError): boolean {
  return !UNAVAILABLE.includes(code) && outcome !== 'unknown';
}

export class ClientHistory {
  /** By key, in hexadecimal. */
  readonly records: Map<string, ExpectedRecord> = new Map<string, ExpectedRecord>();
  /** What a key holds instead if a write without an answer took effect; null for a deletion. */
  readonly alternatives: Map<string, Value | null> = new Map<string, Value | null>();
  /** The acknowledged writes, by the index that their answers name. */
  readonly writesByIndex: Map<number, KeyValueCommand[]> = new Map<number, KeyValueCommand[]>();
  readonly #examples: string[] = [];
  readonly #revisions = new Set<bigint>();
  #checked = 0;
  #wrong = 0;
  #misordered: string | null = null;
  /** The highest index in any answer so far. */
  #highest = 0n;

  get result(): AnswerCheckResult {
    const [checked, wrong] = [this.#checked, this.#wrong];
    return { checked, wrong, examples: this.#examples, misordered: this.#misordered };
  }

  /** Call this just before a command is sent. `model` belongs to its sequence, and `onWrong` learns of a wrong answer. */
  begin(model: KeyValueModel, command: KeyValueCommand, onWrong?: () => void): PendingCommand {
    const [sentMs, place] = [Date.now(), this.beginInLog(command)];
    const compare = (difference: string | null): void => {
      this.#checked++;
      if (difference === null) return;
      if (this.#wrong++ < EXAMPLES)
        this.#examples.push(`${describeCommand(command)}: ${difference}`);
      onWrong?.();
    };
    return {
      answered: (answer) => {
        compare(executeAndCompare(model, command, answer));
        place(answer);
        if (isReadCommand(command.type)) return;
        for (const [key, item] of model.written) {
          const isDated =
            item?.expiresAtMs === datedExpiryOf(answer) && item?.expiresAtMs !== undefined;
          this.records.set(key, isDated ? { item, during: [sentMs, Date.now()] } : { item });
        }
      },
      failed: (error) => {
        const { code, outcome } = error;
        const isAnswer = isClusterAnswer(error);
        const result = model.execute(command, { index: 0, order: 0, nowMs: sentMs });
        const right = result.type === 'error' ? commandNotExecutedError(result).code : 'a result';
        if (isAnswer) compare(code === right ? null : `the error ${code}, not ${right}`);
        if (isAnswer || outcome !== 'not-applied')
          for (const [key, item] of model.written) this.alternatives.set(key, item?.value ?? null);
        return code === right;
      },
    };
  }

  /** Call this just before a command is sent. The returned function checks and records its place in the log. */
  beginInLog(command: KeyValueCommand): (answer: LoadAnswer) => void {
    const floor = this.#highest;
    return (answer) => {
      this.#checkOrder(command, answer, floor);
      if (isReadCommand(command.type)) return;
      const writes = this.writesByIndex.get(Number(answer.index)) ?? [];
      writes.push(command);
      this.writesByIndex.set(Number(answer.index), writes);
    };
  }

  /** Adds the result of checking the keys that several clients share. */
  addSharedFindings(checked: number, wrong: readonly string[]): void {
    this.#checked += checked;
    this.#wrong += wrong.length;
    this.#examples.push(...wrong.slice(0, EXAMPLES - this.#examples.length));
  }

  /** The log's order must agree with real time, and no two writes have the same place in it. */
  #checkOrder(command: KeyValueCommand, answer: LoadAnswer, floor: bigint): void {
    const { index } = answer;
    if (index < (isReadCommand(command.type) ? floor : floor + 1n))
      this.#misordered ??= `${describeCommand(command)} has index ${index}, but was sent after an answer with index ${floor}`;
    if (index > this.#highest) this.#highest = index;
    for (const revision of writtenRevisions(answer, command)) {
      if (this.#revisions.has(revision))
        this.#misordered ??= `${describeCommand(command)} has revision ${formatRevision(revision)}, like another write`;
      this.#revisions.add(revision);
    }
  }
}

/** Executes a command on the model. Says how the answer differs from the model's result; null if it does not. */
export function executeAndCompare(
  model: KeyValueModel,
  command: KeyValueCommand,
  answer: LoadAnswer,
): string | null {
  const result = execute(model, command, answer);
  const { index, verified, node } = answer;
  const right = resultToAnswer(command.type, result, { index, verified, node });
  return right === null ? 'it succeeded, but should have failed' : firstDifference(answer, right);
}

/** A page may end early, when its entry's budget of reads is spent. It then must be complete up to its `next`. */
function execute(
  model: KeyValueModel,
  command: KeyValueCommand,
  answer: LoadAnswer,
): KeyValueResult {
  if (command.type === 'scan' && 'items' in answer && answer.items.length < command.limit) {
    const { start, end, limit } = command;
    const { next } = answer;
    if (
      next !== null &&
      compareBytes(start, next) <= 0 &&
      (end === null || compareBytes(next, end) < 0)
    )
      return { ...model.scan(start, next, limit), next };
  }
  return model.execute(command, placeOf(answer, earliestTimeOf(model, command, answer)));
}

/** A get reveals no timestamp. It may find a short-lived value expired or not, but none comes back. */
function earliestTimeOf(
  model: KeyValueModel,
  command: KeyValueCommand,
  answer: LoadAnswer,
): number {
  if (command.type !== 'get' || !('value' in answer) || answer.value !== null) return 0;
  const { expiresAtMs = Infinity } = model.cells.get(toHex(command.key)) ?? {};
  return expiresAtMs < Date.now() + LOAD_TTL_MS / 2 ? expiresAtMs : 0;
}

export function writtenRevisions(
  answer: LoadAnswer,
  { type }: Pick<KeyValueCommand, 'type'>,
): bigint[] {
  if ('results' in answer)
    return answer.results.flatMap((one) =>
      one.type === 'put' || one.type === 'increment' ? [one.revision] : [],
    );
  return type !== 'get' && 'revision' in answer ? [answer.revision] : [];
}

/**
 * The cluster chooses a command's place in the log and its timestamp, so the model takes them from the answer. If they
 * are false, they differ from later answers, or from what the nodes hold.
 */
function placeOf(answer: LoadAnswer, undatedMs: number): Parameters<KeyValueModel['execute']>[1] {
  const [revision = 0n] = writtenRevisions(answer, { type: 'put' });
  const expiresAtMs = datedExpiryOf(answer);
  return {
    index: Number(answer.index),
    order: Number(BigInt.asUintN(32, revision)),
    nowMs: expiresAtMs === undefined ? undatedMs : expiresAtMs - LOAD_TTL_MS,
  };
}

/** The expiry of the value that a transaction of the workload writes and reads first, to reveal its timestamp. */
function datedExpiryOf(answer: LoadAnswer): number | undefined {
  const [, dated] = 'results' in answer ? answer.results : [];
  return dated?.type === 'get' ? dated.expiresAtMs : undefined;
}

export function describeCommand(command: KeyValueCommand): string {
  if (command.type === 'scan') return `scan ${show(command.start)}`;
  const key =
    command.type === 'transaction' ? (command.compares[0] ?? command.then[0])?.key : command.key;
  return `${command.type} ${show(key)}`;
}

export function keyText(hex: string): string {
  return show(fromHex(hex));
}

/** Names the first field in which two values differ, with both its values; null if they are equal. */
export function firstDifference(is: unknown, right: unknown, field = ''): string | null {
  if (is instanceof Uint8Array && right instanceof Uint8Array && equalBytes(is, right)) return null;
  if (Array.isArray(is) && Array.isArray(right) && is.length !== right.length)
    return `${field} has ${is.length} elements, not ${right.length}`;
  if (!isRecord(is) || !isRecord(right))
    return is === right ? null : `${field} is ${show(is, field)}, not ${show(right, field)}`;
  for (const name of Object.keys({ ...right, ...is })) {
    const path = Array.isArray(is) ? `${field}[${name}]` : field === '' ? name : `${field}.${name}`;
    const difference = firstDifference(is[name], right[name], path);
    if (difference !== null) return difference;
  }
  return null;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}

/** An attacker chooses these texts, so they are quoted and short. */
function show(value: unknown, field = ''): string {
  if (value === undefined) return 'missing';
  if (typeof value === 'bigint')
    return field.endsWith('revision') ? formatRevision(value) : String(value);
  if (!(value instanceof Uint8Array)) return JSON.stringify(value);
  const text = (fromUtf8(value) ?? toHex(value)).replace(/ \.+$/u, '');
  return `"${sanitize(text.slice(0, SHOWN_CHARACTERS))}"`;
}
