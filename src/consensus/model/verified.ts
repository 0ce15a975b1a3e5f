/** Verified data has a type of its own (convention 2 in docs/CONTRIBUTING.md). */
declare const verified: unique symbol;

/**
 * A value whose signatures, hash links and quorums were all checked with the keys of its epoch. Only `crypto/` creates
 * verified values, and the core accepts no others.
 */
export type Verified<T> = T & { readonly [verified]: true };
