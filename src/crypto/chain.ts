/** Chains of headers and entries, in which one hash identifies a whole prefix of the log (section 1). */
import type { Linked } from '../consensus/model/entry.ts';
import type { Header } from '../consensus/model/header.ts';
import { positionOf } from '../consensus/model/entry.ts';
import { hashHeader } from '../consensus/model/header.ts';
import type { Digest } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';

export function linksOf(headers: readonly Header[], digest: Digest): readonly Linked[] {
  return headers.map((header) => ({ header, hash: hashHeader(header, digest) }));
}

/** Whether each header names the previous one as its parent. If `below` is given, the first header must name it. */
export function isChain(links: readonly Linked[], below: Position | null = null): boolean {
  return links.every(({ header }, i) => {
    const previous = links[i - 1];
    const parent = previous === undefined ? below : positionOf(previous);
    return parent === null || (header.index === parent.index + 1 && header.parent === parent.hash);
  });
}

export function isOnChain(links: readonly Linked[], { index, hash }: Position): boolean {
  const first = links[0];
  return first !== undefined && links[index - first.header.index]?.hash === hash;
}
