/**
 * How nodes authenticate a client's requests, and how the client checks their answers. For a client, the protocols
 * differ only here. In a Tangaroa cluster it signs requests and counts signers (C1, C3). In a Raft cluster it signs no
 * requests, and trusts the node that it asked, which answers after it has applied the entry. Links are authenticated
 * under both protocols (L1).
 */
import type { ClientRecord } from '../consensus/model/configuration.ts';
import type { HashFunction, PublicKey, Signature } from '../consensus/model/ids.ts';
import type { NodeReply, ReadReply, Refusal } from '../consensus/model/message.ts';
import type { FaultModel } from '../consensus/model/quorum.ts';
import type { ReadStatement, RequestStatement } from '../consensus/model/statement.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import { makeClientSigner } from '../crypto/sign.ts';
import type { LinkKeyLookup, SignatureCheckerDeps } from '../crypto/signatures.ts';
import type { VerificationResult } from '../crypto/verdict.ts';
import { MessageVerifier } from '../crypto/verify.ts';
import type { Genesis } from '../wire/genesis.ts';
import { faultModelOf, type ProtocolName } from '../wire/protocol.ts';

/**
 * The result of checking a node's message. `uncheckable` means that the message belongs to another epoch, whose keys
 * this client does not have.
 * @internal
 */
export type Check = 'valid' | 'uncheckable' | { readonly invalid: string };

/** @internal */
export interface Trust {
  readonly sign: (statement: RequestStatement | ReadStatement) => Signature;
  /**
   * C3: checks an answer that counts towards f+1. Its signer must be a voter of this epoch. L7: for the answer to a poll,
   * `boundKey` is the key that signed its link's TLS channel.
   */
  readonly check: (message: NodeReply, boundKey?: PublicKey | null) => Check;
  /** C5: checks the answer of a single node, in any epoch; default: `check`. */
  readonly checkWord?: (message: ReadReply | Refusal) => Check;
  /** Computes f, the number of voters that may be faulty. The client accepts an answer that f+1 voters give. */
  readonly faults: FaultModel;
  /** Whether nodes sign their answers and the client verifies them. False in a Raft cluster. */
  readonly verifies: boolean;
}

/** @internal */
export interface TrustOptions {
  readonly genesis: Genesis;
  readonly client: ClientRecord;
  /** The client's Ed25519 secret key: 32 bytes (RFC 8032). */
  readonly secretKey: Uint8Array;
  /** The keys of nodes and clients in all known epochs. Only trust models of programs use them. */
  readonly linkKeys?: LinkKeyLookup | undefined;
}

export interface TrustDeps {
  readonly digest: HashFunction;
  readonly ed25519: Ed25519;
}

/** @internal */
export type MakeTrust = (options: TrustOptions, deps: TrustDeps) => Trust;

export function trustOf(protocol: ProtocolName): MakeTrust {
  const verifies = protocol === 'tangaroa';
  return ({ genesis, client, secretKey }, { digest, ed25519 }) => {
    const { clusterId, entry } = genesis;
    const signing: SignatureCheckerDeps = { ed25519: verifies ? ed25519 : null };
    const verifier = new MessageVerifier({ epochStart: entry, clusterId, digest }, signing);
    return {
      sign: makeClientSigner({ self: client.id, secretKey, clusterId }, signing),
      check: (message, boundKey) => checkOf(verifier.reply(message, boundKey)),
      checkWord: (message) => checkOf(verifier.singleNodeReply(message)),
      faults: faultModelOf(protocol),
      verifies,
    };
  };
}

/** The trust model of the protocol that the genesis document names. */
export const makeDefaultTrustModel: MakeTrust = (options, deps) =>
  trustOf(options.genesis.document.protocol)(options, deps);

function checkOf(verdict: VerificationResult<unknown>): Check {
  if (verdict.type === 'verified') return 'valid';
  return verdict.type === 'other-epoch' ? 'uncheckable' : { invalid: verdict.reason };
}
