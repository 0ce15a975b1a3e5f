/** K7: finds the first difference between two states. */
import { compareBytes, equalBytes, toHex } from '../../base/bytes.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import { SnapshotRecordReader, type StateRecord } from './parts.ts';
import type { SnapshotPartStore } from './ports.ts';
import { formatList, stateDivergenceCauses } from '../../base/text.ts';
import { compareBySigner } from '../../consensus/model/certificate.ts';
import type { SignedCheckpoint } from './checkpoints.ts';

async function* recordsOf(
  parts: readonly Hash[],
  store: Pick<SnapshotPartStore, 'read'>,
): AsyncGenerator<StateRecord, void, undefined> {
  const reader = new SnapshotRecordReader();
  for (const part of parts) {
    const bytes = await store.read(part);
    if (bytes === null) return;
    yield* reader.take(bytes);
  }
}

/** The first key whose record differs, in hexadecimal; empty if there is none. */
export async function firstDifferingKey(
  ours: readonly Hash[],
  theirs: readonly Hash[],
  store: Pick<SnapshotPartStore, 'read'>,
): Promise<string> {
  const [mine, others] = [recordsOf(ours, store), recordsOf(theirs, store)];
  for (;;) {
    const one = (await mine.next()).value;
    const other = (await others.next()).value;
    if (!one || !other) return toHex((one ?? other)?.[0] ?? new Uint8Array());
    const order = compareBytes(one[0], other[0]);
    if (order !== 0) return toHex((order < 0 ? one : other)[0]);
    if (!equalBytes(one[1], other[1])) return toHex(one[0]);
  }
}

/** V2: describes the Checkpoints of one index, of which no quorum is equal. */
export function describeSplit(split: readonly SignedCheckpoint[]): string {
  const groups = new Map<Hash, readonly string[]>();
  for (const { signer, statement } of split.toSorted(compareBySigner))
    groups.set(statement.snapshot, [...(groups.get(statement.snapshot) ?? []), signer]);
  const sides = [...groups.values()].map((nodes) => formatList(nodes)).join(' against ');
  return `no quorum has the same state after entry ${split[0]?.statement.index} (${sides}), so nodes can neither repair their states nor truncate their logs: ${stateDivergenceCauses()}`;
}
