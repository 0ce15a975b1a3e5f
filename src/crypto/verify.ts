/**
 * Verifies messages: every signature, hash link and quorum, with the keys of one configuration. A new configuration
 * gets a new `MessageVerifier`. `wire/` has already checked that bodies, queries and results match their signed
 * digests.
 */
import type { Change } from '../consensus/model/change.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type {
  NodeReply,
  PeerMessage,
  Read,
  ReadReply,
  Refusal,
} from '../consensus/model/message.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import { checkChange, checkEpochProof } from './change.ts';
import { checkRequest } from './entries.ts';
import { checkPeerMessage, checkReply, checkWord } from './messages.ts';
import { Signatures } from './signatures.ts';
import type { SignatureDeps, SignatureOptions } from './signatures.ts';
import type { Verdict } from './verdict.ts';
import { verdict } from './verdict.ts';

/** Each method verifies its whole argument. Callers must not use any part of the argument before it is verified. */
export class Verifier {
  readonly signatures: Signatures;

  constructor(options: SignatureOptions, deps: SignatureDeps) {
    this.signatures = new Signatures(options, deps);
  }

  /** Signatures checked so far, excluding cache hits (M6). */
  get checked(): number {
    return this.signatures.checked;
  }

  /**
   * Verifies a message between nodes with everything in it. Its signer may be another node than its sender. `proven`:
   * see `Core.proven`.
   */
  peerMessage(message: PeerMessage, proven: readonly Position[] = []): Verdict<PeerMessage> {
    return verdict(message, checkPeerMessage(message, this.signatures, proven));
  }

  /** C1, C2: verifies a client's request. */
  request(request: ClientRequest): Verdict<ClientRequest> {
    return verdict(request, checkRequest(request, this.signatures));
  }

  /** C5: verifies a client's read. */
  read(read: Read): Verdict<Read> {
    return verdict(read, this.signatures.read(read));
  }

  /** G3: verifies a configuration change that administrators ask for. */
  change(change: Change): Verdict<Change> {
    return verdict(change, checkChange(change, this.signatures));
  }

  /** G5: verifies the proof of the next epoch. */
  epoch(proof: EpochProof): Verdict<EpochProof> {
    return verdict(proof, checkEpochProof(proof, this.signatures));
  }

  /** C3: verifies a voter's answer, which must be of this epoch. The client counts f+1 equal answers. */
  reply(message: NodeReply): Verdict<NodeReply> {
    return verdict(message, checkReply(message, this.signatures));
  }

  /** C5: verifies a single node's answer. The node may also be joining or catching up. */
  word(message: ReadReply | Refusal): Verdict<ReadReply | Refusal> {
    return verdict(message, checkWord(message, this.signatures));
  }
}
