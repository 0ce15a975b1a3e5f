/** The hash chain of headers and entries, in which one hash identifies a whole prefix of the log (section 1). */
import { positionOf, type HashedHeader, endsEpoch } from '../consensus/model/entry.ts';
import { hashHeader, type EntryHeader } from '../consensus/model/header.ts';
import type { HashFunction } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';
import type { Keyring } from './keyring.ts';

export function hashHeaders(
  headers: readonly EntryHeader[],
  digest: HashFunction,
): readonly HashedHeader[] {
  return headers.map((header) => ({ header, hash: hashHeader(header, digest) }));
}

/**
 * Whether each header names the previous one as its parent. If `below` is given, it must be the parent of the first
 * header.
 */
export function isHashChain(
  links: readonly HashedHeader[],
  below: Position | null = null,
): boolean {
  return links.every(({ header }, i) => {
    const previous = links[i - 1];
    const parent = previous === undefined ? below : positionOf(previous);
    return parent === null || (header.index === parent.index + 1 && header.parent === parent.hash);
  });
}

export function isOnHashChain(links: readonly HashedHeader[], { index, hash }: Position): boolean {
  const first = links[0];
  return first !== undefined && links[index - first.header.index]?.hash === hash;
}

/**
 * B3: whether honest voters of the keyring's epoch can have accepted this chain. Signatures on its last entry prove the
 * earlier ones only then, because the chain of a restored cluster leads into the old cluster's log, in which the same
 * epochs and terms occur.
 */
export function isChainOfEpoch(headers: readonly EntryHeader[], keyring: Keyring): boolean {
  const start = keyring.epochStart.position;
  let term = 0;
  let hasEnded = false;
  for (const header of headers) {
    if (header.epoch !== keyring.epoch || header.index <= start.index) return false;
    // Another parent at the start of a later epoch is a fork (E5). Another genesis is another cluster.
    if (header.index === 2 && header.parent !== start.hash) return false;
    // N2, G2
    if (header.term < term || (hasEnded && header.kind !== 'term')) return false;
    term = header.term;
    hasEnded ||= endsEpoch({ header });
  }
  return true;
}
