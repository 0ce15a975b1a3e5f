/**
 * V1: keeps each signer's statements of this (epoch, term) by index, to detect a statement that contradicts them. To
 * bound memory, it keeps only the most recent indexes of each signer.
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import type { HashedHeader } from '../model/entry.ts';
import type { EntryHeader } from '../model/header.ts';
import { hashHeader } from '../model/header.ts';
import { namedPositions } from '../model/evidence.ts';
import type { HashFunction, Hash, LogIndex } from '../model/ids.ts';
import type { EntriesBody } from '../model/message.ts';
import type { EvidenceBody, ConflictingStatement } from '../model/equivocation.ts';
import type { Position } from '../model/position.ts';

/** The kinds of statements with which a signer can equivocate. */
export type SignedLogStatement = ConflictingStatement['signed'];

interface HashClaim {
  readonly hash: Hash;
  /**
   * The statement that names the index. Null if the signer named only a later index: the detector records all entries
   * up to a named position.
   */
  readonly named: SignedLogStatement | null;
  readonly header: EntryHeader | null;
}

/** The hashes that one statement, or all recorded statements of a signer, claim by index. The newest come last. */
export type ClaimedHashes = Map<LogIndex, HashClaim>;

/** Two statements of one signer with different hashes at one index. */
export type Contradiction = Pick<EvidenceBody, 'index' | 'first' | 'second'>;

/**
 * A statement claims the positions that it names, and the entries that lead to its head if they came with it. A
 * Response claims only the indexes that it names (V3).
 */
export function claimedHashesOf(
  signed: SignedLogStatement,
  entries: readonly HashedHeader[] = [],
): ClaimedHashes {
  const [first, second] = namedPositions({ signed, headers: [] }) as [Position, Position];
  // Entries that do not lead to the head, or that contradict the other position, prove nothing.
  const from = first.index - entries.length + 1;
  const isChain = entries.every(
    ({ header: { index }, hash }, i) =>
      index === from + i && (index !== second.index || hash === second.hash),
  );
  const carried = isChain && entries.at(-1)?.hash === first.hash ? entries : [];
  const claims: ClaimedHashes = new Map();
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

/** The entries and headers of an answer, each linked to the next by its hash. */
export function hashedHeadersIn(
  { entries, headers }: EntriesBody,
  digest: HashFunction,
): readonly HashedHeader[] {
  const hashOf = (header: EntryHeader, i: number): Hash =>
    headers[i + 1]?.parent ?? hashHeader(header, digest);
  return [...entries, ...headers.map((header, i) => ({ header, hash: hashOf(header, i) }))];
}

export class EquivocationDetector {
  /** By signer and kind of statement: AppendEntries and Responses do not contradict each other. */
  readonly #claims = new Map<string, ClaimedHashes>();

  /** The first index at which the signer named another hash before; null if there is none. */
  contradiction(signed: SignedLogStatement, claims: ClaimedHashes): Contradiction | null {
    const known = this.#claims.get(keyOf(signed));
    if (known === undefined) return null;
    for (const [index, { hash }] of claims) {
      if ((known.get(index)?.hash ?? hash) === hash) continue;
      return { index, first: proveClaim(known, index), second: proveClaim(claims, index) };
    }
    return null;
  }

  /** The statement must be verified, and must contradict nothing. */
  remember(signed: SignedLogStatement, claims: ClaimedHashes): void {
    const key = keyOf(signed);
    const known: ClaimedHashes = this.#claims.get(key) ?? new Map();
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
    return { signers: this.#claims.size, indexes: Math.max(0, ...indexes) };
  }
}

function keyOf({ signer, statement }: SignedLogStatement): string {
  return `${statement.kind} ${signer}`;
}

/**
 * Proves that the signer claimed this hash at the index. If the signer named only a later entry, the proof includes the
 * headers up to that entry. The detector recorded those after this one, so it has not evicted them.
 */
export function proveClaim(claims: ClaimedHashes, index: LogIndex): ConflictingStatement {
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
