/**
 * Verifies messages: every signature, hash link and quorum, with the keys of one configuration. A new configuration
 * gets a new `MessageVerifier`. `wire/` has already checked that bodies, queries and results match their signed
 * digests.
 */
import type { ConfigurationChange } from '../consensus/model/change.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type {
  NodeReply,
  PeerMessage,
  ReadRequest,
  ReadReply,
  Refusal,
} from '../consensus/model/message.ts';
import type { PublicKey } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import { checkConfigurationChange, checkEpochProof } from './change.ts';
import { checkRequest } from './entries.ts';
import { checkPeerMessage, checkReply, checkSingleNodeReply } from './messages.ts';
import {
  SignatureChecker,
  type SignatureCheckerDeps,
  type SignatureCheckerOptions,
} from './signatures.ts';
import { toVerificationResult, type VerificationResult } from './verdict.ts';

/** Each method verifies its whole argument. Callers must not use any part of the argument before it is verified. */
export class MessageVerifier {
  readonly signatures: SignatureChecker;

  constructor(options: SignatureCheckerOptions, deps: SignatureCheckerDeps) {
    this.signatures = new SignatureChecker(options, deps);
  }

  /** Signatures checked so far, excluding cache hits (M6). */
  get checked(): number {
    return this.signatures.checked;
  }

  /**
   * Verifies a peer's message, whose signer may differ from its sender. Skips the clients' signatures in entries up
   * to any position in `proven`, because a quorum has already accepted those entries (`Core.proven`).
   */
  peerMessage(
    message: PeerMessage,
    proven: readonly Position[] = [],
  ): VerificationResult<PeerMessage> {
    return toVerificationResult(message, checkPeerMessage(message, this.signatures, proven));
  }

  /** C1, C2: verifies a client's request. */
  request(request: ClientRequest): VerificationResult<ClientRequest> {
    return toVerificationResult(request, checkRequest(request, this.signatures));
  }

  /** C5: verifies a client's read. L7: for a poll, `boundKey` is the key that signed its link's TLS channel. */
  read(read: ReadRequest, boundKey: PublicKey | null = null): VerificationResult<ReadRequest> {
    return toVerificationResult(read, this.signatures.read(read, boundKey));
  }

  /** G3: verifies a configuration change that administrators ask for. */
  change(change: ConfigurationChange): VerificationResult<ConfigurationChange> {
    return toVerificationResult(change, checkConfigurationChange(change, this.signatures));
  }

  /** G5: verifies the proof of the next epoch. */
  epoch(proof: EpochProof): VerificationResult<EpochProof> {
    return toVerificationResult(proof, checkEpochProof(proof, this.signatures));
  }

  /**
   * C3: verifies a voter's answer, which must be of this epoch. The client counts f+1 equal answers. L7: for the answer
   * to a poll, `boundKey` is the key that signed its link's TLS channel.
   */
  reply(message: NodeReply, boundKey: PublicKey | null = null): VerificationResult<NodeReply> {
    return toVerificationResult(message, checkReply(message, this.signatures, boundKey));
  }

  /** C5: verifies a single node's answer. The node may also be joining or catching up. */
  singleNodeReply(message: ReadReply | Refusal): VerificationResult<ReadReply | Refusal> {
    return toVerificationResult(message, checkSingleNodeReply(message, this.signatures));
  }
}
