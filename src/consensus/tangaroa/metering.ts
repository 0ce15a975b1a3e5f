/** A9: what the stage of metering demands of a voter, and what a leader learns from its log. */
import type { Entry } from '../model/entry.ts';
import type { TangaroaState } from './state.ts';

/**
 * Notes a metered batch among entries that a quorum has accepted. Voters may apply it before this node does, and then
 * refuse batches that are not metered.
 */
export function noteMeteredBatches(s: TangaroaState, entries: readonly Entry[]): void {
  s.hasMeteredBatch ||= entries.some(
    ({ content }) => content.kind === 'batch' && content.isMetered === true,
  );
}

/**
 * Whether a voter refuses the entries for a batch that is not metered, in which an accomplice could read without limit.
 * It does not accuse the leader, which may run an earlier release.
 */
export function evadesMetering({ metering }: TangaroaState, entries: readonly Entry[]): boolean {
  if (metering === 'off' || metering === 'allowed') return false;
  return entries.some(({ content }) => content.kind === 'batch' && content.isMetered !== true);
}
