/** What the properties need to know about a service, and what they send to any service. */
import type { SpaceLimit } from '../../../src/base/space-limit.ts';
import { encodeBuiltInQuery, type BuiltInQuery } from '../../../src/machine/built-in-query.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import type { RawMachine, RequestingClient } from '../../../src/machine/raw.ts';
import { BOB, entryAt, request } from '../../lib/fixtures/machine.ts';
import type { Draw } from './draw.ts';

/** A query or command, with its fields for the report of a finding. */
export interface DrawnMessage {
  readonly fields: { readonly type: string };
  readonly bytes: Uint8Array;
}

export interface KeyAndValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface FuzzedService {
  readonly name: string;
  /** Draws a format version, and returns a factory of its state machines. */
  readonly machines: (draw: Draw) => () => RawMachine;
  readonly query: (draw: Draw) => DrawnMessage;
  readonly command: (draw: Draw) => DrawnMessage;
  /** Draws a way to put or delete a key. What it does depends neither on the key's name nor on its value. */
  readonly write: (draw: Draw) => (written: KeyAndValue) => readonly Uint8Array[];
  /** The key of the record that holds a client's key. */
  readonly recordKey: (key: Uint8Array) => Uint8Array;
  /** Whether `result` is a beginning of `whole`, with a cursor that skips nothing. */
  readonly isShorterPage?: (result: Uint8Array, whole: Uint8Array) => boolean;
}

export function batchOf(queries: readonly DrawnMessage[]): DrawnMessage {
  const fields = { type: 'all', queries: queries.map((query) => query.fields) };
  return {
    fields,
    bytes: encodeBuiltInQuery({ type: 'all', queries: queries.map(({ bytes }) => bytes) }),
  };
}

/** A query of the service, or sometimes one that the executor answers for every service. */
export function drawAnyQuery(draw: Draw, service: FuzzedService): DrawnMessage {
  const query = (): DrawnMessage => service.query(draw);
  const plain = (fields: BuiltInQuery): DrawnMessage => ({
    fields,
    bytes: encodeBuiltInQuery(fields),
  });
  const builtIn: Record<BuiltInQuery['type'], () => DrawnMessage> = {
    session: () => plain({ type: 'session' }),
    state: () => plain({ type: 'state' }),
    all: () => batchOf([query(), ...draw.list(8, query)]),
  };
  return draw.chance(1, 4) ? draw.pick(Object.values(builtIn))() : query();
}

export const ADMIN: RequestingClient = { id: BOB, role: 'admin' };

/** Applies an entry with one request, and returns its results. */
export async function applyCommands(
  machine: ReplicatedStateMachine,
  { id, role }: RequestingClient,
  raw: readonly Uint8Array[],
  entry: { readonly timestamp?: number; readonly limits?: readonly SpaceLimit[] },
): Promise<readonly Uint8Array[]> {
  const index = machine.applied.index + 1;
  const first = BigInt(index) << 8n;
  const sent = request({ client: id, role, first, acknowledged: first - 1n, raw });
  const [outcome] = await machine.apply({ ...entryAt(index, [sent]), isMetered: true, ...entry });
  if (outcome?.index !== index || outcome.results === null) throw new Error('the request was void');
  return outcome.results;
}

/** One line of JSON, with the beginning of each byte array as text. */
export function showFields(fields: unknown): string {
  return JSON.stringify(fields, (_, value: unknown) => {
    if (value instanceof Uint8Array) return Buffer.from(value.subarray(0, 128)).toString('latin1');
    return typeof value === 'bigint' ? String(value) : value;
  });
}
