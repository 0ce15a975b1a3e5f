/**
 * N2: checks that an entry's timestamp is at most the allowed drift ahead of some honest voter's clock, or equals its
 * parent's timestamp. This keeps any leader from pushing the log's time ahead.
 */
import type { ClockReadings } from '../../../../src/consensus/core.ts';
import type { RecoveredState } from '../../../../src/consensus/model/record.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export class TimestampChecker implements InvariantChecker {
  readonly name = 'clocks';
  readonly #clockDriftMs: number;
  /** The latest time that any honest clock has shown. Clocks may have been set back since. */
  #latestMs = -Infinity;
  /**
   * The latest timestamp in the log, starting with that of the genesis. An entry may repeat it even if it is ahead of
   * all clocks.
   */
  #logMs = -Infinity;

  constructor(options: { readonly clockDriftMs: number }) {
    this.#clockDriftMs = options.clockDriftMs;
  }

  stepped(_node: NodeId, { wallMs }: ClockReadings): void {
    if (wallMs > this.#latestMs) this.#latestMs = wallMs;
  }

  started(_node: NodeId, { genesis }: RecoveredState): void {
    this.#logMs = Math.max(this.#logMs, genesis.header.timestamp);
  }

  committed(node: NodeId, entries: readonly Entry[]): void {
    for (const { header } of entries) {
      const aheadMs = header.timestamp - this.#latestMs;
      if (aheadMs > this.#clockDriftMs && header.timestamp > this.#logMs)
        throw new InvariantViolation(
          this.name,
          `${node} commits entry ${header.index}, whose time is ${aheadMs} ms ahead of every honest clock`,
        );
      this.#logMs = Math.max(this.#logMs, header.timestamp);
    }
  }
}
