/**
 * Counts events such as forked logs and handovers, to show that the runs exercise them. This checker never reports a
 * violation.
 */
import type { Effect } from '../../../../../src/consensus/core.ts';
import type { NodeId } from '../../../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../../../src/consensus/raft/message.ts';
import type { InvariantChecker, NodeLogLine } from '../../checkers/checker.ts';

export class RaftCoverageCounter implements InvariantChecker<RaftMessage> {
  readonly name = 'sometimes';
  #truncated = 0;
  #loaded = 0;
  #steppedDown = 0;
  #handedOver = 0;
  #readIndexes = 0;

  get tallies(): Readonly<Record<string, number>> {
    return {
      'logs that forked': this.#truncated,
      'entries loaded for lagging followers': this.#loaded,
      'leaders that stepped down': this.#steppedDown,
      'terms handed over': this.#handedOver,
      'read indexes obtained': this.#readIndexes,
    };
  }

  decided(_node: NodeId, effects: readonly Effect<RaftMessage>[]): void {
    for (const effect of effects)
      if (effect.type === 'load') this.#loaded++;
      else if (effect.type === 'read-index' && effect.index !== null) this.#readIndexes++;
  }

  reported(_node: NodeId, { code, detail }: NodeLogLine): void {
    if (code === 'truncated') this.#truncated++;
    else if (code === 'stepped-down') this.#steppedDown++;
    else if (code === 'suspect' && detail['reason'] === 'resigned') this.#handedOver++;
  }
}
