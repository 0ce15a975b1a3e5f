/** Reads what a stopped node has committed. */
import { mkdirSync } from 'node:fs';
import { readLogEntries, readStoppedNodeLog } from '../../../src/backup/offline-log.ts';
import { backupVerifyContextFor } from '../../../src/backup/proven-snapshot.ts';
import { openStoppedNode } from '../../../src/backup/stopped-node.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { Position } from '../../../src/consensus/model/position.ts';

export interface CommittedRange {
  /** The last entry that is left out. */
  readonly after: number;
  /** What the node reported as applied, which its stored certificates may not reach; null if it did not answer. */
  readonly applied: Position | null;
}

/** Leaves a copy of the log beside the node's directory. */
export async function* readCommittedEntries(
  directory: string,
  { after, applied }: CommittedRange,
): AsyncGenerator<Entry> {
  const copy = `${directory}-log-copy`;
  mkdirSync(copy);
  await using node = await openStoppedNode(directory, copy);
  const verifier = backupVerifyContextFor([node]);
  const log = await readStoppedNodeLog(node, null, verifier);
  const last = applied ?? log.recovered.committed;
  for (let index = Math.max(after, log.base?.header.index ?? 0); index < last.index;) {
    const entries = await readLogEntries(log, (index + 1) as LogIndex, last, verifier.context);
    yield* entries;
    index += entries.length;
  }
}
