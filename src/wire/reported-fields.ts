/**
 * A status report as the node sent it, for programs. `parseStatusReport` fills in what is missing, shortens texts and
 * drops unknown fields. This module only removes values that contradict the schema or exceed a limit, so it changes no
 * honest report.
 */
import { fromUtf8, utf8 } from '../base/bytes.ts';
import type { JsonFields } from '../base/json.ts';
import { limits } from '../base/limits.ts';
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
 * Every field is optional, because other releases, a node that is catching up, and a faulty node omit fields. A node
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
    // The evidence is the longest list of an honest report.
    const items = json.slice(0, limits.evidencePerReportMax);
    return items.map((item) => keepFitting(first, item)).filter((item) => item !== undefined);
  }
  if (!isObject(json)) return undefined;
  const fields = Object.keys(json)
    .slice(0, limits.reportFieldsMax)
    .map((name) => [name, keepField(inner as JsonFields, name, json[name])] as const);
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

function keepField(shapes: JsonFields, name: string, json: unknown): unknown {
  const field = [name, `${name}?`].find((each) => Object.hasOwn(shapes, each));
  if (field !== undefined) return keepFitting(shapes[field], json);
  return isDeeperThan(limits.reportDepthMax, json) ? undefined : json;
}

function isObject(json: unknown): json is JsonFields {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function isDeeperThan(depth: number, json: unknown): boolean {
  if (typeof json !== 'object' || json === null) return false;
  return depth === 0 || Object.values(json).some((inner) => isDeeperThan(depth - 1, inner));
}

/** Removes the fields and list items of a wrong type. The remaining values may still be lies. */
export function toReportedFields(json: JsonFields): ReportedFields {
  return keepFitting(REPORT, json) as ReportedFields;
}

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = utf8('"\\,[{');

/** An upper bound on the number of fields and list items in a JSON text. Counting is far cheaper than parsing. */
function countValues(json: Uint8Array): number {
  let count = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === BACKSLASH) at++;
    else if (byte === QUOTE) isInString = !isInString;
    else if (!isInString && (byte === COMMA || byte === BRACKET || byte === BRACE)) count++;
  }
  return count;
}

/** Returns null if the bytes are no JSON object, or have more values than any honest report. */
export function decodeReportedFields(bytes: Uint8Array): ReportedFields | null {
  if (countValues(bytes) > limits.reportValuesMax) return null;
  try {
    const json: unknown = JSON.parse(fromUtf8(bytes) ?? '');
    return isObject(json) ? toReportedFields(json) : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
