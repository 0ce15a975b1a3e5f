/**
 * Combinators for false values. A forger keeps most of the true value, because a lie must resemble the honest answers to
 * be compared with them. The types demand a forger for each field and each member of a union.
 */
import type { Arbitrary } from 'fast-check';
import type { DecodeResult } from '../../../src/base/binary.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Random } from '../../../src/base/random.ts';
import { sampleSync } from '../../lib/fixtures/sample.ts';

/** Without a true value, a forger invents one. */
export type Forger<T> = (random: Random, truth?: T) => T;

export function oneOf<T>(values: readonly T[]): Forger<T> {
  return (random) => random.pick(values);
}

export const flag: Forger<boolean> = oneOf([false, true]);

/** The ends of the range, and the neighbours of the truth. */
export function integer<T extends number = number>(
  max: number = Number.MAX_SAFE_INTEGER,
): Forger<T> {
  return (random, truth = random.below(8) as T) => {
    const value = random.pick([0, 0, 1, truth - 1, truth + 1, truth + 17, random.below(32), max]);
    return Math.max(0, Math.min(max, value)) as T;
  };
}

export function bigInteger(min: bigint, max: bigint): Forger<bigint> {
  return (random, truth = 1n) =>
    random.pick([min, 0n, truth - 1n, truth + 1n, max].filter((n) => n >= min && n <= max));
}

export function bytes(min: number, max: number): Forger<Uint8Array> {
  return (random, truth = utf8('a')) => {
    const ends = [new Uint8Array(min), new Uint8Array(max).fill(0xff)];
    const near = [utf8(random.pick(['a', 'b', 'c'])), truth.subarray(0, -1), truth.toReversed()];
    return random.pick([...ends, ...near].filter(({ length }) => length >= min && length <= max));
  };
}

export function nullable<T>(forge: Forger<T>): Forger<T | null> {
  return (random, truth) =>
    truth !== null && random.chance(1, 3) ? null : forge(random, truth ?? undefined);
}

export function optional<T>(forge: Forger<T>): Forger<T | undefined> {
  return (random, truth) => (random.chance(1, 3) ? undefined : forge(random, truth));
}

/** Changes, adds, repeats, drops or reorders items. */
export function list<T>(forge: Forger<T>, min: number = 0): Forger<readonly T[]> {
  return (random, truth = []) => {
    const at = random.below(truth.length);
    const changed = truth.toSpliced(at, 1, forge(random, truth[at]));
    if (random.chance(2, 3)) return changed;
    const others = [
      truth.slice(0, at),
      truth.slice(at + 1),
      truth.toReversed(),
      [...truth, ...changed],
    ];
    return random.pick(others.filter(({ length }) => length >= min));
  };
}

export type FieldForgers<T> = { readonly [K in keyof Required<T>]: Forger<T[K]> };

/** Changes one field, and sometimes further ones. */
export function record<T extends object>(fields: FieldForgers<T>): Forger<T> {
  const names = Object.keys(fields) as (keyof T)[];
  return (random, truth) => {
    const chosen = random.pick(names);
    const lie = { ...truth } as T;
    for (const name of names)
      if (truth === undefined || name === chosen || random.chance(1, 5))
        lie[name] = fields[name](random, truth?.[name]);
    return lie;
  };
}

export type UnionForgers<T extends { readonly type: string }> = {
  readonly [K in T['type']]: FieldForgers<Omit<Extract<T, { readonly type: K }>, 'type'>>;
};

/** Mostly keeps the type of the truth. */
export function union<T extends { readonly type: string }>(members: UnionForgers<T>): Forger<T> {
  const types = Object.keys(members) as T['type'][];
  return (random, truth) => {
    const type: T['type'] =
      truth === undefined || random.chance(1, 8) ? random.pick(types) : truth.type;
    const forge = record<object>(members[type]);
    return { ...forge(random, type === truth?.type ? truth : undefined), type } as T;
  };
}

/** Forges the value that the bytes encode, and rarely the encoding itself. */
export function encoded<T>(
  forge: Forger<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => DecodeResult<T>,
): Forger<Uint8Array> {
  return (random, truth = new Uint8Array()) => {
    if (random.chance(1, 32)) return bytes(0, truth.length)(random, truth);
    const decoded = decode(truth);
    return encode(forge(random, decoded.ok ? decoded.value : undefined));
  };
}

/** Draws from a generator of the codec tests. This suits hashes and signatures, which cannot be nearly true. */
export function sampled<T>(arbitrary: Arbitrary<T>): Forger<T> {
  return (random) => sampleSync(arbitrary, random.u32(), 1)[0] as T;
}
