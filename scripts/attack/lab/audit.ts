/** Checks the data after the attack: every acknowledged write is there, unchanged, and nothing else. */
import { equalBytes, fromUtf8 } from '../../../src/base/bytes.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { RealCluster } from '../../cluster/real-cluster.ts';
import type { ClientWriteLog } from '../load/write-log.ts';
import { parseLoadRecordKey, LOAD_KEY_PREFIX, loadRecordValue } from '../load/write-log.ts';

export interface DataAuditResult {
  readonly node: string;
  readonly found: number;
  /** Acknowledged writes that are missing. */
  readonly lost: number;
  /** Records with another value than was written. */
  readonly changed: number;
  /** Records that no client of the load wrote. */
  readonly foreign: number;
  /** The keys of a few such records, for the report. */
  readonly examples: readonly string[];
}

const PAGE = 2_000;
const EXAMPLES = 5;
const TIMEOUT_MS = 30_000;

/** Compares one node's applied state with what the clients wrote and saw acknowledged. */
export async function auditNodeData(
  cluster: RealCluster,
  node: string,
  ledgers: readonly ClientWriteLog[],
): Promise<DataAuditResult> {
  const missing = new Map(
    ledgers.map(({ client, issued, unacknowledged }) => {
      const open = new Set(unacknowledged);
      return [client, new Set(range(issued).filter((number) => !open.has(number)))];
    }),
  );
  const issued = new Map(ledgers.map((one) => [one.client, one.issued]));
  const examples: string[] = [];
  const blame = (what: string, key: string): void => {
    if (examples.length < EXAMPLES) examples.push(`${what} ${key}`);
  };
  const sums = { found: 0, changed: 0, foreign: 0 };
  await using client = await cluster.client('reader');
  const options = {
    consistency: 'local',
    node: node as NodeId,
    pageSize: PAGE,
    timeoutMs: TIMEOUT_MS,
  } as const;
  for await (const { key, value } of client.scan({ prefix: LOAD_KEY_PREFIX }, options)) {
    sums.found++;
    const text = fromUtf8(key) ?? '?';
    const owner = parseLoadRecordKey(text);
    if (owner === null || owner.number >= (issued.get(owner.client) ?? 0)) {
      sums.foreign++;
      blame('foreign', text);
      continue;
    }
    missing.get(owner.client)?.delete(owner.number);
    const written = loadRecordValue(owner.client, owner.number);
    if (value instanceof Uint8Array && equalBytes(value, written)) continue;
    sums.changed++;
    blame('changed', text);
  }
  let lost = 0;
  for (const [name, numbers] of missing) {
    lost += numbers.size;
    for (const number of [...numbers].slice(0, EXAMPLES)) blame('lost', `${name} ${number}`);
  }
  return { node, ...sums, lost, examples };
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}
