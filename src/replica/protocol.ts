/** The parts of a replica that differ between the Tangaroa protocol and plain Raft. */
import type { BasicCoreStatus, Core } from '../consensus/core.ts';
import type { DecodeResult } from '../base/binary.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import type { FetchedEntriesBody } from '../consensus/model/message.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { NodeStatement } from '../consensus/model/statement.ts';
import type { NodeSigner } from '../crypto/sign.ts';
import type { VerificationResult } from '../crypto/verdict.ts';
import type { MessageVerifier } from '../crypto/verify.ts';
import type { DirectRequestTracker } from './clients/direct-requests.ts';

export interface AnyPeerMessage {
  readonly kind: string;
}

export interface InboundPeerMessage<M> {
  readonly from: NodeId;
  readonly message: M;
}

export interface PeerMessageCodec<M> {
  readonly encode: (message: M) => Uint8Array;
  readonly decode: (frame: Uint8Array) => DecodeResult<M>;
  /** Decodes only a frame's own statement, unverified. Absent if the protocol removes no nodes. */
  readonly decodeStatement?: (frame: Uint8Array) => DecodeResult<NodeStatement>;
  /** No shorter frame holds a message. */
  readonly frameBytesMin?: number;
  /** What a message of this size costs to read, in microseconds, besides its bytes and signatures. */
  readonly contentUs?: (message: M, bytes: number) => number;
  /** Sorts messages that arrived together into the order in which they are handled. */
  readonly arrange: <A extends InboundPeerMessage<M>>(arrivals: readonly A[]) => readonly A[];
  /** The most signatures that `verify` may check. */
  readonly signatures: (message: M) => number;
  /** How many signatures were verified so far, not counting cache hits (M6). */
  readonly checked: () => number;
  /** The index that a Response names as accepted; null for other messages. Absent if the core counts every answer. */
  readonly acceptedIndex?: (message: M, from: NodeId) => number | null;
  /** The requests in a Forward. */
  readonly forwarded: (message: M) => readonly ClientRequest[];
  /** Whether a verified message contains entries or requests that a node with this status needs. A replay does not. */
  readonly isUseful: (message: M, status: BasicCoreStatus) => boolean;
  /** Verifies a message. `proven` returns the positions that the core already knows to be proven (`Core.proven`). */
  readonly verify: (message: M, proven: () => readonly Position[]) => VerificationResult<M>;
  /** Creates the answer to a peer's fetch of committed entries (`serve`). */
  readonly entries: (body: FetchedEntriesBody) => M;
}

export interface ConsensusProtocol<M extends AnyPeerMessage> {
  readonly core: Core<M>;
  readonly wire: PeerMessageCodec<M>;
  /** Verifies messages of clients. */
  readonly verifier: Pick<MessageVerifier, 'request' | 'read' | 'change'>;
  /** Signs answers to clients. */
  readonly signer: Pick<NodeSigner, 'sign' | 'signRefusal' | 'signSuccession'>;
  /**
   * C3: if set, only the node that received a request replies to it. Otherwise every node replies, and the client needs
   * f+1 equal replies.
   */
  readonly replyPolicy?: DirectRequestTracker | undefined;
}
