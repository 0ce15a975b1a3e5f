/** The messages between peers, and between clients and nodes (section 2). */
import type {
  Certificate,
  CommitCertificate,
  EpochProof,
  PrepareCertificate,
  SuspicionCertificate,
} from './certificate.ts';
import type { Entry, VoteBundle } from './entry.ts';
import type { EntryHeader } from './header.ts';
import type { ConfigurationChange } from './change.ts';
import type { EvidenceBody } from './equivocation.ts';
import type { Hash, LogIndex, Signature } from './ids.ts';
import type { Position } from './position.ts';
import type { ClientRequest } from './request.ts';
import type {
  AppendEntriesStatement,
  BodyDigestStatement,
  NodeStatement,
  ReadStatement,
  Signed,
  SignedOf,
} from './statement.ts';

/** A signed statement, and the data that travels with it (M1). */
interface Message<K extends NodeStatement['kind']> {
  readonly kind: K;
  readonly signed: SignedOf<K>;
}

export type AppendEntriesResponse = Message<'append-entries-response'>;
export type Vote = Message<'vote'>;
export type TransferLeadership = Message<'transfer-leadership'>;
export type ReadyToVoteMessage = Message<'ready'>;
export type SilentVoterReport = Message<'silent'>;

export interface AppendEntries extends Message<'append-entries'> {
  /** From previous.index + 1 to head.index; empty for a heartbeat. */
  readonly entries: readonly Entry[];
  /** N6: the leader's newest commit certificate; most messages omit it. */
  readonly commit: CommitCertificate | null;
}

export interface SuspectMessage extends Message<'suspect'> {
  /** The sender's highest certificate; null if its base is the genesis of the epoch. */
  readonly certificate: Certificate | null;
}

export interface RequestVote extends Message<'request-vote'> {
  /** Proves `signed.statement.baseRank`; null for the genesis of the epoch. */
  readonly certificate: Certificate | null;
  /** Null in the first term of an epoch, which needs no suspicion certificate (E1). */
  readonly suspicion: SuspicionCertificate | null;
}

export interface VoteRefusal extends Message<'vote-refusal'> {
  /**
   * Proves that the sender's base ranks higher than the candidate's. Never null, because the only base without a
   * certificate, the epoch's genesis, ranks lowest.
   */
  readonly certificate: Certificate;
}

/** Requests the entries from index `from` up to `head`, a position that another message has named (N2). */
export interface FetchEntriesBody {
  readonly from: LogIndex;
  readonly head: Position;
}

/**
 * The answer to a fetch: as many entries as fit, and the headers that link the last entry to a proven position. That
 * position is the requested head, the head that `leader` names, or the position that `commit` certifies. A node never
 * keeps unproven entries (N2).
 */
export interface FetchedEntriesBody {
  readonly entries: readonly Entry[];
  /**
   * The headers after the last entry, up to the proven position; empty if the last entry is itself the proven position.
   */
  readonly headers: readonly EntryHeader[];
  /** The newest AppendEntries statement of the term's leader that covers the proven position (N2). */
  readonly leader: Signed<AppendEntriesStatement> | null;
  readonly commit: CommitCertificate | null;
}

export interface ForwardedRequestsBody {
  readonly requests: readonly ClientRequest[];
}

/** M4: a proof that a node may enter an (epoch, term). */
export type TermProof =
  | { readonly type: 'genesis' }
  | { readonly type: 'suspicion'; readonly certificate: SuspicionCertificate }
  | { readonly type: 'bundle'; readonly bundle: VoteBundle }
  | { readonly type: 'prepare'; readonly certificate: PrepareCertificate }
  | { readonly type: 'commit'; readonly certificate: CommitCertificate };

/** M5: proves the sender's term to a node in a lower one. */
export interface TermProofBody {
  readonly term: TermProof;
  /** The sender's newest commit certificate, which the receiver may be missing too. */
  readonly commit: CommitCertificate | null;
}

/** A message whose signature covers only the digest of its body. */
interface BodyMessage<Kind extends BodyDigestStatement['kind'], Content> {
  readonly kind: Kind;
  readonly signed: Signed<BodyDigestStatement>;
  readonly body: Content;
}
export type FetchEntries = BodyMessage<'fetch-entries', FetchEntriesBody>;
export interface FetchedEntriesMessage extends BodyMessage<'entries', FetchedEntriesBody> {
  /** M6: set if the receiver has trimmed the body: the index of the first entry, and the size of all, as they arrived. */
  readonly untrimmed?: { readonly from: number; readonly bytes: number };
}
export type ForwardMessage = BodyMessage<'forward', ForwardedRequestsBody>;
export type ForwardChangeMessage = BodyMessage<'forward-change', ConfigurationChange>;
export type TermProofMessage = BodyMessage<'proof', TermProofBody>;
/** M5, C3: announces that an epoch has ended, and proves the next one. */
export type EpochProofMessage = BodyMessage<'succession', EpochProof>;
export type EvidenceMessage = BodyMessage<'evidence', EvidenceBody>;

export type PeerMessage =
  | AppendEntries
  | AppendEntriesResponse
  | SuspectMessage
  | RequestVote
  | Vote
  | VoteRefusal
  | TransferLeadership
  | ReadyToVoteMessage
  | SilentVoterReport
  | DigestSignedPeerMessage;

type DigestSignedPeerMessage =
  | FetchEntries
  | FetchedEntriesMessage
  | ForwardMessage
  | ForwardChangeMessage
  | TermProofMessage
  | EpochProofMessage
  | EvidenceMessage;

type Unsigned<M> = M extends unknown ? Omit<M, 'signed'> : never;
/** The bodies that a node signs by their digest. */
export type PeerMessageBody = Unsigned<DigestSignedPeerMessage>;

export type DigestSignedBody =
  PeerMessageBody | { readonly kind: 'refusal'; readonly body: RefusalBody };

export interface ReadRequest {
  readonly kind: 'read';
  readonly statement: ReadStatement;
  readonly signature: Signature;
  readonly query: Uint8Array;
}

export interface ClientReply {
  readonly kind: 'client-reply';
  readonly signed: SignedOf<'client-reply'>;
  readonly results: readonly Uint8Array[];
}
/** C10: the result of a request, under a signature that also covers the results of others. */
export interface SharedReply {
  readonly kind: 'shared-reply';
  readonly signed: SignedOf<'shared-reply'>;
  /**
   * The Merkle proof: `place` is the index of the request's leaf, and `path` has the sibling hashes from that leaf to
   * the root.
   */
  readonly place: number;
  readonly path: readonly Hash[];
  readonly requestDigest: Hash;
  readonly results: readonly Uint8Array[];
}
export interface ReadReply {
  readonly kind: 'read-reply';
  readonly signed: SignedOf<'read-reply'>;
  readonly result: Uint8Array;
}
/** The node does not accept a client's request now. Other nodes may still accept it. */
export type Refusal = BodyMessage<'refusal', RefusalBody>;
export const REFUSAL_REASONS = {
  overloaded: "this node's queue of pending requests is full",
  'invalid-request': 'the request cannot be decoded, or its signature is invalid',
  'unknown-client': "the client's key is not in the cluster's configuration",
  forbidden: "the client's role does not allow it",
  'too-large': 'the request is above the size limit',
  stopping: 'this node is shutting down',
} as const;
export type RefusalCode = keyof typeof REFUSAL_REASONS;
export interface RefusalBody {
  readonly code: RefusalCode;
  /**
   * The refused request's first sequence number, or the refused read's nonce as a number; 0 if the refusal concerns
   * neither.
   */
  readonly first: bigint;
  /** Human-readable: what was wrong and what to do. */
  readonly detail: string;
}

export type ClientMessage =
  | { readonly kind: 'client-request'; readonly request: ClientRequest }
  | ReadRequest
  | { readonly kind: 'change'; readonly change: ConfigurationChange };
export type NodeReply = ClientReply | SharedReply | ReadReply | Refusal;
export type NodeToClientMessage = NodeReply | EpochProofMessage;
