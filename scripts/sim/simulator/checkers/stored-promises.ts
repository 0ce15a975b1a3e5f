/**
 * D1, D4: checks that no stored promise falls, neither by a write nor by a restart. Otherwise only a crash at that very
 * moment would show the harm.
 */
import { certificateRankOf } from '../../../../src/consensus/model/certificate.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { CertificateRank } from '../../../../src/consensus/model/position.ts';
import { configurationOfEntry } from '../../../../src/consensus/model/entry.ts';
import type { RecoveredState, StoreRecord } from '../../../../src/consensus/model/record.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

/** An epoch, and further numbers that are compared in order. */
type Rank = readonly [epoch: number, ...number[]];
type PromiseRanks = Map<StoreRecord['type'], Rank>;

export class StoredPromiseChecker implements InvariantChecker {
  readonly name = 'stored promises';
  readonly #ranks = new Map<NodeId, PromiseRanks>();

  diskReplaced(node: NodeId): void {
    this.#ranks.delete(node);
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) {
      const rank = rankOf(record);
      if (rank !== null) this.#raise(node, record.type, rank);
    }
  }

  started(node: NodeId, { genesis, term, accepted, prepared, vote }: RecoveredState): void {
    const recovered: readonly (readonly [StoreRecord['type'], StoreRecord | null])[] = [
      ['term', term && { type: 'term', record: term }],
      ['accepted', accepted && { type: 'accepted', record: accepted }],
      ['prepared', prepared && { type: 'prepared', certificate: prepared }],
      ['vote', vote && { type: 'vote', record: vote }],
      ['epoch', null],
    ];
    // G6: a node begins each epoch without promises.
    const none: Rank = [configurationOfEntry(genesis).epoch];
    for (const [type, record] of recovered)
      this.#raise(node, type, (record && rankOf(record)) ?? none);
  }

  #raise(node: NodeId, type: StoreRecord['type'], rank: Rank): void {
    const ranks: PromiseRanks = this.#ranks.get(node) ?? new Map<StoreRecord['type'], Rank>();
    const before = ranks.get(type) ?? rank;
    const change = before.map((each, at) => (rank[at] ?? 0) - each).find((each) => each !== 0);
    if (change !== undefined && change < 0) {
      const text = `the ${type} record of ${node} falls from (${before.join(', ')}) to (${rank.join(', ')})`;
      throw new InvariantViolation(this.name, text);
    }
    this.#ranks.set(node, ranks.set(type, rank));
  }
}

function rankOf(stored: StoreRecord): Rank | null {
  const flat = ({ epoch, term, index }: CertificateRank): Rank => [epoch, term, index];
  switch (stored.type) {
    case 'epoch':
      return [configurationOfEntry(stored.proof.entry).epoch];
    case 'term':
      return [stored.record.epoch, stored.record.term, ...flat(stored.record.lock.rank)];
    case 'accepted': {
      // N2: a switch of chains may lower the position, if `highestAbandonedIndex` keeps its index.
      const { epoch, term, position, highestAbandonedIndex } = stored.record;
      return [epoch, term, Math.max(position.index, highestAbandonedIndex), highestAbandonedIndex];
    }
    case 'prepared':
      return flat(certificateRankOf(stored.certificate));
    case 'vote':
      return [0, stored.record.term, stored.record.votedFor === null ? 0 : 1];
    default:
      return null;
  }
}
