/** Generates a client's requests: a random mix of commands on keys that all clients share. */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { Random } from '../../../../src/base/random.ts';
import type {
  TransactionCompare,
  KeyValueOperation,
  PutCommand,
  Relation,
  TransactionCommand,
} from '../../../../src/key-value/command.ts';
import type { KeyValueResult } from '../../../../src/key-value/result.ts';
import { COUNTER_MAX, type Revision, type Value } from '../../../../src/key-value/value.ts';
import { randomSize } from '../calm/parameters.ts';

const COUNTERS = 4;
const SHARED_KEYS = 3;
const LARGE_KEY = 'large';
/** The TTLs of expiring values. The shortest ones can pass between two consecutive entries. */
const TTLS_MS = [1, 30, 300, 3_000];
const RELATIONS: readonly Relation[] = ['equal', 'equal', 'equal', 'not-equal', 'less', 'greater'];

export interface KeyedCommand {
  readonly key: string;
  readonly command: KeyValueOperation | TransactionCommand;
}

/** The mix of requests that one client sends, chosen at random when the client is created. */
export interface WorkloadProfile {
  readonly inFlightMax: number;
  readonly commandsMax: number;
  /** How many of every eight commands use a counter key, which is only incremented and read. */
  readonly countersOfEight: number;
  /** The percentage of requests that skip as many sequence numbers as the session window allows (C2). */
  readonly leapsOfHundred: number;
  /** X1: whether some of the client's values expire. */
  readonly usesExpiry: boolean;
  /** If set, the client also writes and reads values of up to this size. */
  readonly valueBytesMax?: number | undefined;
}

export function randomWorkloadProfile(random: Random, usesExpiry: boolean): WorkloadProfile {
  return {
    usesExpiry,
    inFlightMax: random.pick([1, 2, 3, 6]),
    commandsMax: random.pick([1, 3, 3, 6]),
    countersOfEight: random.pick([2, 4, 6]),
    leapsOfHundred: random.pick([0, 2, 10]),
  };
}

export class KeyValueWorkload {
  readonly #name: string;
  readonly #profile: WorkloadProfile;
  readonly #random: Random;
  /**
   * The last value and revision that this client saw for each shared key. Transactions compare against them, so that
   * some comparisons succeed.
   */
  readonly #seen = new Map<string, { readonly value: Value; readonly revision: Revision }>();
  #values = 0;

  constructor(name: string, profile: WorkloadProfile, random: Random) {
    this.#name = name;
    this.#profile = profile;
    this.#random = random;
  }

  drawRequest(): readonly KeyedCommand[] {
    const { countersOfEight, commandsMax, valueBytesMax } = this.#profile;
    const count = this.#random.between(1, commandsMax);
    if (valueBytesMax !== undefined && this.#random.chance(1, 8))
      return this.#large(count, valueBytesMax);
    return Array.from({ length: count }, () =>
      this.#random.chance(countersOfEight, 8) ? this.#counter() : this.#shared(),
    );
  }

  /** One put of a value of any size, or several gets of it. */
  #large(gets: number, valueBytesMax: number): readonly KeyedCommand[] {
    const key = utf8(LARGE_KEY);
    if (this.#random.chance(1, 2))
      return Array.from({ length: gets }, () => ({
        key: LARGE_KEY,
        command: { type: 'get', key },
      }));
    const value = new Uint8Array(randomSize(this.#random, valueBytesMax));
    return [{ key: LARGE_KEY, command: { type: 'put', key, value } }];
  }

  #counter(): KeyedCommand {
    const key = `counter ${this.#random.below(COUNTERS)}`;
    const command: KeyValueOperation = this.#random.chance(1, 6)
      ? { type: 'get', key: utf8(key) }
      : { type: 'increment', key: utf8(key), by: 1n };
    return { key, command };
  }

  #shared(): KeyedCommand {
    const key = `shared ${this.#random.below(SHARED_KEYS)}`;
    if (this.#random.chance(1, 3)) return { key, command: this.#transaction(key) };
    return { key, command: this.#operation(utf8(key)) };
  }

  #operation(key: Uint8Array): KeyValueOperation {
    const by = BigInt(this.#random.between(-2, 5));
    switch (this.#random.below(8)) {
      case 0:
        return { type: 'delete', key };
      case 1:
      case 2:
        return { type: 'increment', key, by };
      case 3:
      case 4:
      case 5:
        return { type: 'put', key, value: this.#value(), ...this.#expiry() };
      default:
        return { type: 'get', key };
    }
  }

  /**
   * Returns a random value: usually a string that identifies its writer, sometimes a small number, and rarely a number
   * close to overflow.
   */
  #value(): Value {
    if (this.#random.chance(1, 12)) return COUNTER_MAX - 1n;
    if (this.#random.chance(1, 3)) return BigInt(this.#random.below(4));
    return utf8(`${this.#name}-${++this.#values}`);
  }

  #expiry(): Pick<PutCommand, 'ttlMs'> {
    if (!this.#profile.usesExpiry || this.#random.chance(1, 2)) return {};
    return { ttlMs: this.#random.pick(TTLS_MS) };
  }

  /** A compare-and-set on one key. */
  #transaction(key: string): TransactionCommand {
    const bytes = utf8(key);
    const then = Array.from({ length: this.#random.between(1, 3) }, () => this.#operation(bytes));
    const orElse: readonly KeyValueOperation[] = this.#random.chance(1, 4)
      ? [this.#operation(bytes)]
      : [{ type: 'get', key: bytes }];
    const compares = this.#random.chance(1, 8) ? [] : [this.#compare(key)];
    return { type: 'transaction', compares, then, else: orElse };
  }

  #compare(key: string): TransactionCompare {
    const bytes = utf8(key);
    const seen = this.#seen.get(key);
    if (seen === undefined || this.#random.chance(1, 6))
      return { type: 'exists', key: bytes, exists: this.#random.chance(1, 2) };
    const relation = this.#random.pick(RELATIONS);
    if (this.#random.chance(1, 2))
      return { type: 'value', key: bytes, relation, value: seen.value };
    return { type: 'revision', key: bytes, relation, revision: seen.revision };
  }

  someKey(): Uint8Array {
    if (this.#profile.valueBytesMax !== undefined && this.#random.chance(1, 2))
      return utf8(LARGE_KEY);
    return utf8(`shared ${this.#random.below(SHARED_KEYS)}`);
  }

  /** Records the key's value and revision from a result, for later comparisons. */
  saw({ key, command }: KeyedCommand, result: KeyValueResult): void {
    const inner = result.type === 'transaction' ? result.results : [result];
    for (const each of inner) {
      if (each.type === 'get' && each.found !== null) this.#seen.set(key, each.found);
      else if (each.type === 'put' && command.type === 'put')
        this.#seen.set(key, { value: command.value, revision: each.revision });
      else if (each.type === 'increment') this.#seen.set(key, each);
    }
  }
}
