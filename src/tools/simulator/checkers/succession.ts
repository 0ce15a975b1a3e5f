/**
 * Epochs (G2, G5, G6): each has one configuration, whichever node proves it. An honest node stores the proof before it
 * sends anything in an epoch, and then sends nothing in an older one, also after crashes.
 */
import type { CompactionRecord, StoreRecord } from '../../../consensus/model/record.ts';
import { configurationIn } from '../../../consensus/model/entry.ts';
import type { EpochProof } from '../../../consensus/model/certificate.ts';
import type { Epoch, NodeId } from '../../../consensus/model/ids.ts';
import type { Signed } from '../../../consensus/model/statement.ts';
import type { InvariantChecker, DiskContents } from './checker.ts';
import { InvariantViolation } from './checker.ts';

export class SuccessionChecker implements InvariantChecker {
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
   * The epoch may have advanced, because the previous process's last write can become durable after it ended. The epoch
   * is needed before `started`, because a node signs snapshots (K2) while it starts.
   */
  opened(node: NodeId, _base: CompactionRecord | null, _data: DiskContents, epoch: Epoch): void {
    const before = this.#entered.get(node) ?? epoch;
    if (epoch < before)
      throw new InvariantViolation(
        this.name,
        `${node} comes back in epoch ${epoch} from epoch ${before}`,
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
          `${node} enters an epoch by a wrong proof: ${fault}`,
        );
    }
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'epoch')
        this.#entered.set(node, configurationIn(record.proof.entry).epoch);
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (!('epoch' in statement)) return;
    const { kind, epoch } = statement;
    const entered = this.#entered.get(node) ?? 0;
    if (epoch !== entered)
      throw new InvariantViolation(
        this.name,
        `${node} signs a ${kind} of epoch ${epoch}, where its disk has it in epoch ${entered}`,
      );
  }
}
