/** False status reports. They derive from the report's schema, so they cover each new field. */
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import { toJsonFields } from '../../../src/base/json.ts';
import type { Random } from '../../../src/base/random.ts';
import { REPORT } from '../../../src/wire/report.ts';
import { integer, type Forger } from './forge.ts';

/** These are JSON texts, because `JSON.stringify` cannot produce all of them. */
const ODD_VALUES = ['null', 'true', 'false', '-1', '1e999', '""', '"\\ud800"', '[]', '{}'];
const WORDS = ['n1', 'n2', 'n3', 'n4', 'leader', 'repairing', 'ab'.repeat(32)];

function oddValue(random: Random): string {
  if (random.chance(3, 4)) return random.pick(ODD_VALUES);
  const size = 2 ** random.below(15);
  return random.chance(1, 2) ? '['.repeat(size) + ']'.repeat(size) : `[${'{},'.repeat(size)}0]`;
}

function forgeJson(random: Random, shape: unknown, truth: unknown): string {
  if (random.chance(1, 24)) return oddValue(random);
  if (shape === 'position') return forgeJson(random, { index: 'number', hash: 'word' }, truth);
  if (shape === 'durations')
    return forgeJson(random, { counts: ['number'], sumMs: 'number' }, truth);
  if (shape === 'number' || shape === 'time')
    return String(integer()(random, Number(truth ?? 0)) + random.pick([0, 0, 0.5]));
  if (shape === 'flag') return String(truth !== true);
  if (typeof shape === 'string') return `"${random.pick(WORDS)}"`;
  if (!Array.isArray(shape)) return forgeObject(random, shape as object, truth);
  if (shape[0] === null) return forgeJson(random, shape[1], truth);
  const items: readonly unknown[] = Array.isArray(truth) ? truth : [];
  const length = random.below(items.length + 3);
  return `[${Array.from({ length }, (_, at) => forgeJson(random, shape[0], items[at])).join()}]`;
}

function forgeObject(random: Random, shape: object, truth: unknown): string {
  const fields = Object.entries(shape).map(([field, inner]) => {
    const name = field.replace('?', '');
    const known = toJsonFields(truth)[name];
    const isKept = truth !== undefined && random.chance(1, 2);
    return `"${name}":${isKept ? JSON.stringify(known ?? null) : forgeJson(random, inner, known)}`;
  });
  if (random.chance(1, 4))
    fields.push(`"${random.pick(['unknown', '__proto__', 'toJSON'])}":${oddValue(random)}`);
  return `{${fields.join()}}`;
}

export const statusReport: Forger<Uint8Array> = (random, truth = utf8('{}')) =>
  utf8(forgeJson(random, REPORT, JSON.parse(fromUtf8(truth) ?? '{}')));
