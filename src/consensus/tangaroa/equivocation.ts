/**
 * V1: keeps each signer's statements of this (epoch, term) by index, to detect a statement that contradicts them. To
 * bound memory, it keeps only the most recent indexes of each signer.
 */
import { assert } from '../../base/assert.ts';
import { maxOf } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import type { HashedHeader } from '../model/entry.ts';
import { hashHeader, type EntryHeader } from '../model/header.ts';
import { positionsInStatement } from '../model/evidence.ts';
import type { HashFunction, Hash, LogIndex } from '../model/ids.ts';
import type { FetchedEntriesBody } from '../model/message.ts';
import type { EvidenceBody, ConflictingStatement } from '../model/equivocation.ts';
import type { Position } from '../model/position.ts';

/** The kinds of statements with which a signer can equivocate. */
export type SignedLogStatement = ConflictingStatement['signed'];

interface HashClaim {
  readonly hash: Hash;
  /**
   * The statement that names this index. Null if the index is only claimed indirectly, by an entry that leads to a
   * position that the signer named.
   */
  readonly named: SignedLogStatement | null;
  readonly header: EntryHeader | null;
}

/** The hashes that one statement, or all recorded statements of a signer, claim by index. The newest come last. */
export type SignedHashesByIndex = Map<LogIndex, HashClaim>;

/** Two statements of one signer with different hashes at one index. */
export type ConflictingStatementPair = Pick<EvidenceBody, 'index' | 'first' | 'second'>;

/**
 * The hashes to which a statement commits its signer: the two positions that it names, and any `entries` that came with
 * it and lead to its head. A Response commits its signer only to the positions that it names (V3).
 */
export function signedHashesOf(
  signed: SignedLogStatement,
  entries: readonly HashedHeader[] = [],
): SignedHashesByIndex {
  const [first, second] = positionsInStatement({ signed, headers: [] }) as [Position, Position];
  // Ignores the entries unless they lead to the statement's head and agree with its second position.
  const from = first.index - entries.length + 1;
  const isChain = entries.every(
    ({ header: { index }, hash }, i) =>
      index === from + i && (index !== second.index || hash === second.hash),
  );
  const carried = isChain && entries.at(-1)?.hash === first.hash ? entries : [];
  const claims: SignedHashesByIndex = new Map();
  // Index 0 means no entry. If a statement names two hashes at one index, the first counts, as in evidence.
  for (const { index, hash } of [first, second]) {
    const isCarried = index <= first.index && index > first.index - carried.length;
    if (index > 0 && !isCarried && !claims.has(index))
      claims.set(index, { hash, named: signed, header: null });
  }
  for (const { header, hash } of carried) {
    const named = header.index === first.index ? signed : null;
    claims.set(header.index, { hash, named, header });
  }
  return claims;
}

/** The entries and headers in an answer to a fetch, as one list of headers with their hashes. */
export function hashedHeadersIn(
  { entries, headers }: FetchedEntriesBody,
  digest: HashFunction,
): readonly HashedHeader[] {
  const hashOf = (header: EntryHeader, i: number): Hash =>
    headers[i + 1]?.parent ?? hashHeader(header, digest);
  return [...entries, ...headers.map((header, i) => ({ header, hash: hashOf(header, i) }))];
}

export class EquivocationDetector {
  /** By signer and kind of statement: AppendEntries and Responses do not contradict each other. */
  readonly #claims = new Map<string, SignedHashesByIndex>();

  /**
   * Finds the first index for which the signer has claimed another hash before, and returns both statements; null if
   * there is none.
   */
  contradiction(
    signed: SignedLogStatement,
    claims: SignedHashesByIndex,
  ): ConflictingStatementPair | null {
    const known = this.#claims.get(keyOf(signed));
    if (known === undefined) return null;
    for (const [index, { hash }] of claims) {
      if ((known.get(index)?.hash ?? hash) === hash) continue;
      return { index, first: proveHashClaim(known, index), second: proveHashClaim(claims, index) };
    }
    return null;
  }

  /**
   * Records the claims of a statement. The caller must have verified the statement, and checked that it contradicts no
   * earlier one.
   */
  remember(signed: SignedLogStatement, claims: SignedHashesByIndex): void {
    const key = keyOf(signed);
    const known: SignedHashesByIndex = this.#claims.get(key) ?? new Map();
    this.#claims.set(key, known);
    for (const [index, { hash, named, header }] of claims) {
      const claim = known.get(index);
      assert(claim === undefined || claim.hash === hash, 'a contradiction is never kept');
      known.delete(index);
      known.set(index, { hash, named: claim?.named ?? named, header: claim?.header ?? header });
      if (known.size <= limits.witnessedIndexesMax) continue;
      const [oldest] = known.keys();
      known.delete(oldest as LogIndex);
    }
  }

  get sizes(): Readonly<Record<'signers' | 'indexes', number>> {
    const indexes = [...this.#claims.values()].map((known) => known.size);
    return { signers: this.#claims.size, indexes: maxOf(indexes, 0) };
  }
}

function keyOf({ signer, statement }: SignedLogStatement): string {
  return `${statement.kind} ${signer}`;
}

/**
 * Proves that the signer claimed a hash at `index`. If the signer named only a later entry, the proof includes the
 * headers up to that entry. Those headers are still in `claims`, because they were recorded later and eviction removes
 * the oldest first.
 */
export function proveHashClaim(claims: SignedHashesByIndex, index: LogIndex): ConflictingStatement {
  const headers: EntryHeader[] = [];
  for (let at: number = index; ; at++) {
    const claim = claims.get(at as LogIndex);
    assert(claim !== undefined, 'an entry is known with all entries up to a named position');
    const { named: signed, header } = claim;
    if (signed !== null && at === index) return { signed, headers: [] };
    assert(header !== null, 'every entry that no statement names has a header');
    headers.push(header);
    if (signed !== null) return { signed, headers };
  }
}
