/**
 * G2, G5, G6: checks that each epoch has exactly one configuration. It also checks that an honest node stores an
 * epoch's proof before it sends anything in that epoch, and never returns to an older epoch, even after a crash.
 */
import type { CompactionRecord, StoreRecord } from '../../../../src/consensus/model/record.ts';
import { configurationOfEntry } from '../../../../src/consensus/model/entry.ts';
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import { InvariantViolation, type InvariantChecker, type DiskContents } from './checker.ts';

export class EpochChecker implements InvariantChecker {
  readonly name = 'succession';
  /** Checks a proof that an honest node stores; returns a fault or null. */
  readonly #fault: (proof: EpochProof) => string | null;
  /** The epoch on the disk of each node. */
  readonly #entered = new Map<NodeId, Epoch>();

  constructor(options: { readonly fault: (proof: EpochProof) => string | null }) {
    this.#fault = options.fault;
  }

  get tallies(): Readonly<Record<string, number>> {
    return { 'epochs after the first': Math.max(0, ...this.#entered.values()) };
  }

  /**
   * Records the epoch on the node's disk. It may be newer than last seen, because a write can become durable after its
   * process ended. This cannot wait for `started`, because a node already signs snapshots while it starts (K2).
   */
  opened(node: NodeId, _base: CompactionRecord | null, _data: DiskContents, epoch: Epoch): void {
    const before = this.#entered.get(node) ?? epoch;
    if (epoch < before)
      throw new InvariantViolation(
        this.name,
        `${node} restarts in epoch ${epoch}, but had already entered epoch ${before}`,
      );
    this.#entered.set(node, epoch);
  }

  diskReplaced(node: NodeId): void {
    this.#entered.delete(node);
  }

  storing(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) {
      const fault = record.type === 'epoch' ? this.#fault(record.proof) : null;
      if (fault !== null)
        throw new InvariantViolation(
          this.name,
          `${node} enters an epoch with an invalid proof: ${fault}`,
        );
    }
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'epoch')
        this.#entered.set(node, configurationOfEntry(record.proof.entry).epoch);
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (!('epoch' in statement)) return;
    const { kind, epoch } = statement;
    const entered = this.#entered.get(node) ?? 0;
    if (epoch !== entered)
      throw new InvariantViolation(
        this.name,
        `${node} signs a ${kind} of epoch ${epoch}, but its disk records epoch ${entered}`,
      );
  }
}
