/**
 * G3: lists every difference between two configurations, for an administrator who is asked to sign the new one. The
 * author of a change may try to hide part of it, so this code walks both values instead of relying on a list of fields.
 */
import { toHex } from '../../base/bytes.ts';
import { toJsonFields } from '../../base/json.ts';
import { formatExactSize, sanitize } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { TextStyler } from './style.ts';
import { leftAlignedColumn, formatItemTable, type ColumnWithFormatter } from './table.ts';

export interface ChangedField {
  /** For example `clients.ben.publicKey`. */
  readonly field: string;
  /** The old value; null if the field is missing or empty. */
  readonly before: string | null;
  readonly after: string | null;
}

type Field = readonly [path: string, value: string];

/** Shows 128 bits of a key, so that nobody can generate another key with the same prefix. */
const KEY_CHARACTERS = 32;

export function diffConfigurations(
  before: Configuration,
  after: Configuration,
): readonly ChangedField[] {
  const [old, now] = [new Map(fieldsIn(before, [])), new Map(fieldsIn(after, []))];
  return [...new Set([...old.keys(), ...now.keys()])]
    .filter((field) => old.get(field) !== now.get(field))
    .sort()
    .map((field) => ({ field, before: old.get(field) ?? null, after: now.get(field) ?? null }));
}

function fieldsIn(value: unknown, path: readonly string[]): readonly Field[] {
  const field = (text: string): readonly Field[] => [[path.join('.'), text]];
  if (value === null || value === undefined) return [];
  if (value instanceof Uint8Array) return field(toHex(value).slice(0, KEY_CHARACTERS));
  if (typeof value !== 'object') return field(textOf(value));
  if (!Array.isArray(value))
    return Object.entries(value).flatMap(([name, inner]) => fieldsIn(inner, [...path, name]));
  const items: readonly unknown[] = value;
  if (items.length > 0 && items.every((item) => typeof item === 'string'))
    return field(items.map(textOf).join(' '));
  return items.flatMap((item) => {
    // Names a list item by its name, prefix or id. The id itself is not compared: a client's id follows from its other
    // fields (C1), and a node's id is its name.
    const { id, prefix = id, name = prefix, ...others } = toJsonFields(item);
    return fieldsIn(others, [...path, textOf(name)]);
  });
}

/** A text is quoted unless it is a plain word, so that no two values look alike. */
function textOf(value: unknown): string {
  if (typeof value === 'string' && /^\w[\w.:,/-]*$/u.test(value)) return value;
  return sanitize(JSON.stringify(value), Infinity);
}

/** The user's term for each field. A field without one keeps its path, so that none is hidden. */
const LABELS: readonly (readonly [field: RegExp, label: string])[] = [
  [/^clients\.(.+)\.publicKey$/u, 'key of client $1'],
  [/^clients\.(.+)\.role$/u, 'role of client $1'],
  [/^clients\.(.+)\.listed$/u, 'change from which the id of client $1 dates'],
  [/^members\.(.+)\.address$/u, 'address of node $1'],
  [/^members\.(.+)\.publicKey$/u, 'key of node $1'],
  [/^members\.(.+)\.nextKey$/u, 'next key of node $1'],
  [/^limits\.""\.bytes$/u, 'total space limit'],
  [/^limits\.(.+)\.bytes$/u, 'space limit of $1'],
  [/^target$/u, 'next voters'],
  [/^suspended$/u, 'suspended nodes'],
  [/^sealed$/u, 'sealed prefixes'],
  [/^encrypted$/u, 'encrypted links'],
  [/^administrators$/u, 'administrators that must sign'],
  [/^deadAfterMs$/u, 'silence until a standby takes over'],
  [/^replacesConvicted$/u, 'standbys replace convicted voters'],
  [/^machineVersion$/u, 'version of the state machine'],
  [/^parameters\.heartbeatIntervalMs$/u, 'heartbeat'],
  [/^parameters\.electionTimeoutMs$/u, 'election timeout'],
  [/^parameters\.requestTimeoutMs$/u, 'request timeout'],
  [/^parameters\.clockDriftMs$/u, 'clock drift'],
  [/^parameters\.capacityBytes$/u, 'capacity'],
];

function labelOf(field: string): string {
  const found = LABELS.find(([pattern]) => pattern.test(field));
  return found === undefined ? field : field.replace(found[0], found[1]);
}

/** Adds the unit with which the field's name ends. */
function cellOf(field: string, value: string | null): string {
  if (value === null) return '-';
  if (/[bB]ytes$/u.test(field)) return formatExactSize(Number(value));
  return field.endsWith('Ms') ? `${value}ms` : value;
}

const COLUMNS: readonly ColumnWithFormatter<ChangedField>[] = [
  [leftAlignedColumn('what changes'), ({ field }) => labelOf(field)],
  [leftAlignedColumn('now'), ({ field, before }) => cellOf(field, before)],
  [leftAlignedColumn('after the change'), ({ field, after }) => cellOf(field, after)],
];

/**
 * Formats all differences for a signer. Every change has an epoch and a first leader, so a sentence below the table
 * names these. The date of a client's id has no row if it only follows from the client's new or removed key (C1).
 */
export function formatConfigChange(
  before: Configuration,
  after: Configuration,
  style: TextStyler,
): string {
  const changed = diffConfigurations(before, after);
  const fields = new Set(changed.map(({ field }) => field));
  const followsFromKey = ({ field, after: value }: ChangedField): boolean =>
    field.endsWith('.listed') &&
    fields.has(field.replace(/listed$/u, 'publicKey')) &&
    (value === null || value === String(after.epoch));
  const rows = changed.filter(
    (each) => !['epoch', 'first'].includes(each.field) && !followsFromKey(each),
  );
  const table = rows.length === 0 ? '' : formatItemTable(COLUMNS, rows, style);
  const leader = after.first ?? after.voters[0];
  return `${table}it applies only as the cluster's change number ${after.epoch}, after which ${leader} leads\n`;
}
