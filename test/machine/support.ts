/** A state machine in memory, entries for it, and a simple model of it. */
import { createHash } from 'node:crypto';
import { MemoryLevel } from 'memory-level';
import { utf8 } from '../../src/base/bytes.ts';
import {
  encodeCommand,
  type KeyValueCommand,
  type KeyValueOperation,
} from '../../src/key-value/command.ts';
import type { MachineDatabase } from '../../src/machine/database.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import type {
  ReplicatedStateMachine,
  EntryToExecute,
  RequestToExecute,
  RequestOutcome,
} from '../../src/machine/machine.ts';
import type { RawMachine } from '../../src/machine/raw.ts';
import type { Value } from '../../src/key-value/value.ts';
import { decodeResult, type KeyValueResult } from '../../src/key-value/result.ts';
import {
  decodeQueryResult,
  encodeQuery,
  type SimQuery,
  type SimQueryResult,
} from '../../scripts/sim/simulator/queries.ts';

export function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

export type MemoryDatabase = MemoryLevel<Uint8Array, Uint8Array>;

export function memoryDatabase(): MemoryDatabase {
  return new MemoryLevel({ storeEncoding: 'view', keyEncoding: 'view', valueEncoding: 'view' });
}

export function open(
  database: MachineDatabase,
  machine: RawMachine = keyValueMachine(),
): Promise<ReplicatedStateMachine> {
  return openExecutor({ database, digest: sha256, machine });
}

/** Opens a new state machine with the old one's database, as after a crash. */
export function reopen(database: MemoryDatabase): Promise<ReplicatedStateMachine> {
  return open(database);
}

export const key = utf8;
export const ALICE = sha256(utf8('alice'));
export const BOB = sha256(utf8('bob'));

export const valueOf = (value: string | bigint): Value =>
  typeof value === 'string' ? utf8(value) : value;

export function put(name: string, value: string | bigint): KeyValueOperation {
  return { type: 'put', key: utf8(name), value: valueOf(value) };
}

export const get = (name: string) => ({ type: 'get', key: utf8(name) }) as const;
export const remove = (name: string) => ({ type: 'delete', key: utf8(name) }) as const;
export const increment = (name: string, by = 1n) =>
  ({ type: 'increment', key: utf8(name), by }) as const;

export function scan(start: string, end: string | null, limit: number) {
  return { type: 'scan', start: key(start), end: end === null ? null : key(end), limit } as const;
}

export interface RequestParts {
  readonly first: bigint;
  readonly commands?: readonly KeyValueCommand[];
  readonly raw?: readonly Uint8Array[];
  readonly acknowledged?: bigint;
  readonly client?: string;
  /** The session of the client's process. */
  readonly session?: string | undefined;
  readonly role?: string;
}

/** A request with a digest over the same parts as a real one's. */
export function request(parts: RequestParts): RequestToExecute {
  const { first, acknowledged = 0n, client = ALICE, session, role = 'writer' } = parts;
  const commands = parts.raw ?? (parts.commands ?? [put('k', 'v')]).map(encodeCommand);
  const statement = `${client}${session ?? ''} ${first} ${acknowledged} ${commands.map(sha256).join(' ')}`;
  const digest = sha256(utf8(statement));
  return { client, session, role, first, acknowledged, digest, commands };
}

/** The timestamp of an entry of these tests. */
export const timeOf = (index: number): number => 1_000 + index;

export function entryAt(
  index: number,
  requests: readonly RequestToExecute[],
  forgotten: readonly string[] = [],
): EntryToExecute {
  const hash = sha256(utf8(`entry ${index}`));
  return { index, hash, timestamp: timeOf(index), requests, forgotten };
}

export function applyNext(
  machine: ReplicatedStateMachine,
  ...requests: readonly RequestToExecute[]
): Promise<readonly RequestOutcome[]> {
  return machine.apply(entryAt(machine.applied.index + 1, requests));
}

/** The expected outcome if the request is repeated: the same results, without any work. */
export function repeatedOutcome(outcome: RequestOutcome): RequestOutcome {
  return { ...outcome, work: 0 };
}

export function resultsOf(outcome: RequestOutcome | undefined): readonly KeyValueResult[] {
  return (outcome?.results ?? []).map((bytes) => {
    const decoded = decodeResult(bytes);
    if (!decoded.ok) throw new Error(decoded.reason);
    return decoded.value;
  });
}

/** Applies an entry with one request, and returns its outcome. */
export async function applyRequest(
  machine: ReplicatedStateMachine,
  sent: RequestToExecute,
): Promise<RequestOutcome> {
  const [outcome] = await applyNext(machine, sent);
  if (outcome === undefined) throw new Error('no outcome');
  return outcome;
}

export async function queryMachine(
  machine: ReplicatedStateMachine,
  query: SimQuery,
  { id = ALICE, role = 'reader' } = {},
): Promise<SimQueryResult> {
  const decoded = decodeQueryResult((await machine.query(encodeQuery(query), { id, role })).result);
  if (!decoded.ok) throw new Error(decoded.reason);
  return decoded.value;
}

let numbers = 0n;

/** Runs commands in a new entry, each with a new number of the client. */
export async function runCommands(
  machine: ReplicatedStateMachine,
  ...commands: KeyValueCommand[]
): Promise<readonly KeyValueResult[]> {
  numbers += 300n;
  const acknowledged = numbers - 1n;
  const [outcome] = await applyNext(machine, request({ first: numbers, acknowledged, commands }));
  return resultsOf(outcome);
}

/** The code of an error, or the type of any other result. */
export function resultKind(result: KeyValueResult | undefined): string {
  return result === undefined ? 'none' : result.type === 'error' ? result.code : result.type;
}

/** The kind of the result of a request's first command. */
export const firstResultKind = (outcome: RequestOutcome): string =>
  resultKind(resultsOf(outcome)[0]);
