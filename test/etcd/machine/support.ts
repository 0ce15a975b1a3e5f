/** Runs the etcd machine in memory, with commands and queries as objects. */
import { Readable } from 'node:stream';
import { assert } from '../../../src/base/assert.ts';
import { restoredStateRecords } from '../../../src/backup/restored-cluster.ts';
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import type { SpaceLimit, UsedSpace } from '../../../src/base/space-limit.ts';
import {
  decodeCommandResult,
  encodeEtcdCommand,
  type EtcdCommand,
} from '../../../src/etcd/machine/command.ts';
import type {
  EtcdCompare,
  EtcdOperation,
  EtcdTransaction,
  EtcdFormatVersion,
} from '../../../src/etcd/machine/transaction-layout.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import {
  decodeEtcdAnswer,
  encodeEtcdQuery,
  type EtcdAnswer,
  type EtcdQuery,
  type EtcdAnswerOfType,
} from '../../../src/etcd/machine/query.ts';
import {
  decodeEtcdRecord,
  recordRangeFrom,
  HISTORY_RECORD,
  historyRecordKey,
} from '../../../src/etcd/machine/records.ts';
import {
  NO_LEASE,
  type KeySelector,
  type KeyWrite,
  type WriteId,
} from '../../../src/etcd/machine/write.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../../src/machine/custom-encoding.ts';
import {
  itemDbKeyRange,
  localIndexDbKey,
  STATE_RECORDS_RANGE,
} from '../../../src/machine/layout.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import { withDeterminismCheck } from '../../../src/machine/determinism-check.ts';
import type { ServiceName } from '../../../src/wire/service.ts';
import {
  ALICE,
  applyNext,
  entryAt,
  memoryDatabase,
  open,
  request,
  type MemoryDatabase,
} from '../../machine/support.ts';

export const singleKey = (name: string): KeySelector => ({ isRange: false, key: utf8(name) });

export function range(start: string, end: string | null): KeySelector {
  return { isRange: true, start: utf8(start), end: end === null ? null : utf8(end) };
}

export function put(
  name: string,
  value: string | null,
  lease: bigint | null = NO_LEASE,
): EtcdOperation {
  return {
    type: 'put',
    key: utf8(name),
    value: value === null ? null : utf8(value),
    lease,
  };
}

export function txn(
  then: readonly EtcdOperation[],
  compares: readonly EtcdCompare[] = [],
  otherwise: readonly EtcdOperation[] = [],
): EtcdTransaction {
  return { type: 'transaction', compares, then, else: otherwise };
}

/** The result of a command, or the code of its error or rejection, with its text. */
export type EtcdCommandOutcome =
  | { readonly revision: number; readonly steps: readonly number[]; readonly next: string | null }
  | string;

function resultOf(bytes: Uint8Array | undefined): Uint8Array | string {
  const result = decodeCustomMachineResult(bytes ?? new Uint8Array());
  assert(result.ok, 'a result of a machine');
  switch (result.value.type) {
    case 'answer':
      return result.value.bytes;
    case 'rejected':
      return `${result.value.code} ${result.value.text}`.trim();
    case 'error':
      return result.value.code;
  }
}

export class EtcdMachineFixture {
  #first = 1n;
  readonly #machine: ReplicatedStateMachine;
  readonly #database: MemoryDatabase;
  /** The limits for prefixes of keys (Q1). */
  limits: readonly SpaceLimit[] = [];
  /** The prefixes that accept only sealed values (Q4). */
  sealed: readonly string[] = [];
  /** A9: whether the entries of `runAll` are metered. */
  isMetered = true;

  private constructor(machine: ReplicatedStateMachine, database: MemoryDatabase) {
    this.#machine = machine;
    this.#database = database;
  }

  /** Every command runs twice, and must have the same effect (A4). */
  static async open(
    edition: EtcdFormatVersion = 3,
    database: MemoryDatabase = memoryDatabase(),
  ): Promise<EtcdMachineFixture> {
    return new EtcdMachineFixture(
      await open(database, withDeterminismCheck(etcdMachine(edition))),
      database,
    );
  }

  /** Runs each command only once, for tests that know the exact result, or that test the readers of answers. */
  static async openUnchecked(edition: EtcdFormatVersion): Promise<EtcdMachineFixture> {
    const database = memoryDatabase();
    return new EtcdMachineFixture(await open(database, etcdMachine(edition)), database);
  }

  /** A copy of the state as another node would install it, without marks (W3). */
  copied(): Promise<EtcdMachineFixture> {
    return this.#remade('key-value', 0);
  }

  /** The first state of a restored cluster (W16). */
  restored(elapsedMs: number): Promise<EtcdMachineFixture> {
    return this.#remade('etcd', elapsedMs);
  }

  async #remade(service: ServiceName, elapsedMs: number): Promise<EtcdMachineFixture> {
    const rows = await this.#database.iterator().all();
    const records = (): AsyncIterable<typeof rows> => Readable.from([rows]);
    const database = memoryDatabase();
    for await (const some of restoredStateRecords({ records }, service, elapsedMs))
      for (const [key, record] of some) await database.put(key, record);
    return EtcdMachineFixture.open(3, database);
  }

  /** The log index of the last entry. */
  get index(): number {
    return this.#machine.applied.index;
  }

  get stateDigest(): string {
    return this.#machine.stateDigest;
  }

  get usedSpace(): readonly UsedSpace[] {
    return this.#machine.usedSpace;
  }

  async run(command: EtcdCommand, role = 'writer'): Promise<EtcdCommandOutcome> {
    return (await this.runAll([command], role))[0] as EtcdCommandOutcome;
  }

  /** Runs all commands in one entry. */
  async runAll(
    commands: readonly EtcdCommand[],
    role = 'writer',
  ): Promise<readonly EtcdCommandOutcome[]> {
    const raw = commands.map((command) =>
      encodeCustomMachineCommand('command', encodeEtcdCommand(command)),
    );
    const first = this.#first;
    this.#first += BigInt(raw.length);
    const parts = { first, acknowledged: first - 1n, raw, role };
    const entry = entryAt(this.index + 1, [request(parts)]);
    const [outcome] = await this.#machine.apply({
      ...entry,
      limits: this.limits,
      sealed: this.sealed,
      isMetered: this.isMetered,
    });
    return (outcome?.results ?? []).map((bytes) => {
      const result = resultOf(bytes);
      if (typeof result === 'string') return result;
      const done = decodeCommandResult(result);
      assert(done.ok, 'what a command did');
      const { revision, steps, next } = done.value;
      return { revision, steps, next: next === null ? null : fromUtf8(next) };
    });
  }

  /** The raw answer, or the code of an error. */
  async askRaw(query: EtcdQuery, role = 'reader'): Promise<Uint8Array | string> {
    const framed = encodeCustomMachineCommand('query', encodeEtcdQuery(query));
    const { result } = await this.#machine.query(framed, { id: ALICE, role });
    return resultOf(result);
  }

  /** The raw answer to a query that is ordered in the log. */
  async askInLog(query: EtcdQuery, role = 'writer'): Promise<Uint8Array | string> {
    const raw = [encodeCustomMachineCommand('query', encodeEtcdQuery(query))];
    const parts = { first: this.#first++, acknowledged: this.#first - 2n, raw, role };
    const [outcome] = await applyNext(this.#machine, request(parts));
    return resultOf(outcome?.results?.[0]);
  }

  /** The number of reads for a query. */
  async workOf(query: EtcdQuery): Promise<number> {
    const framed = encodeCustomMachineCommand('query', encodeEtcdQuery(query));
    return (await this.#machine.query(framed, { id: ALICE, role: 'reader' })).work;
  }

  async ask<T extends EtcdAnswer['type']>(
    query: EtcdQuery & { readonly type: T },
  ): Promise<EtcdAnswerOfType<T>> {
    const result = await this.askRaw(query);
    if (typeof result === 'string') throw new Error(result);
    const answer = decodeEtcdAnswer(result);
    assert(answer.ok, answer.ok ? '' : answer.reason);
    return answer.value as EtcdAnswerOfType<T>;
  }

  /** All writes in a range at a revision, read in as many pages as necessary. */
  async read(keys: KeySelector, revision: number | null = null): Promise<readonly KeyWrite[]> {
    const writes: KeyWrite[] = [];
    let from = keys;
    let resume: WriteId | null = null;
    for (;;) {
      const answer: EtcdAnswerOfType<'range'> = await this.ask({
        type: 'range',
        keys: from,
        at: revision === null ? null : { revision: revision + 1, place: 0 },
        limit: 1_000_000,
        withValues: true,
        isCounting: false,
        resume,
      });
      writes.push(...answer.writes);
      if (answer.next === null || !keys.isRange) return writes;
      from = { ...keys, start: answer.next };
      resume = answer.resume;
    }
  }

  /** All writes that are still in the history. */
  async writes(): Promise<readonly Pick<KeyWrite, 'key' | 'value'>[]> {
    const { start, end } = recordRangeFrom(historyRecordKey({ revision: 0, place: 0 }));
    const rows = await this.#database.iterator(itemDbKeyRange(start, end)).all();
    return rows.map(([at, record]) => decodeEtcdRecord(at, HISTORY_RECORD, record));
  }

  /** The number of marked writes (W3). */
  async marks(): Promise<number> {
    const marks = { gte: localIndexDbKey(new Uint8Array()), lt: STATE_RECORDS_RANGE.gte };
    return (await this.#database.keys(marks).all()).length;
  }

  /** The number of records of all kinds in the database. */
  async size(): Promise<number> {
    return (await this.#database.keys().all()).length;
  }
}

export const textOf = (bytes: Uint8Array | null): string | null =>
  bytes === null ? null : fromUtf8(bytes);
