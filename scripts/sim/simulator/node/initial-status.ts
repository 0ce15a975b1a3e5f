/** The status of a node that has not reported any. */
import type { CoreStatus } from '../../../../src/consensus/core.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';

export function initialCoreStatus(id: NodeId): CoreStatus {
  const nothing = { index: 0, hash: '0'.repeat(64) } as CoreStatus['accepted'];
  return {
    id,
    role: 'follower',
    epoch: 0 as CoreStatus['epoch'],
    term: 0 as CoreStatus['term'],
    leader: null,
    accepted: nothing,
    prepared: nothing,
    committed: nothing,
    applied: 0 as CoreStatus['applied'],
    pending: 0,
    pendingBytes: 0,
    evidence: [],
    suspicions: [],
    backoff: 0,
    progress: [],
    dead: [],
  };
}
