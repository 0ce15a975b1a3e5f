/** K3: how a leader proposes checkpoint entries, and how voters time them. */
import type { DueCheckpoint } from '../core.ts';
import type { EntryContent, Entry } from '../model/entry.ts';
import { checkpointOf } from '../model/entry.ts';
import type { LeaderRole, TangaroaState } from './state.ts';

/** The host reports which checkpoint entry is due. A newer snapshot does not restart the timer (S1). */
export function onCheckpointDue(s: TangaroaState, due: DueCheckpoint | null): void {
  const snapshot = due && checkpointOf(due.checkpoints);
  // The host learns of a new epoch before this core does, and of a commit after it. So its report may be for another
  // epoch, or outdated.
  if (due === null || snapshot?.epoch !== s.epoch || snapshot.index <= s.checkpointed) {
    s.dueCheckpoint = null;
    return;
  }
  const sinceMs = due.isTimed ? (s.dueCheckpoint?.sinceMs ?? s.now.monotonicMs) : null;
  s.dueCheckpoint = { checkpoints: due.checkpoints, sinceMs };
}

/** Returns each due checkpoint entry only once in a term. */
export function takeDueCheckpoint(
  { dueCheckpoint }: TangaroaState,
  role: LeaderRole,
): Extract<EntryContent, { kind: 'checkpoint' }> | null {
  if (dueCheckpoint === null) return null;
  const { checkpoints } = dueCheckpoint;
  const { index } = checkpointOf(checkpoints);
  if (index <= role.checkpointed) return null;
  role.checkpointed = index;
  return { kind: 'checkpoint', checkpoints };
}

/**
 * A committed entry for a newer snapshot stops the timer. An entry that repeats a snapshot does not, because a faulty
 * leader could use it to stall.
 */
export function onCheckpointsCommitted(s: TangaroaState, committed: readonly Entry[]): void {
  for (const { content } of committed) {
    if (content.kind !== 'checkpoint') continue;
    const { index } = checkpointOf(content.checkpoints);
    if (index <= s.checkpointed) continue;
    s.checkpointed = index;
    s.dueCheckpoint = null;
    s.isCertificateUrgent = true;
  }
}
