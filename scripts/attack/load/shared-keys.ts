/**
 * Clients that compete for a few keys, so that a traitor has stale values, races and deletions to lie about. Their pace
 * is fixed, and the figures of throughput and latency leave them out.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fromUtf8, prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import { isReadCommand, revisionIndex, revisionOrder } from '../../../src/client/answers.ts';
import type { GetAnswer } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type {
  GetCommand,
  KeyValueCommand,
  KeyValueOperation,
  PutCommand,
  ScanCommand,
  TransactionCompare,
} from '../../../src/key-value/command.ts';
import { sendLoadCommand } from './client.ts';
import type { TimeInterval } from './figures.ts';
import {
  describeCommand,
  isClusterAnswer,
  type ClientHistory,
  type LoadAnswer,
} from './history.ts';
import { checkSharedHistory, type SharedOperation } from './shared-history.ts';

/** The shortest turn. The writers begin each turn together, so that they race, however slow the machine is. */
const TURN_MS = 100;
const READ_KEYS = ['a', 'b', 'count', 'lock'];
/** More than the keys of a set. */
const SCAN_LIMIT = 8;

export interface NamedClient {
  readonly name: string;
  readonly client: TangaroaClient;
}

export class SharedKeyLoad {
  /** From the answer to an increment until a watch reported a change, or the load ended. */
  readonly waits: TimeInterval[] = [];
  /** How many answers the check has covered, once `run` has ended. */
  checked = 0;
  readonly #writers: readonly NamedClient[];
  readonly #reader: NamedClient;
  readonly #history: ClientHistory;
  readonly #sets: SharedKeySet[] = [];
  #isOver = false;

  constructor(writers: readonly NamedClient[], reader: NamedClient, history: ClientHistory) {
    this.#writers = writers;
    this.#reader = reader;
    this.#history = history;
  }

  /** Runs until `end` is called, and then adds its findings to the history. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      const set = new SharedKeySet(`shared/${this.#sets.length}/`, this.#history, this.waits);
      this.#sets.push(set);
      await set.run(this.#writers, this.#reader);
    }
    // Only now, because the check would delay the other clients.
    for (const set of this.#sets) this.checked += set.check();
  }

  end(): void {
    this.#isOver = true;
    this.#sets.at(-1)?.leave();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#writers, this.#reader].map(({ client }) => client.close()));
  }

  /** Whether a write with an unknown outcome may have changed this record. */
  isUnknown(key: Uint8Array): boolean {
    return this.#sets.some((set) => set.isUnknown(key));
  }
}

/** A watch that waits for its next report. */
interface WaitingWatch {
  readonly sent: number;
  /** When a client learned of a change that the watch must report. */
  dueMs?: number;
}

/** The clients leave a set of keys at the first write whose outcome is unknown, because so is the state from then on. */
class SharedKeySet {
  readonly #prefix: string;
  readonly #history: ClientHistory;
  readonly #waits: TimeInterval[];
  readonly #operations: SharedOperation[] = [];
  readonly #errors: string[] = [];
  readonly #waiting = new Set<WaitingWatch>();
  readonly #left = new AbortController();
  readonly #random = new Random(1);
  #moments = 0;
  #unknownFrom = Infinity;

  constructor(prefix: string, history: ClientHistory, waits: TimeInterval[]) {
    this.#prefix = prefix;
    this.#history = history;
    this.#waits = waits;
  }

  async run(writers: readonly NamedClient[], reader: NamedClient): Promise<void> {
    const write = async (writer: NamedClient, turn: number): Promise<void> => {
      await this.#write(writer, turn);
      await this.#read(writer);
    };
    await Promise.all([
      this.#takeTurns((turn) => Promise.all(writers.map((writer) => write(writer, turn)))),
      // This client never writes, and so can stay with a deposed leader of plain Raft.
      this.#takeTurns(() => this.#read(reader).then(() => this.#read(reader))),
      this.#watch(reader, { type: 'get', key: this.#key('count') }),
      this.#watch(reader, this.#scan()),
    ]);
  }

  leave(): void {
    this.#left.abort();
  }

  isUnknown(key: Uint8Array): boolean {
    return this.#unknownFrom < Infinity && fromUtf8(key)?.startsWith(this.#prefix) === true;
  }

  /** Adds the findings to the history, and returns the number of checked answers. */
  check(): number {
    const { checked, wrong, cells } = checkSharedHistory(this.#operations, this.#unknownFrom);
    this.#history.addSharedFindings(checked + this.#errors.length, [...this.#errors, ...wrong]);
    if (this.#unknownFrom === Infinity)
      for (const [key, item] of cells) this.#history.records.set(key, { item });
    return checked;
  }

  async #takeTurns(act: (turn: number) => Promise<unknown>): Promise<void> {
    for (let turn = 0; !this.#left.signal.aborted; turn++)
      await Promise.all([sleep(TURN_MS), act(turn)]);
  }

  #key(name: string): Uint8Array {
    return utf8(this.#prefix + name);
  }

  #scan(): ScanCommand {
    return { type: 'scan', ...prefixRange(this.#key('')), limit: SCAN_LIMIT };
  }

  async #write(writer: NamedClient, turn: number): Promise<void> {
    const put = (name: string): PutCommand => {
      const value = utf8(`${writer.name} ${this.#moments++}`);
      return { type: 'put', key: this.#key(name), value };
    };
    /** The revision of the first put is the transaction's place among the writes, even if it only deletes. */
    const transact = (compares: TransactionCompare[], ...then: KeyValueOperation[]) =>
      this.#send(writer, {
        type: 'transaction',
        compares,
        then: [put('place'), ...then],
        else: [put('place')],
      });
    const compareAndSet = async (type: 'value' | 'revision'): Promise<void> => {
      const key = this.#key('a');
      const read = (await this.#send(writer, { type: 'get', key })) as GetAnswer | null;
      if (read === null) return;
      const revision = {
        index: Number(revisionIndex(read.revision)),
        order: revisionOrder(read.revision),
      };
      const expected = type === 'value' ? { type, value: read.value ?? 0n } : { type, revision };
      await transact([{ key, relation: 'equal', ...expected }], put('a'));
    };
    const writes = [
      () => this.#send(writer, put('a')),
      () => this.#send(writer, { type: 'increment', key: this.#key('count'), by: 1n }),
      () => compareAndSet('value'),
      () => transact([], put('a'), put('b')),
      () => transact([{ type: 'exists', key: this.#key('lock'), exists: false }], put('lock')),
      () => compareAndSet('revision'),
      () => transact([], { type: 'delete', key: this.#key('lock') }),
    ];
    await writes[turn % writes.length]?.();
  }

  async #read(reader: NamedClient): Promise<void> {
    const get = { type: 'get', key: this.#key(this.#random.pick(READ_KEYS)) } as const;
    await this.#send(reader, this.#random.chance(1, 3) ? this.#scan() : get);
  }

  /** Returns null if the command has no answer. */
  async #send({ name, client }: NamedClient, command: KeyValueCommand): Promise<LoadAnswer | null> {
    if (this.#left.signal.aborted) return null;
    const [sent, record] = this.#begin(name, command);
    try {
      const answer = await sendLoadCommand(client, command);
      record(answer);
      if (command.type === 'increment')
        for (const watch of this.#waiting) if (watch.sent < sent) watch.dueMs ??= performance.now();
      return answer;
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      this.#noteError(name, command, error);
      if (isReadCommand(command.type) || error.outcome === 'not-applied') return null;
      this.#unknownFrom = Math.min(this.#unknownFrom, sent);
      this.leave();
      return null;
    }
  }

  /** Call this just before a command is sent. Returns that moment, and the function that records the answer. */
  #begin(caller: string, command: KeyValueCommand): [number, (answer: LoadAnswer) => void] {
    const [sent, place] = [this.#moments++, this.#history.beginInLog(command)];
    const record = (answer: LoadAnswer): void => {
      place(answer);
      this.#operations.push({ caller, command, answer, sent, answered: this.#moments++ });
    };
    return [sent, record];
  }

  /** No command of this load has an error as its true answer. */
  #noteError(caller: string, command: KeyValueCommand, error: TangaroaError): void {
    if (isClusterAnswer(error) && error.code !== 'aborted')
      this.#errors.push(`${describeCommand(command)} of ${caller}: the error ${error.code}`);
  }

  /** C9: a watch reads only while its caller waits for the next report, so each report is checked like a read. */
  async #watch({ client }: NamedClient, command: GetCommand | ScanCommand): Promise<void> {
    const { signal } = this.#left;
    while (!signal.aborted) {
      const reports =
        command.type === 'get'
          ? client.watch(command.key, { signal })
          : client.watch({ prefix: this.#prefix }, { signal });
      try {
        for (;;) await this.#nextReport(reports, command);
      } catch (error) {
        if (!(error instanceof TangaroaError)) throw error;
        this.#noteError('a watch', command, error);
      }
      await sleep(TURN_MS);
    }
  }

  async #nextReport(reports: AsyncIterator<LoadAnswer>, command: KeyValueCommand): Promise<void> {
    const [sent, record] = this.#begin('a watch', command);
    const watch: WaitingWatch = { sent };
    this.#waiting.add(watch);
    try {
      record((await reports.next()).value as LoadAnswer);
    } finally {
      this.#waiting.delete(watch);
      if (watch.dueMs !== undefined)
        this.#waits.push({ fromMs: watch.dueMs, toMs: performance.now() });
    }
  }
}
