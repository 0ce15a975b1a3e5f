/** The bounds for everything that a core of plain Raft and its host keep in memory. */
import { IN_FLIGHT_BYTES_MAX } from '../../../../../src/consensus/raft/progress.ts';
import { ENTRY_CACHE_LIMITS } from '../../../../../src/consensus/raft/log.ts';
import { limits } from '../../../../../src/base/limits.ts';
import type { MemoryBounds } from '../../checkers/memory.ts';
import {
  replicaQueueBounds,
  waitingRequestBounds,
  type MemoryBoundOptions,
} from '../../checkers/memory-bounds.ts';

/**
 * The most entries above the commit index: the window of an honest leader, and the entries of one further
 * AppendEntries.
 */
const UNCOMMITTED_MAX: number = limits.fetchEntriesMax + limits.window;

export function raftMemoryBounds(options: MemoryBoundOptions): MemoryBounds {
  const { voters } = options;
  return {
    state: {
      peers: voters,
      others: voters,
      effects: 0,
      'role.granted': voters,
      'role.followers': voters,
      'role.waitingForCommit': voters,
      'role.reads': voters,
      // The most messages in flight: the byte limit divided by the smallest message (one entry without a payload), plus
      // the one message that reaches the limit.
      'role.followers[].inFlight': IN_FLIGHT_BYTES_MAX / PROGRESS_ENTRY_BYTES + 1,
      'role.followers[].inFlightBytes':
        IN_FLIGHT_BYTES_MAX + limits.fetchBytesMax + limits.batchBytesMax,
      'log.slots': 2 * limits.recentHeaders + UNCOMMITTED_MAX,
      'log.cachedEntries': ENTRY_CACHE_LIMITS.entriesMax,
      'log.cachedBytes': ENTRY_CACHE_LIMITS.bytesMax,
      'log.uncommittedEntries': UNCOMMITTED_MAX,
      matched: voters,
      ...waitingRequestBounds(options),
      loads: voters,
    },
    values: { payload: limits.batchBytesMax, signature: 64 },
    queues: replicaQueueBounds(options),
    fixed: ['configuration', 'deps'],
  };
}

const PROGRESS_ENTRY_BYTES = 256;
