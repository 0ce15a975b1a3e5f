/** Branded numbers and texts: the compiler refuses a term where an index belongs. */
declare const brand: unique symbol;
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** A node's name in the configuration: 1 to 32 characters of `a-z 0-9 -`, sorted as text. */
export type NodeId = Brand<string, 'NodeId'>;
/** C1: hexadecimal SHA-256 of a client's key and the epoch in which it was listed. */
export type ClientId = Brand<string, 'ClientId'>;
/** Hexadecimal SHA-256 of the genesis document. */
export type ClusterId = Brand<string, 'ClusterId'>;
/** The number of the configuration in force, 0 at genesis. */
export type Epoch = Brand<number, 'Epoch'>;
export type Term = Brand<number, 'Term'>;
/** The genesis entry has index 1; 0 means no entry. */
export type LogIndex = Brand<number, 'LogIndex'>;
/** 32 bytes in lower-case hexadecimal. */
export type Hash = Brand<string, 'Hash'>;
/** Increases with each AppendEntries of a term (M2). */
export type AppendEntriesSequence = Brand<number, 'Sequence'>;
/** A 64-byte Ed25519 signature. */
export type Signature = Uint8Array;
/** A 32-byte Ed25519 public key. */
export type PublicKey = Uint8Array;
/** SHA-256. It is injected, because nodes use a native implementation and browsers a portable one. */
export type HashFunction = (bytes: Uint8Array) => Hash;

export const ZERO_HASH: Hash = '0'.repeat(64) as Hash;

/** Addresses a message to every peer. No node can have this name. */
export const ALL_PEERS = '*';
export type Recipient = NodeId | typeof ALL_PEERS;

const NODE_ID = /^[a-z0-9](?:[a-z0-9-]{0,30}[a-z0-9])?$/u;

export function isNodeId(text: string): text is NodeId {
  return NODE_ID.test(text);
}

/** Compares lexicographically (section 1). */
export function compareEpochTerm(
  a: { readonly epoch: number; readonly term: number },
  b: { readonly epoch: number; readonly term: number },
): number {
  return a.epoch !== b.epoch ? a.epoch - b.epoch : a.term - b.term;
}
