/** What the page shows about one message. */

/** Each category has its own colour in the picture. */
export type MessageCategory = 'log' | 'answer' | 'election' | 'doubt' | 'client' | 'proof';

export interface MessageExplanation {
  readonly name: string;
  /** One or two letters that fit into a small circle. */
  readonly letters: string;
  readonly subject: MessageCategory;
  readonly says: string;
  /** The node or client whose signature the message carries; null if it is unsigned. */
  readonly signer: string | null;
  readonly why: string;
  /** The rule in docs/specification/rules.md, or the section of the Raft paper. */
  readonly rule: string;
  readonly isHeartbeat?: true;
}
