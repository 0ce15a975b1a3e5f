/**
 * A reference model of the key-value state machine, built from plain maps. Tests compare the real state machine with
 * it, and so do `LinearizabilityChecker` in every simulated run, and the clients of the attack lab.
 */
import { toHex, fromHex, compareBytes } from '../../../../src/base/bytes.ts';
import { limits } from '../../../../src/base/limits.ts';
import type {
  KeyValueCommand,
  TransactionCompare,
  KeyValueOperation,
} from '../../../../src/key-value/command.ts';
import { findForbiddenRange } from '../../../../src/key-value/permission.ts';
import type {
  OperationResult,
  KeyValueResult,
  ScanResult,
} from '../../../../src/key-value/result.ts';
import {
  COUNTER_MAX,
  COUNTER_MIN,
  type ExpiringValue,
  type KeyValueItem,
  type ValueWithTtl,
  type Revision,
  type Value,
} from '../../../../src/key-value/value.ts';
import { errorResult } from '../../../../src/machine/error-result.ts';

export interface KeyValueModelItem extends ExpiringValue {
  readonly revision: Revision;
}

export interface KeyValueModelRequest {
  readonly client: string;
  readonly session?: string | undefined;
  readonly role: string;
  readonly first: bigint;
  readonly acknowledged: bigint;
  readonly digest: string;
  /** The commands; null for bytes that are not a command. */
  readonly commands: readonly (KeyValueCommand | null)[];
}

export interface KeyValueModelOutcome {
  /**
   * The index of the entry that executed the request, which is an earlier entry if the request is a repeat. It is 0 if
   * the request was rejected without being executed.
   */
  readonly index: number;
  readonly results: readonly KeyValueResult[];
}

interface ExecutedRequest {
  readonly last: bigint;
  readonly digest: string;
  readonly outcome: KeyValueModelOutcome;
}

const same = (a: Value, b: Value): boolean =>
  typeof a === 'bigint' || typeof b === 'bigint' ? a === b : compareBytes(a, b) === 0;

const below = (a: Value, b: Value): boolean =>
  typeof a === 'bigint'
    ? typeof b === 'bigint' && a < b
    : typeof b !== 'bigint' && compareBytes(a, b) < 0;

const earlier = (a: Revision, b: Revision): boolean =>
  a.index < b.index || (a.index === b.index && a.order < b.order);

/** C2: the executed requests of one client session, kept to detect repeats. */
class Session {
  /** The requests whose results a client may still ask for, keyed by each of their sequence numbers. */
  readonly used: Map<bigint, ExecutedRequest> = new Map<bigint, ExecutedRequest>();
  highest = 0n;
  floor: bigint;

  constructor(floor: bigint) {
    this.floor = floor;
  }

  get requests(): readonly ExecutedRequest[] {
    return [...new Set(this.used.values())];
  }

  forget(upTo: bigint): void {
    this.floor = upTo;
    for (const [number, { last }] of this.used) if (last <= upTo) this.used.delete(number);
  }
}

/**
 * The sessions of one client: a default session under the empty name, and one session for each process that uses the
 * client's key.
 */
class Client {
  readonly sessions: Map<string, Session> = new Map([['', new Session(0n)]]);
  /** The sequence number at which the client's newest process began. */
  newest = 0n;
  /** The highest sequence number of any session that has been evicted. */
  forgotten = 0n;

  /** The acknowledged sequence number of the default session, and the highest executed one of any session. */
  get numbers(): { readonly acknowledged: bigint; readonly executed: bigint } {
    const sessions = [...this.sessions.values()];
    const all = [this.newest, this.forgotten, ...sessions.map(({ highest }) => highest)];
    const executed = all.reduce((a, b) => (a > b ? a : b));
    return { acknowledged: sessions[0]?.floor ?? 0n, executed };
  }

  /**
   * Forgets old results. The number of results is limited for each process, and for all processes of a client together.
   */
  forget(session: Session): void {
    const lasts = session.requests.map(({ last }) => last).sort((a, b) => (a < b ? -1 : 1));
    const oldest = lasts.at(-limits.processRequestsMax - 1);
    if (oldest !== undefined) session.forget(oldest);
    const processes = [...this.sessions].filter(([name]) => name !== '');
    const count = processes.reduce((sum, [, { requests }]) => sum + requests.length, 0);
    if (count <= limits.clientRequestsMax) return;
    const [least] = processes.sort(
      ([a, one], [b, other]) => Number(one.highest - other.highest) || (a < b ? -1 : 1),
    );
    const [name, { highest }] = least as [string, Session];
    this.sessions.delete(name);
    if (highest > this.forgotten) this.forgotten = highest;
  }
}

export class KeyValueModel {
  cells: Map<string, KeyValueModelItem> = new Map<string, KeyValueModelItem>();
  /** The writes and deletions of the last entry's commands, in order. */
  written: (readonly [key: string, cell: KeyValueModelItem | null])[] = [];
  readonly clients: Map<string, Client> = new Map<string, Client>();
  #index = 0;
  #order = 0;
  #nowMs = 0;

  /**
   * Executes the requests of one entry. `forgotten` lists the clients that the entry removes, and `nowMs` is the
   * entry's timestamp.
   */
  applyEntry(
    requests: readonly KeyValueModelRequest[],
    forgotten: readonly string[] = [],
    index: number = this.#index + 1,
    nowMs = 0,
  ): readonly KeyValueModelOutcome[] {
    this.#index = index;
    this.#order = 0;
    this.#nowMs = nowMs;
    this.written = [];
    // X1: values that expire at this entry's timestamp are deleted before its commands run.
    for (const [key, cell] of this.cells) if (this.#isOver(cell)) this.cells.delete(key);
    const outcomes = requests.map((request) => this.#request(request));
    for (const client of forgotten) this.clients.delete(client);
    return outcomes;
  }

  /** Executes one command of a writer, without a session. `order` counts the earlier writes of its entry. */
  execute(
    command: KeyValueCommand,
    { index, order, nowMs }: Revision & { readonly nowMs: number },
  ): KeyValueResult {
    this.applyEntry([], [], index, nowMs);
    this.#order = order;
    return this.#run(command, 'writer');
  }

  #request(request: KeyValueModelRequest): KeyValueModelOutcome {
    const { session: name = '', first, acknowledged, commands, digest } = request;
    const isOfProcess = name !== '';
    const client = this.clients.get(request.client) ?? new Client();
    this.clients.set(request.client, client);
    const session = client.sessions.get(name) ?? new Session(client.forgotten);
    const numbers = commands.map((_, i) => first + BigInt(i));
    const last = numbers.at(-1);
    const voided = (code: 'too-old' | 'sequence-reused' | 'invalid-request' | 'superseded') => {
      return { index: 0, results: [errorResult(code)] };
    };
    const isNumbered = isOfProcess
      ? first > acknowledged
      : last !== undefined && last <= acknowledged + 256n;
    if (last === undefined || last >= 2n ** 64n || numbers.length > 256 || !isNumbered)
      return voided('invalid-request');
    if (first <= session.floor) return voided('too-old');
    const before = session.used.get(first);
    if (before?.digest === digest) return before.outcome;
    if (numbers.some((number) => session.used.has(number))) return voided('sequence-reused');
    if (isOfProcess && first <= client.newest) return voided('superseded');
    if (isOfProcess && !client.sessions.has(name) && acknowledged > client.newest)
      client.newest = acknowledged;
    const results = commands.map((command) => this.#run(command, request.role));
    const outcome = { index: this.#index, results };
    const used: ExecutedRequest = { last, digest, outcome };
    for (const number of numbers) session.used.set(number, used);
    if (last > session.highest) session.highest = last;
    client.sessions.set(name, session);
    if (acknowledged > session.floor) session.forget(acknowledged);
    if (isOfProcess) client.forget(session);
    return outcome;
  }

  #run(command: KeyValueCommand | null, role: string): KeyValueResult {
    if (command === null) return errorResult('invalid-command');
    if (findForbiddenRange(command, role) !== null) return errorResult('forbidden');
    if (command.type === 'scan') return this.scan(command.start, command.end, command.limit);
    if (command.type !== 'transaction') return this.#operate(command);
    const [cells, order] = [new Map(this.cells), this.#order];
    const { length: written } = this.written;
    const succeeded = command.compares.every((compare) => this.#holds(compare));
    const results: OperationResult[] = [];
    for (const [operation, item] of (succeeded ? command.then : command.else).entries()) {
      const result = this.#operate(item);
      if (result.type === 'error') {
        this.cells = cells;
        this.written.length = written;
        this.#order = order;
        return { ...result, operation };
      }
      results.push(result as OperationResult);
    }
    return { type: 'transaction', succeeded, results };
  }

  #isOver({ expiresAtMs = Infinity }: ExpiringValue): boolean {
    return expiresAtMs <= this.#nowMs;
  }

  #set(key: string, cell: KeyValueModelItem | null): void {
    this.written.push([key, cell]);
    if (cell === null) this.cells.delete(key);
    else this.cells.set(key, cell);
  }

  #write(key: Uint8Array, { value, expiresAtMs: at, ttlMs }: ValueWithTtl): Revision {
    const revision = { index: this.#index, order: this.#order++ };
    const expiresAtMs = ttlMs === undefined ? at : this.#nowMs + ttlMs;
    const cell = { value, revision, ...(expiresAtMs === undefined ? {} : { expiresAtMs }) };
    this.#set(toHex(key), this.#isOver(cell) ? null : cell);
    return revision;
  }

  #operate(operation: KeyValueOperation): KeyValueResult {
    const cell = this.cells.get(toHex(operation.key)) ?? null;
    switch (operation.type) {
      case 'put':
        return { type: 'put', revision: this.#write(operation.key, operation) };
      case 'get':
        return { type: 'get', found: cell };
      case 'delete':
        if (cell !== null) this.#order++;
        this.#set(toHex(operation.key), null);
        return { type: 'delete', existed: cell !== null };
      case 'increment': {
        const { value: before, expiresAtMs } = cell ?? { value: 0n };
        if (typeof before !== 'bigint') return errorResult('not-a-counter');
        const value = before + operation.by;
        if (value > COUNTER_MAX || value < COUNTER_MIN) return errorResult('counter-overflow');
        return {
          type: 'increment',
          value,
          revision: this.#write(operation.key, { value, expiresAtMs }),
        };
      }
    }
  }

  #holds(compare: TransactionCompare): boolean {
    const cell = this.cells.get(toHex(compare.key));
    if (compare.type === 'exists') return (cell !== undefined) === compare.exists;
    const none = { index: 0, order: 0 };
    let [equal, less, greater] = [false, false, false];
    if (compare.type === 'revision') {
      less = earlier(cell?.revision ?? none, compare.revision);
      greater = earlier(compare.revision, cell?.revision ?? none);
      equal = !less && !greater;
    } else if (cell !== undefined) {
      equal = same(cell.value, compare.value);
      less = below(cell.value, compare.value);
      greater = below(compare.value, cell.value);
    }
    return { equal, 'not-equal': !equal, less, greater }[compare.relation];
  }

  scan(start: Uint8Array, end: Uint8Array | null, limit: number): ScanResult {
    const all: KeyValueItem[] = [...this.cells]
      .map(([hex, cell]) => ({ key: fromHex(hex) as Uint8Array, ...cell }))
      .filter(({ key }) => compareBytes(key, start) >= 0)
      .filter(({ key }) => end === null || compareBytes(key, end) < 0)
      .sort((a, b) => compareBytes(a.key, b.key));
    return { type: 'scan', items: all.slice(0, limit), next: all[limit]?.key ?? null };
  }
}
