/**
 * A status report as the node sent it, for programs. `parseStatusReport` fills in what is missing, shortens texts and
 * drops unknown fields. This module only removes values that contradict the schema, so it changes no honest report.
 */
import type { JsonFields } from '../base/json.ts';
import { REPORT } from './report.ts';

/** The schema of the JSON behind each name that `REPORT` uses. `number`, `string` and `boolean` are JSON's types. */
const JSON_SHAPES = {
  number: 'number',
  time: 'number',
  flag: 'boolean',
  word: 'string',
  prefix: 'string',
  sentence: 'string',
  key: 'string',
  state: 'string',
  kind: 'string',
  database: 'string',
  slowCause: 'string',
  node: 'string',
  position: { index: 'number', hash: 'word' },
  durations: { counts: ['number'], sumMs: 'number' },
} as const;

type JsonShapes = typeof JSON_SHAPES;
type Primitives = { number: number; string: string; boolean: boolean };

type Reported<S> = S extends keyof Primitives
  ? Primitives[S]
  : S extends keyof JsonShapes
    ? Reported<JsonShapes[S]> | (S extends 'position' ? number : never)
    : S extends readonly [null, infer Value]
      ? Reported<Value> | null
      : S extends readonly [infer Item, number?]
        ? readonly Reported<Item>[]
        : {
            readonly [K in keyof S as K extends `${infer Name}?` ? Name : K]?:
              Reported<S[K]> | undefined;
          };

/**
 * Every field is optional, because earlier releases, a node that is catching up, and a faulty node omit fields. A node
 * that is catching up reports `accepted`, `prepared` and `committed` as plain indexes. Other releases may add fields.
 */
export type ReportedFields = Reported<typeof REPORT> & JsonFields;

/** Returns undefined if `json` does not have the shape's type. */
function keepFitting(shape: unknown, json: unknown): unknown {
  if (shape === 'position' && typeof json === 'number') return json;
  const inner = typeof shape === 'string' ? JSON_SHAPES[shape as keyof JsonShapes] : shape;
  if (typeof inner === 'string') return typeof json === inner ? json : undefined;
  if (Array.isArray(inner)) {
    const [first, second] = inner as readonly unknown[];
    if (first === null) return json === null ? null : keepFitting(second, json);
    if (!Array.isArray(json)) return undefined;
    return json.map((item) => keepFitting(first, item)).filter((item) => item !== undefined);
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json)) return undefined;
  const kept: Record<string, unknown> = { ...json };
  for (const [field, fieldShape] of Object.entries(inner as object)) {
    const name = field.endsWith('?') ? field.slice(0, -1) : field;
    kept[name] = keepFitting(fieldShape, kept[name]);
    if (kept[name] === undefined) delete kept[name];
  }
  return kept;
}

/** Removes the fields and list items of a wrong type. The remaining values may still be lies. */
export function toReportedFields(json: JsonFields): ReportedFields {
  return keepFitting(REPORT, json) as ReportedFields;
}
