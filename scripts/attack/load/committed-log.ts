/** Reads what a stopped node has committed. */
import { mkdirSync } from 'node:fs';
import { readStoppedNodeLog } from '../../../src/backup/offline-log.ts';
import { backupVerifyContextFor } from '../../../src/backup/proven-snapshot.ts';
import { openStoppedNode, type StoppedNode } from '../../../src/backup/stopped-node.ts';
import { limits } from '../../../src/base/limits.ts';
import { certifiedPosition } from '../../../src/consensus/model/certificate.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { readLogValue } from '../../../src/storage/log-database.ts';
import { readEntryChain } from '../../../src/storage/log-entries.ts';
import { VOTE_RECORD } from '../../../src/storage/log-records.ts';
import { createWireContext, type WireContext } from '../../../src/wire/context.ts';
import { decodeEntryRecord, decodeVoteRecord } from '../../../src/wire/record.ts';

export interface CommittedRange {
  /** The last entry that is left out. */
  readonly after: number;
  /** What the node reported as applied, which its stored certificates may not reach; null if it did not answer. */
  readonly applied: Position | null;
}

const BATCH = { countMax: limits.fetchEntriesMax, bytesMax: limits.fetchBytesMax };

/** Leaves a copy of the log beside the node's directory. */
export async function* readCommittedEntries(
  directory: string,
  { after, applied }: CommittedRange,
): AsyncGenerator<Entry> {
  const copy = `${directory}-log-copy`;
  mkdirSync(copy);
  await using node = await openStoppedNode(directory, copy);
  const context = createWireContext(node.genesis, nativeDigest);
  const { truncated, committed } = await readStoredRange(node, context);
  const to = applied ?? committed;
  if (to === null) return;
  for (let index = Math.max(after, truncated); index < to.index;) {
    const bounds = { ...BATCH, from: (index + 1) as LogIndex, to };
    const entries = await readEntryChain(node.database, bounds, (record) =>
      decodeEntryRecord(record, context),
    );
    yield* entries;
    index += entries.length;
  }
}

/** Plain Raft keeps its whole log, and has no certificates: it stores its commit index with its vote. */
async function readStoredRange(
  node: StoppedNode,
  context: WireContext,
): Promise<{ truncated: number; committed: Position | null }> {
  if (node.genesis.document.protocol === 'raft') {
    const record = await readLogValue(node.database, VOTE_RECORD.key);
    const vote = record && decodeVoteRecord(record, context);
    if (vote?.ok === false) throw new Error(`its vote cannot be read: ${vote.reason}`);
    return { truncated: 0, committed: vote?.value.committed ?? null };
  }
  const { base, recovered, haltCertificates } = await readStoppedNodeLog(
    node,
    null,
    backupVerifyContextFor([node]),
  );
  // E5: a node that halts stores its own newest certificate first. The last one in its log may be much older.
  const [newest] = haltCertificates;
  const committed = newest === undefined ? recovered.committed : certifiedPosition(newest);
  return { truncated: base?.header.index ?? 0, committed };
}
