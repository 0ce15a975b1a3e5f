/** Draws the fields of one message. Each gets the value that would fit, or, by chance, a boundary value of its type. */
import { limits } from '../../../src/base/limits.ts';
import type { Random } from '../../../src/base/random.ts';
import type { CoreStatus } from '../../../src/consensus/core.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClientId,
  type Hash,
  type NodeId,
} from '../../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import {
  STATEMENT_KINDS,
  SUSPECT_REASONS,
  type NodeStatement,
  type SignedOf,
  type StatementFieldTypes,
  type StatementOf,
} from '../../../src/consensus/model/statement.ts';
import type { Knowledge } from './knowledge.ts';

/** What the faulty member knows about the receiver of a message. */
export interface Situation {
  readonly status: CoreStatus;
  readonly configuration: Configuration;
  readonly epochStart: Entry;
  readonly wallMs: number;
  readonly knowledge: Knowledge;
}

type FieldType = Exclude<
  keyof StatementFieldTypes,
  `link${string}` | 'channel' | 'readNonce' | 'text' | 'u16'
>;
/** Numbers need no brand here. */
type Plain<T> = T extends number ? number : T;
type Value<T extends FieldType> = Plain<StatementFieldTypes[T]>;
/** The fields of a statement that have to fit the rest of its message. */
export type Fitting<K extends NodeStatement['kind']> = {
  readonly [Name in Exclude<keyof StatementOf<K>, 'kind'>]?: Plain<StatementOf<K>[Name]>;
};

/**
 * Field types that often get one and the same boundary value, by its number. So an odd value passes the checks of all
 * other fields, and meets its like in the next message.
 */
export type Bias = ReadonlyMap<FieldType, number>;

/** The first boundary value of each type is one that has not occurred before. */
export const NEW_NAMES: Bias = new Map([
  ['nodeId', 0],
  ['clientId', 0],
]);

export function drawBias(random: Random): Bias {
  const common = ['index', 'term', 'position'] as const;
  const rare = ['epoch', 'hash', 'nodeId', 'clientId', 'u53', 'u64', 'sequence', 'rank'] as const;
  return new Map<FieldType, number>([
    [random.pick(common), random.u32()],
    [random.pick(rare), random.u32()],
  ]);
}

type FieldTable = {
  readonly [T in FieldType]: readonly [
    usual: (fields: Fields, situation: Situation) => Value<T>,
    boundaries: (fields: Fields, situation: Situation, fitting: Value<T>) => readonly Value<T>[],
  ];
};

const FIELD_TABLE: FieldTable = {
  epoch: [(_, { status }) => status.epoch, (f, _, epoch) => f.around([epoch, epoch])],
  term: [
    (_, { status }) => status.term,
    (f, { epochStart, configuration }, term) =>
      f.around([term, epochStart.header.term, term + configuration.voters.length], limits.termMax),
  ],
  index: [
    (_, { status }) => status.committed.index,
    (f, { epochStart, status }, index) =>
      f.around([
        index,
        status.committed.index,
        epochStart.header.index,
        index + limits.acceptAheadMax,
      ]),
  ],
  sequence: [(f, { wallMs }) => f.pick(1, wallMs), (f, _, sequence) => f.around([sequence])],
  u53: [
    (f, { wallMs }) => wallMs + f.pick(0, 1),
    (f, { configuration: { parameters } }, ms) =>
      f.around([ms, ms - parameters.clockDriftMs, ms + parameters.clockDriftMs]),
  ],
  u64: [() => 0n, (f) => [BigInt(f.random.u32()), 0n, 1n, 2n ** 64n - 1n]],
  hash: [
    (_, { status }) => status.committed.hash,
    (f, { epochStart }) => [f.newHex() as Hash, ZERO_HASH, epochStart.hash, f.knownEntry().hash],
  ],
  nodeId: [
    (f, { configuration }) => f.random.pick(configuration.voters),
    (f, { configuration, status }) => [
      `x${f.random.u32()}` as NodeId,
      status.id,
      f.random.pick(configuration.members).id,
    ],
  ],
  clientId: [
    (f, { configuration }) => f.random.pick(configuration.clients).id,
    (f, { configuration }) => [f.newHex() as ClientId, f.random.pick(configuration.clients).id],
  ],
  flag: [() => true, () => [false]],
  suspectReason: [(f) => f.random.pick(SUSPECT_REASONS), () => SUSPECT_REASONS],
  position: [
    (f, { status }) =>
      f.pick(
        status.accepted,
        status.accepted,
        status.prepared,
        status.committed,
        positionOf(f.knownEntry()),
      ),
    (f, { epochStart }, { index, hash }) => [
      { index: f.boundary('index', index), hash: f.boundary('hash', hash) },
      { index: f.boundary('index', index), hash },
      { index, hash: f.boundary('hash', hash) },
      positionOf(epochStart),
      NO_POSITION,
    ],
  ],
  rank: [
    (_, { epochStart: { header }, status }) => ({
      epoch: status.epoch,
      term: header.term,
      index: header.index,
    }),
    (f, _, rank) => [
      { ...rank, term: f.boundary('term', rank.term) },
      { ...rank, index: f.boundary('index', rank.index) },
      { ...rank, epoch: f.boundary('epoch', rank.epoch) },
    ],
  ],
};

export class Fields {
  readonly random: Random;
  readonly situation: Situation;
  /** Such a message has no boundary values, so that only the check of a part's place can refuse it. */
  readonly mayMisplace: boolean;
  readonly #bias: Bias;
  readonly #oddPercent: number;

  constructor(situation: Situation, random: Random, bias: Bias) {
    this.situation = situation;
    this.random = random;
    this.mayMisplace = bias !== NEW_NAMES && random.chance(1, 5);
    this.#bias = new Map([...bias].filter(() => !this.mayMisplace && random.chance(2, 3)));
    this.#oddPercent = this.mayMisplace ? 0 : this.pick(0, 0, 0, 3, 10, 25);
  }

  /** Whether the next choice is one that no honest node makes. */
  isOdd(): boolean {
    return this.random.chance(this.#oddPercent, 100);
  }

  /** Whether the next part is a genuine one that belongs elsewhere. */
  misplaces(): boolean {
    return this.mayMisplace && this.random.chance(1, 2);
  }

  field<T extends FieldType>(type: T, fitting?: Value<T>): StatementFieldTypes[T] {
    const value = fitting ?? FIELD_TABLE[type][0](this, this.situation);
    const isOdd = this.isOdd() || (this.#bias.has(type) && this.random.chance(2, 3));
    return isOdd ? this.boundary(type, value) : (value as StatementFieldTypes[T]);
  }

  boundary<T extends FieldType>(type: T, fitting: Value<T>): StatementFieldTypes[T] {
    const values = FIELD_TABLE[type][1](this, this.situation, fitting);
    return values[
      (this.#bias.get(type) ?? this.random.u32()) % values.length
    ] as StatementFieldTypes[T];
  }

  /** Follows the table of statements, so a new field needs no code here. */
  statement<K extends NodeStatement['kind']>(
    kind: K,
    fitting: Fitting<K> = {},
  ): SignedOf<K>['statement'] {
    const given = fitting as Readonly<Record<string, Value<FieldType>>>;
    const fields = Object.entries<string>(STATEMENT_KINDS[kind].fields).map(
      ([name, type]) => [name, this.field(type as FieldType, given[name])] as const,
    );
    return { kind, ...Object.fromEntries(fields) } as SignedOf<K>['statement'];
  }

  /** Usually `items`, and otherwise none, too few, repeated or reversed ones. */
  list<T>(items: readonly T[]): readonly T[] {
    if (!this.isOdd()) return items;
    return this.pick(
      [],
      items.slice(0, 1),
      items.slice(1),
      items.slice(0, -1),
      [...items, ...items],
      items.toReversed(),
    );
  }

  around(near: readonly number[], max = Number.MAX_SAFE_INTEGER): readonly number[] {
    const neighbours = near.map((value) => Math.min(max, Math.max(0, value + this.pick(-1, 0, 1))));
    return [this.random.u32(), 0, 1, max, ...neighbours];
  }

  newHex(): string {
    return this.random.u32().toString(16).padStart(64, 'a');
  }

  /** Prefers the last items. */
  recent<T>(items: readonly T[]): T | undefined {
    return items.at(-1 - this.random.below(Math.min(items.length, this.pick(1, 4, 16, Infinity))));
  }

  knownEntry(): Entry {
    const { knowledge, epochStart } = this.situation;
    return (
      this.pick(epochStart, null, null, null, null) ?? this.recent(knowledge.entries) ?? epochStart
    );
  }

  pick<const T>(...values: readonly T[]): T {
    return this.random.pick(values);
  }

  maybe<T>(make: () => T): T | null {
    return this.random.chance(1, 2) ? make() : null;
  }
}
