/**
 * Checks that no honest node stores evidence against another honest node, unless that node's key was stolen (V1, V3),
 * or suspects it for the reason `rogue` (S1).
 */
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import { InvariantViolation, type InvariantChecker, type NodeLogLine } from './checker.ts';

type IsKeyStolen = (node: NodeId, epoch: Epoch) => boolean;

export class FalseConvictionChecker implements InvariantChecker {
  readonly name = 'convictions';
  readonly #isHonest: (node: NodeId) => boolean;
  readonly #isKeyStolen: IsKeyStolen;
  /** Traitors against which an honest node has evidence. */
  readonly convicted: Set<NodeId> = new Set<NodeId>();

  constructor(isHonest: (node: NodeId) => boolean, isKeyStolen: IsKeyStolen = () => false) {
    this.#isKeyStolen = isKeyStolen;
    this.#isHonest = isHonest;
  }

  get tallies(): Readonly<Record<string, number>> {
    return { 'traitors convicted': this.convicted.size };
  }

  storing(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'evidence' && !this.#isKeyStolen(record.body.culprit, record.body.epoch))
        this.#convicts(node, record.body.culprit);
  }

  #convicts(node: NodeId, culprit: NodeId): void {
    if (this.#isHonest(culprit))
      throw new InvariantViolation(this.name, `${node} convicts ${culprit}, which is honest`);
    this.convicted.add(culprit);
  }

  reported(node: NodeId, { code, text, detail }: NodeLogLine): void {
    if (code === 'rogue') this.accused(node, detail['culprit'] as NodeId, text);
  }

  /** S1: called when a node accuses `culprit` of violating the protocol (the reason `rogue`). */
  accused(node: NodeId, culprit: NodeId, text: string): void {
    if (this.#isHonest(culprit))
      throw new InvariantViolation(this.name, `${node} calls honest ${culprit} rogue: ${text}`);
  }
}
