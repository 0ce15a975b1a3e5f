/**
 * The first bytes of commands and queries that are for the node, and not for its machine. Machines have the codes below
 * 16. A code is never reused. Nodes of earlier releases answer that a query with an unknown code is invalid.
 */
export const NODE_CODES = {
  /** C2: the numbers of the client's session. */
  session: 0x10,
  /** The index and digest of the machine's state. */
  state: 0x11,
  /** C5: several queries to the machine, answered from one state. */
  all: 0x12,
  /** G4: makes the node's next key. */
  nextKey: 0xf8,
  /** C9: which answers have changed. */
  watch: 0xf9,
  /** C8: a query that waits for an entry. */
  awaited: 0xfa,
  /** C7, R2: which replies a process wants. */
  replies: 0xfb,
  /** B1: orders a snapshot. B2: asks for it. */
  snapshot: 0xfc,
  /** R1: what became of a request. */
  receipt: 0xfd,
  /** V1: proof of a contradiction. */
  evidence: 0xfe,
  /** A node's report about itself. */
  status: 0xff,
} as const;
