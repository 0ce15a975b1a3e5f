/** All honest nodes commit the same chain, also after restarts. */
import type { RecoveredState } from '../../../../src/consensus/model/record.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { InvariantViolation, type AppliedEntry, type InvariantChecker } from './checker.ts';

export class AgreementChecker implements InvariantChecker {
  readonly name = 'agreement';
  readonly #hashes = new Map<number, { readonly hash: string; readonly node: NodeId }>();
  #highest = 0;

  applied(node: NodeId, { index, hash }: AppliedEntry): void {
    const known = this.#hashes.get(index);
    if (known === undefined) this.#hashes.set(index, { hash, node });
    else if (known.hash !== hash) {
      throw new InvariantViolation(
        this.name,
        `${node} committed ${hash} at ${index}, ${known.node} ${known.hash}`,
      );
    }
    this.#highest = Math.max(this.#highest, index);
  }

  /** Checks that a restarted node's last committed entry is on the committed chain. */
  started(node: NodeId, { committed }: RecoveredState): void {
    const known = this.#hashes.get(committed.index);
    if (known !== undefined && known.hash !== committed.hash)
      throw new InvariantViolation(
        this.name,
        `${node} restarted with a different committed entry at index ${committed.index}`,
      );
  }

  /** The highest index that any honest node has committed. No entry up to it may be lost. */
  get highest(): number {
    return this.#highest;
  }

  /** The hash committed at an index; null if there is none yet. */
  hashAt(index: number): string | null {
    return this.#hashes.get(index)?.hash ?? null;
  }
}
