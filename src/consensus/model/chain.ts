/** The hash chain of headers and entries, in which one hash identifies a whole prefix of the log (section 1). */
import { positionOf, type HashedHeader } from './entry.ts';
import { hashHeader, type EntryHeader } from './header.ts';
import type { HashFunction } from './ids.ts';
import type { Position } from './position.ts';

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
