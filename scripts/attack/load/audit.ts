/** Compares every record of a node with what the clients wrote, and checks the timestamps that the records reveal. */
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import { revisionIndex, revisionOrder } from '../../../src/client/answers.ts';
import type { Item } from '../../../src/client/api.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import { firstDifference, keyText, type ClientHistory, type ExpectedRecord } from './history.ts';
import { LOAD_TTL_MS } from './workload.ts';

/** What can be wrong with a record. Each text continues with the node's name. */
export const RECORD_DEFECTS = {
  lost: 'an acknowledged write is missing',
  changed: "a record's value differs from what its client wrote",
  foreign: 'there is a record that no client wrote',
  misreported: "a record's revision or expiry differs from the acknowledged one",
  misdated: 'the timestamp of a write is false',
} as const;
export type RecordDefect = keyof typeof RECORD_DEFECTS;

export interface DataAuditResult extends Readonly<Record<RecordDefect, number>> {
  readonly node: string;
  /** The records that were compared. */
  readonly found: number;
  /** The first records with each defect. Each line begins with the name of the defect. */
  readonly examples: readonly string[];
}

export interface DataAuditOptions {
  readonly node: string;
  /** Whether the node has applied less than another honest one. It then may lack writes, but must hold no others. */
  readonly isBehind: boolean;
  /** The prefix that an attacker may write with a stolen client key; null if it has none. */
  readonly stolenPrefix: string | null;
}

type TimeLimits = Pick<Genesis['document']['parameters'], 'clockDriftMs' | 'requestTimeoutMs'>;

interface DatedWrite {
  readonly key: string;
  readonly index: bigint;
  readonly timestampMs: number;
  readonly during: NonNullable<ExpectedRecord['during']>;
}

type Defect = readonly [kind: RecordDefect, key: string, detail?: string];

const EXAMPLES = 2;

/** Leaves out the records for which `isUnknown` returns true. */
export async function auditRecords(
  items: AsyncIterable<Item> | Iterable<Item>,
  { records, alternatives }: Pick<ClientHistory, 'records' | 'alternatives'>,
  { node, isBehind, stolenPrefix, ...limits }: DataAuditOptions & TimeLimits,
  isUnknown: (key: Uint8Array) => boolean = () => false,
): Promise<DataAuditResult> {
  const stolen = stolenPrefix === null ? null : toHex(utf8(stolenPrefix));
  const seen = new Set<string>();
  const defects: Defect[] = [];
  const dated: DatedWrite[] = [];
  for await (const item of items) {
    const key = toHex(item.key);
    if ((stolen !== null && key.startsWith(stolen)) || isUnknown(item.key)) continue;
    seen.add(key);
    if (firstDifference(item.value, alternatives.get(key)) === null) continue;
    const expected = records.get(key);
    const defect = defectOf(key, item, expected);
    if (defect !== null && (!isBehind || expected === undefined)) defects.push(defect);
    if (expected?.during === undefined || item.expiresAtMs === undefined) continue;
    const [index, timestampMs] = [revisionIndex(item.revision), item.expiresAtMs - LOAD_TTL_MS];
    dated.push({ key, index, timestampMs, during: expected.during });
  }
  // N1: the log's time may be ahead.
  const latestMs = Date.now() + limits.clockDriftMs;
  for (const [key, { item }] of isBehind ? [] : records)
    if (
      item !== null &&
      (item.expiresAtMs ?? Infinity) > latestMs &&
      !seen.has(key) &&
      alternatives.get(key) !== null
    )
      defects.push(['lost', key]);
  return summarize(node, seen.size, [...defects, ...falseTimestamps(dated, limits)]);
}

function defectOf(key: string, stored: Item, expected: ExpectedRecord | undefined): Defect | null {
  if (expected === undefined) return ['foreign', key];
  if (expected.item === null) return ['lost', key, 'it was deleted'];
  const { value, ...reported } = expected.item;
  const changed = firstDifference(stored.value, value, 'its value');
  if (changed !== null) return ['changed', key, changed];
  const { revision, expiresAtMs } = stored;
  const [index, order] = [Number(revisionIndex(revision)), revisionOrder(revision)];
  const misreported = firstDifference({ revision: { index, order }, expiresAtMs }, reported);
  return misreported === null ? null : ['misreported', key, misreported];
}

/** N1, N2: timestamps never go back, and are near the time of their writes. All processes have the same clock. */
function falseTimestamps(
  dated: readonly DatedWrite[],
  { clockDriftMs, requestTimeoutMs }: TimeLimits,
): readonly Defect[] {
  const inLogOrder = dated.toSorted((a, b) => Number(a.index - b.index));
  return inLogOrder.flatMap(({ key, timestampMs, during: [sentMs, answeredMs] }, at): Defect[] => {
    const [aheadMs, behindMs] = [timestampMs - answeredMs, sentMs - timestampMs];
    const backMs = (inLogOrder[at - 1]?.timestampMs ?? -Infinity) - timestampMs;
    if (aheadMs > clockDriftMs) return [['misdated', key, `${aheadMs} ms ahead`]];
    if (behindMs > clockDriftMs + requestTimeoutMs)
      return [['misdated', key, `${behindMs} ms behind`]];
    return backMs > 0 ? [['misdated', key, `${backMs} ms before that of an earlier entry`]] : [];
  });
}

function summarize(node: string, found: number, defects: readonly Defect[]): DataAuditResult {
  const counts = { lost: 0, changed: 0, foreign: 0, misreported: 0, misdated: 0 };
  const examples: string[] = [];
  for (const [kind, key, detail] of defects)
    if (counts[kind]++ < EXAMPLES)
      examples.push(`${kind} ${keyText(key)}${detail === undefined ? '' : `: ${detail}`}`);
  return { node, found, ...counts, examples };
}
