/** Draws the fields of queries and commands: mostly values that occur in the state, and sometimes the extremes. */
import { prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { Random } from '../../../src/base/random.ts';
import { singleKeyRange, type KeyInterval } from '../../../src/base/role.ts';
import type { OrderRelation } from '../../../src/base/transaction.ts';
import { sha256 } from '../../lib/fixtures/machine.ts';

/** Each optional field must be named, if only as undefined. */
type AllFields<T> = { readonly [Field in keyof Required<T>]: T[Field] };

type FieldsOfKind<Union, Tag extends string, Kind> =
  Union extends Record<Tag, infer Kinds>
    ? Kind extends Kinds
      ? AllFields<Omit<Union, Tag>>
      : never
    : never;

/** One generator for each kind of a union. A new kind or field does not compile until it is drawn. */
export type Generators<Union extends Record<Tag, string>, Tag extends string = 'type'> = {
  readonly [Kind in Union[Tag]]: (draw: Draw) => FieldsOfKind<Union, Tag, Kind>;
};

/** A key is a prefix and a name. The foreign prefixes sort before, between and after the others. */
export const OWN_PREFIXES: readonly string[] = ['p/', 's/'];
export const FOREIGN_PREFIXES: readonly string[] = ['a/', 'p0', 'z/'];
export const NAMES: readonly string[] = ['a', 'b', 'c'];

const EXTREME_KEYS = [Uint8Array.of(0), new Uint8Array(limits.keyBytesMax).fill(0xff)];
const EXTREME_I64 = [-1n, -(2n ** 63n), 2n ** 63n - 1n];
export const U32_MAX = 0xffff_ffff;

export class Draw extends Random {
  /** How many writes have built the state. Positions are drawn up to about this number. */
  writes = 0;

  /** The fuzzer's input is only a seed. */
  constructor(input: Uint8Array) {
    super(Number.parseInt(sha256(input).slice(0, 8), 16));
  }

  oneOf<Union extends Record<Tag, string>, Tag extends string = 'type'>(
    tag: Tag,
    generators: Generators<Union, Tag>,
    kind: Union[Tag] = this.pick(Object.keys(generators)) as Union[Tag],
  ): Union {
    return { [tag]: kind, ...generators[kind](this) } as unknown as Union;
  }

  flag(): boolean {
    return this.chance(1, 2);
  }

  orNull<T>(value: T): T | null {
    return this.chance(1, 3) ? null : value;
  }

  list<T>(lengthMax: number, item: () => T): T[] {
    return Array.from({ length: this.between(0, lengthMax) }, item);
  }

  orExtreme<T>(usual: T, extremes: readonly T[]): T {
    return this.chance(1, 16) ? this.pick(extremes) : usual;
  }

  /** A revision or a log index. */
  position(): number {
    return this.orExtreme(this.below(this.writes + 3), [0, Number.MAX_SAFE_INTEGER]);
  }

  /** The number of a write within its revision. */
  place(): number {
    return this.orExtreme(this.pick([0, 0, 1, 2]), [U32_MAX]);
  }

  /** Never 0. */
  i64(): bigint {
    return this.orExtreme(BigInt(this.between(1, 3)), EXTREME_I64);
  }

  relation(): OrderRelation {
    return this.pick(['equal', 'not-equal', 'less', 'greater']);
  }

  prefix(): string {
    return this.pick(this.chance(2, 3) ? OWN_PREFIXES : FOREIGN_PREFIXES);
  }

  usualKey(): string {
    return this.prefix() + this.pick(NAMES);
  }

  key(): Uint8Array {
    return this.orExtreme(utf8(this.usualKey()), EXTREME_KEYS);
  }

  value(): Uint8Array {
    return Uint8Array.from(this.list(2, () => this.below(2)));
  }

  /** A prefix, one key, or any two bounds, also in the wrong order. */
  interval(): KeyInterval {
    if (this.flag()) return prefixRange(utf8(this.prefix()));
    if (this.flag()) return singleKeyRange(utf8(this.usualKey()));
    const bound = (): Uint8Array => this.orExtreme(this.key(), [new Uint8Array()]);
    return { start: bound(), end: this.orNull(bound()) };
  }
}
