/**
 * C5: checks local reads, which one node answers from its own state. An honest node's answers must match the state at
 * their index, and must not go back in time while its process runs.
 */
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { SimQueryResult } from '../../../lib/protocol/queries.ts';
import { InvariantViolation, type AppliedEntry, type InvariantChecker } from './checker.ts';

export interface PendingLocalRead {
  readonly node: NodeId;
  readonly life: number;
  /** The highest index in the node's earlier answers, since its process started. */
  readonly highest: number;
}

export class LocalReadChecker implements InvariantChecker {
  readonly name = 'local reads';
  readonly #lives = new Map<NodeId, { life: number; highest: number }>();
  readonly #states = new Map<number, AppliedEntry>();
  checked = 0;

  applied(_node: NodeId, applied: AppliedEntry): void {
    this.#states.set(applied.index, applied);
  }

  /** Resets the node's highest index, because after a restart its state may be older than its last answers. */
  ended(node: NodeId): void {
    this.#lives.set(node, { life: this.#lifeOf(node).life + 1, highest: 0 });
  }

  asked(node: NodeId): PendingLocalRead {
    return { node, ...this.#lifeOf(node) };
  }

  answered(
    { node, life, highest }: PendingLocalRead,
    applied: number,
    result: SimQueryResult,
  ): void {
    this.checked++;
    const now = this.#lifeOf(node);
    if (now.life === life) {
      if (applied < highest)
        throw new InvariantViolation(
          this.name,
          `${node} had applied index ${highest}, but now reports ${applied}`,
        );
      now.highest = Math.max(now.highest, applied);
    }
    if (result.type === 'state') this.#checkState(node, applied, result);
    else if (result.type === 'get' && (result.found?.revision.index ?? 0) > applied)
      throw new InvariantViolation(
        this.name,
        `${node} returns an item written after its applied index ${applied}`,
      );
  }

  #checkState(
    node: NodeId,
    applied: number,
    { index, hash, digest }: Extract<SimQueryResult, { type: 'state' }>,
  ): void {
    const known = this.#states.get(index);
    const isRight = known === undefined || (known.hash === hash && known.stateDigest === digest);
    if (index !== applied || !isRight)
      throw new InvariantViolation(
        this.name,
        `${node} at applied index ${applied} reports index ${index}, hash ${hash} and digest ${digest}; expected hash ${known?.hash} and digest ${known?.stateDigest}`,
      );
  }

  #lifeOf(node: NodeId): { life: number; highest: number } {
    const known = this.#lives.get(node) ?? { life: 0, highest: 0 };
    this.#lives.set(node, known);
    return known;
  }
}
