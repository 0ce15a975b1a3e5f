/** B2: sends the parts of a backup to clients that may make one. */
import { limits } from '../../base/limits.ts';
import { hasDuty } from '../../base/role.ts';
import type { LogIndex } from '../../consensus/model/ids.ts';
import { encodeError } from '../../machine/error-result.ts';
import type { Asker } from '../../machine/raw.ts';
import { aboutSnapshot } from '../../wire/snapshot-query.ts';
import type { AboutSnapshot, SnapshotQuery } from '../../wire/snapshot-query.ts';
import type { AnswerFromDisk } from '../ports.ts';
import type { PartStore } from './ports.ts';

export interface SnapshotAnswersDeps {
  readonly parts: Pick<PartStore, 'read'>;
  readonly about: (index: LogIndex) => Pick<AboutSnapshot, 'isDue' | 'bytes' | 'checkpoints'>;
  /** The machine's name. */
  readonly machine: string;
}

export async function answerSnapshotQuery(
  query: SnapshotQuery,
  { role }: Asker,
  { parts, about, machine }: SnapshotAnswersDeps,
): Promise<AnswerFromDisk> {
  if (!hasDuty(role, 'backup')) return { result: encodeError('forbidden') };
  if (query.type === 'about')
    return { result: aboutSnapshot.encode({ machine, ...about(query.index) }) };
  const { digest, from } = query;
  // An unreadable part counts as missing. Other nodes have it.
  const all = (await parts.read(digest).catch(() => null)) ?? new Uint8Array();
  const result = all.subarray(from, from + limits.snapshotPartBytesMax);
  return result.length > 0 && result.length === all.length ? { result, digest } : { result };
}
