/**
 * Checks that committed entries survive (protocol.md section 6, N3, E3). As soon as an honest node has committed an
 * entry, every quorum must contain an honest voter that holds it durably. This must remain true when voters drop
 * entries or restart.
 */
import type {
  CompactionRecord,
  RecoveredState,
  StoreRecord,
} from '../../../../src/consensus/model/record.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { Epoch, Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Position } from '../../../../src/consensus/model/position.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export interface DurabilityCheckerOptions {
  /** All voters, including traitors. */
  readonly voters: readonly NodeId[];
  readonly quorum: number;
  /** How many of the voters are traitors, whose disks do not count. */
  readonly traitors: number;
}

export class DurabilityChecker implements InvariantChecker {
  readonly name = 'survival';
  readonly #optionsOf: (epoch: Epoch) => DurabilityCheckerOptions;
  readonly #durableHolders = new Map<Hash, Set<NodeId>>();
  /** The entries that honest nodes have reported as committed, by index. */
  readonly #committed = new Map<number, { readonly hash: Hash; readonly epoch: Epoch }>();
  /** The newest epoch in which an entry was committed. */
  #newest = 0 as Epoch;
  /**
   * Nodes whose disk was replaced, after a failure or after they left the cluster. They still count as holding every
   * entry, because the protocol is not responsible for that loss.
   */
  readonly #erased = new Set<NodeId>();

  /** Takes fixed options, or a function that returns the options for each epoch. */
  constructor(options: DurabilityCheckerOptions | ((epoch: Epoch) => DurabilityCheckerOptions)) {
    this.#optionsOf = typeof options === 'function' ? options : () => options;
  }

  diskReplaced(node: NodeId): void {
    for (const holders of this.#durableHolders.values()) holders.delete(node);
    this.#erased.add(node);
  }

  /**
   * G8: when a node leaves, checks that the newest epoch's voters hold everything that was committed in earlier epochs,
   * because the earlier voters may be gone.
   */
  left(node: NodeId, settled: Epoch): void {
    const epoch = settled > this.#newest ? settled : this.#newest;
    for (const [index, { epoch: of }] of this.#committed)
      if (of < epoch) this.#assertEnoughHolders(node, 'leaves behind', index, epoch);
  }

  /** A deletion may take effect as soon as it is requested, whereas a write counts only once it is durable. */
  storing(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) if (record.type === 'drop') this.#dropping(node, record.position);
  }

  /** Applies the records in order, because one write may drop an entry and store it again. */
  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) {
      if (record.type === 'entry') this.#holdersOf(record.entry.hash).add(node);
      else if (record.type === 'drop') this.#holdersOf(record.position.hash).delete(node);
      else if (record.type === 'base') this.opened(node, record.record);
    }
  }

  /** K4: a snapshot covers all entries committed up to its index. `SnapshotChecker` verifies that it is complete. */
  opened(node: NodeId, base: CompactionRecord | null): void {
    const upTo = base?.checkpoints[0]?.statement.index ?? 0;
    for (const [index, { hash }] of this.#committed)
      if (index <= upTo) this.#holdersOf(hash).add(node);
  }

  #dropping(node: NodeId, { index, hash }: Position): void {
    this.#holdersOf(hash).delete(node);
    if (this.#committed.get(index)?.hash === hash) this.#assertEnoughHolders(node, 'drops', index);
  }

  committed(node: NodeId, entries: readonly Entry[]): void {
    for (const { header, hash } of entries) {
      const { index, epoch } = header;
      if (epoch > this.#newest) this.#newest = epoch;
      if (!this.#holdersOf(hash).has(node))
        throw new InvariantViolation(
          this.name,
          `${node} commits entry ${index}, which is not durable there`,
        );
      if (!this.#committed.has(index)) this.#committed.set(index, { hash, epoch });
      this.#assertEnoughHolders(node, 'commits', index);
    }
  }

  /**
   * Throws unless enough voters hold the entry. It counts the voters of the epoch `later` if that is given, and
   * otherwise those of the entry's own epoch.
   */
  #assertEnoughHolders(
    node: NodeId,
    does: string,
    index: number,
    later: Epoch | null = null,
  ): void {
    const { hash, epoch } = this.#committed.get(index) as { hash: Hash; epoch: Epoch };
    const { voters, quorum, traitors } = this.#optionsOf(later ?? epoch);
    const held = this.#holdersOf(hash);
    const holders = voters.filter((voter) => held.has(voter) || this.#erased.has(voter));
    if (holders.length >= quorum - traitors) return;
    const by = `${holders.length} honest voters alone: ${holders.join(' ')}`;
    throw new InvariantViolation(
      this.name,
      `${node} ${does} entry ${index} (${hash}), durable on ${by}`,
    );
  }

  #holdersOf(hash: Hash): Set<NodeId> {
    const holders = this.#durableHolders.get(hash) ?? new Set<NodeId>();
    this.#durableHolders.set(hash, holders);
    return holders;
  }

  /**
   * After a restart, a node holds exactly the entries that it recovered. Entries below its oldest recovered header are
   * not checked.
   */
  started(node: NodeId, { genesis, recent, tail }: RecoveredState): void {
    const linked = [genesis, ...recent, ...tail];
    for (const { hash } of linked) this.#holdersOf(hash).add(node);
    const bottom = recent[0]?.header.index ?? genesis.header.index;
    const held = new Set(linked.map(({ hash }) => hash));
    for (const [index, { hash }] of this.#committed) {
      if (index < bottom || held.has(hash)) continue;
      this.#holdersOf(hash).delete(node);
      this.#assertEnoughHolders(node, 'comes back without', index);
    }
  }
}
