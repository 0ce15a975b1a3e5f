/** The parts of a host that depend on the protocol. */
import type { Core } from '../consensus/core.ts';
import type { Decoded } from '../base/binary.ts';
import type { NodeId, Term } from '../consensus/model/ids.ts';
import type { EntriesBody } from '../consensus/model/message.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { Signer } from '../crypto/sign.ts';
import type { Verdict } from '../crypto/verdict.ts';
import type { Verifier } from '../crypto/verify.ts';
import type { ReplyToAsker } from './reply-policy.ts';

/** The fields of every message between nodes. */
export interface AnyMessage {
  readonly kind: string;
}

export interface Arrival<M> {
  readonly from: NodeId;
  readonly message: M;
}

/** Encodes, decodes and verifies messages between nodes. */
export interface PeerWire<M> {
  readonly encode: (message: M) => Uint8Array;
  readonly decode: (frame: Uint8Array) => Decoded<M>;
  /** Sorts messages that arrived together into the order in which they are handled. */
  readonly arrange: <A extends Arrival<M>>(arrivals: readonly A[]) => readonly A[];
  /** The most signatures that `verify` may check. */
  readonly signatures: (message: M) => number;
  /** How many signatures were verified so far, not counting cache hits (M6). */
  readonly checked: () => number;
  /** The requests in a Forward. */
  readonly forwarded: (message: M) => readonly ClientRequest[];
  /** Whether a verified message contains entries or requests that a node in this term needs. */
  readonly isNews: (message: M, term: Term) => boolean;
  /** `proven`: see `Core.proven`. */
  readonly verify: (message: M, proven: () => readonly Position[]) => Verdict<M>;
  /** Creates the answer to a peer's fetch of committed entries (`serve`). */
  readonly entries: (body: EntriesBody) => M;
}

export interface Protocol<M extends AnyMessage> {
  readonly core: Core<M>;
  readonly wire: PeerWire<M>;
  /** Verifies messages of clients. */
  readonly verifier: Pick<Verifier, 'request' | 'read' | 'change'>;
  /** Signs answers to clients. */
  readonly signer: Pick<Signer, 'sign' | 'signRefusal' | 'signSuccession'>;
  /** C3: decides which node answers a client. Without it every node answers, and the client needs f+1 equal answers. */
  readonly replyPolicy?: ReplyToAsker | undefined;
}
