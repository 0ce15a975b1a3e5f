/**
 * S1: checks that a healthy cluster holds no election. A change of the configuration begins an epoch, whose first term
 * needs no suspicion (E1). So no node may ever enter a further term. A7: no entry or query may stall a node either.
 * That causes no election if all nodes stall at once, because no timer counts a node's own pauses.
 */
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { InvariantViolation, type InvariantChecker, type NodeLogLine } from './checker.ts';

export class CalmChecker implements InvariantChecker {
  readonly name = 'calm';
  /** Each node's last suspicion in its epoch. */
  readonly #suspicions = new Map<NodeId, string>();
  readonly #stallMsMax: () => number;
  readonly #entersOldTerm: (node: NodeId) => boolean;

  /** `entersOldTerm` exempts a lagging node while it enters a term that began before this check. */
  constructor(stallMsMax: () => number, entersOldTerm: (node: NodeId) => boolean = () => false) {
    this.#stallMsMax = stallMsMax;
    this.#entersOldTerm = entersOldTerm;
  }

  readState(node: NodeId, tookMs: number): void {
    const boundMs = this.#stallMsMax();
    if (tookMs <= boundMs) return;
    const text = `one entry or query stalls ${node} for more than ${boundMs.toFixed(1)} ms`;
    throw new InvariantViolation(this.name, text);
  }

  reported(node: NodeId, { code, text }: NodeLogLine): void {
    if (code === 'entered-epoch') this.#suspicions.delete(node);
    if (code === 'suspect') this.#suspicions.set(node, `${node} ${text}`);
    if (code !== 'entered-term' || this.#entersOldTerm(node)) return;
    const reasons = [...this.#suspicions.values()].join('; ');
    throw new InvariantViolation(this.name, `${node} ${text} in a healthy cluster: ${reasons}`);
  }
}
