/** G2, G6: the end of an epoch. */
import { limits } from '../../base/limits.ts';
import { certifiedPosition, type EpochProof } from '../model/certificate.ts';
import { endsEpoch, positionOf, type Entry } from '../model/entry.ts';
import { samePosition, type Position } from '../model/position.ts';
import { emitLogEffect, emitStoreEffect } from '../core-state.ts';
import type { PendingCommit, TangaroaState } from './state.ts';

/**
 * G2: the first uncommitted entry, up to `position`, that ends the epoch; null if there is none. A commit certificate
 * for a later entry commits the log only up to this entry.
 */
export function findEpochEnd(s: TangaroaState, position: PendingCommit['position']): Entry | null {
  return s.chain.ascend(position)?.find(endsEpoch) ?? null;
}

/**
 * G5: whether the chain up to `position` ends the epoch otherwise than the node already knows, or passes that end.
 * `end` is the result of `findEpochEnd`. An attacker with the former keys of a quorum can certify such a chain.
 */
export function contradictsKnownEnd(
  s: TangaroaState,
  position: Position,
  end: Entry | null,
): boolean {
  const known = s.deps.knownEpochEnd();
  if (known === null) return false;
  return end === null ? position.index >= known.index : !samePosition(positionOf(end), known);
}

/**
 * G6: whether the entry that ends this epoch is already the commit position, although the proof of the next epoch is
 * missing. This happens if the log begins with that entry, after a snapshot from peers (K6). The node cannot commit the
 * entry again, so it waits for the proof from its peers.
 */
export function isPastEpochEnd({ chain, genesis }: TangaroaState): boolean {
  const last = chain.headerAt(chain.committed.index);
  return last !== null && endsEpoch(last) && last.hash !== genesis.position.hash;
}

/**
 * G6: commits the entry `end`, stores the proof of the next epoch, and stops this core. The proof is stored before the
 * node sends anything in the next epoch. Returns false if the entry conflicts with committed entries.
 */
export function endEpoch(s: TangaroaState, end: Entry, pending: PendingCommit): boolean {
  const { certificate, headers } = pending;
  const held = s.chain.ascend(pending.position, positionOf(end)) ?? [];
  const certified = certifiedPosition(certificate).index;
  // These headers fit into a proof: only `term` entries follow the end of the epoch (G2), and D5 bounds their number.
  const above = [...held.map(({ header }) => header), ...headers];
  const proof: EpochProof = {
    entry: end,
    headers: above.filter(({ index }) => index < certified),
    certificate,
  };
  const committed = s.chain.commit(positionOf(end));
  if (committed === null) return false;
  s.effects.push({ type: 'apply', entries: committed });
  s.chain.follow(s.chain.committed);
  const dropped = s.chain.prune([]).map((position) => ({ type: 'drop', position }) as const);
  emitStoreEffect(s, [{ type: 'epoch', proof }, ...dropped]);
  const epoch = s.epoch + 1;
  const { index } = end.header;
  emitLogEffect(s, 'info', 'entered-epoch', `entered epoch ${epoch} at entry ${index}`, {
    epoch,
    index,
  });
  s.effects.push({
    type: 'succeed',
    proof,
    recovered: {
      genesis: end,
      term: null,
      accepted: null,
      prepared: null,
      commit: null,
      committed: s.chain.committed,
      applied: s.applied,
      recent: s.chain.recent.slice(-limits.recentHeaders),
      tail: [],
      evidence: s.evidence,
      vote: null,
    },
  });
  s.halted = true;
  return true;
}
