/** Long random histories that reach every limit, with one digest over results, state and answers. */
import { ByteWriter } from '../../src/base/writer.ts';
import { Random } from '../../src/base/random.ts';
import { utf8 } from '../../src/base/bytes.ts';
import type {
  KeyValueCommand,
  TransactionCompare,
  KeyValueOperation,
  Relation,
} from '../../src/key-value/command.ts';
import type { MachineDatabase } from '../../src/machine/database.ts';
import type {
  EntryToExecute,
  RequestToExecute,
  RequestOutcome,
  ReplicatedStateMachine,
} from '../../src/machine/machine.ts';
import { encodeQuery, type SimQuery } from '../../scripts/lib/protocol/queries.ts';
import { COUNTER_MAX, COUNTER_MIN, type Value } from '../../src/key-value/value.ts';
import {
  entryAt,
  memoryDatabase,
  open,
  request,
  sha256,
} from '../../scripts/lib/fixtures/machine.ts';

const CLIENTS = ['alice', 'bob', 'carol', 'dave'].map((name) => sha256(utf8(name)));
const ROLES = ['writer', 'writer', 'writer', 'admin', 'reader', 'none'];
const RELATIONS: readonly Relation[] = ['equal', 'not-equal', 'less', 'greater'];

/** The kinds of histories: many small items, large values, or more reads than an entry may make. */
const TASTES = {
  small: { keys: 5, requests: 6, valueBytes: 40, scans: 8, list: 4, entries: 25 },
  large: { keys: 9, requests: 12, valueBytes: 300_000, scans: 8, list: 12, entries: 8 },
  busy: { keys: 900, requests: 40, valueBytes: 40, scans: 2, list: 128, entries: 4 },
} as const;
type Taste = Readonly<Record<keyof (typeof TASTES)['small'], number>>;

class Chance extends Random {
  key({ keys }: Taste): Uint8Array {
    const at = this.below(keys);
    return this.chance(1, 50) ? Uint8Array.of(255, at) : utf8(`k${at}`);
  }

  value({ valueBytes }: Taste): Value {
    if (this.chance(1, 3)) return this.pick([0n, 5n, -7n, COUNTER_MAX, COUNTER_MIN]);
    const most = this.chance(1, 6) ? valueBytes : 40;
    return new Uint8Array(this.below(most)).fill(this.below(256));
  }

  operation(taste: Taste): KeyValueOperation {
    const key = this.key(taste);
    switch (this.below(6)) {
      case 0:
        return { type: 'delete', key };
      case 1:
        return { type: 'increment', key, by: BigInt(this.between(-3, 3)) };
      case 2:
      case 3:
        return { type: 'get', key };
      default:
        return { type: 'put', key, value: this.value(taste) };
    }
  }

  compare(taste: Taste): TransactionCompare {
    const key = this.key(taste);
    const relation = this.pick(RELATIONS);
    const revision = { index: this.below(30), order: this.below(3) };
    switch (this.below(3)) {
      case 0:
        return { type: 'exists', key, exists: this.chance(1, 2) };
      case 1:
        return { type: 'revision', key, relation, revision };
      default:
        return { type: 'value', key, relation, value: this.value(TASTES.small) };
    }
  }

  list<T>(most: number, item: () => T): T[] {
    return Array.from({ length: this.below(most + 1) }, item);
  }

  command(taste: Taste): KeyValueCommand {
    if (this.chance(1, taste.scans)) {
      const end = this.chance(1, 3) ? this.key(taste) : null;
      const start = this.chance(1, 2) ? new Uint8Array() : this.key(taste);
      return { type: 'scan', start, end, limit: this.pick([1, 5, 20, 2_048]) };
    }
    if (!this.chance(1, 6)) return this.operation(taste);
    const small = { ...taste, valueBytes: 40 };
    return {
      type: 'transaction',
      compares: this.list(2, () => this.compare(small)),
      then: this.list(taste.list, () => this.operation(small)),
      else: this.list(taste.list, () => this.operation(small)),
    };
  }
}

/** The next request of a client that sometimes repeats requests, reuses numbers, or loses track. */
function requestOf(chance: Chance, taste: Taste, next: Map<string, bigint>): RequestToExecute {
  const client = chance.pick(CLIENTS);
  const expected = next.get(client) ?? 1n;
  const strayed = chance.chance(1, 8) ? BigInt(chance.between(-9, 300)) : 0n;
  const first = expected + strayed < 0n ? 0n : expected + strayed;
  const count = chance.chance(1, 4) ? chance.between(1, 256) : chance.between(1, 5);
  const commands = Array.from({ length: count }, () => chance.command(taste));
  next.set(client, expected + BigInt(count));
  const acknowledged = chance.chance(1, 4) ? expected / 2n : expected - 1n;
  const sent = request({ client, role: chance.pick(ROLES), first, acknowledged, commands });
  if (!chance.chance(1, 10)) return sent;
  const garbage = sent.commands.map((bytes) => (chance.chance(1, 3) ? bytes.subarray(1) : bytes));
  return request({ client, first, acknowledged, raw: garbage });
}

function queries(chance: Chance, taste: Taste): readonly SimQuery[] {
  return [
    { type: 'state' },
    { type: 'session' },
    { type: 'get', key: chance.key(taste) },
    { type: 'scan', start: new Uint8Array(), end: null, limit: 2_048 },
  ];
}

export interface HistoryStep {
  readonly entry: EntryToExecute;
  readonly outcomes: readonly RequestOutcome[];
  readonly stateDigest: string;
}

/**
 * Runs a history. `steps` receives the applied entries.
 *
 * @returns the digest of everything that a cluster of two versions has to agree on
 */
export async function digestOfHistory(
  seed: number,
  steps: HistoryStep[] = [],
  database: MachineDatabase = memoryDatabase(),
): Promise<string> {
  const chance = new Chance(seed);
  const taste = Object.values(TASTES)[seed % 3] as Taste;
  const next = new Map<string, bigint>();
  let machine: ReplicatedStateMachine = await open(database);
  let digest = sha256(utf8(`history ${seed}`));
  const add = (write: (writer: ByteWriter) => unknown): void => {
    const writer = new ByteWriter().hex(digest);
    write(writer);
    digest = sha256(writer.finish());
  };
  for (let at = 0, old: readonly RequestToExecute[] = []; at < taste.entries; at++) {
    const fresh = chance.list(taste.requests, () => requestOf(chance, taste, next));
    const requests = [...fresh, ...old.filter(() => chance.chance(1, 5))];
    const forgotten = chance.chance(1, 12) ? [chance.pick(CLIENTS)] : [];
    const entry = entryAt(machine.applied.index + 1, requests, forgotten);
    const outcomes = await machine.apply(entry);
    steps.push({ entry, outcomes, stateDigest: machine.stateDigest });
    for (const { index, floor, results } of outcomes)
      add((writer) => {
        writer
          .u53(index)
          .u64(floor)
          .u32(results?.length ?? 0xffff_ffff);
        for (const result of results ?? []) writer.bytes(result);
      });
    add((writer) => writer.hex(machine.stateDigest));
    for (const query of queries(chance, taste)) {
      const asker = { id: chance.pick(CLIENTS), role: chance.pick(ROLES) };
      const { result } = await machine.query(encodeQuery(query), asker);
      add((writer) => writer.bytes(result));
    }
    if (chance.chance(1, 10)) machine = await open(database);
    old = requests;
  }
  return digest;
}
