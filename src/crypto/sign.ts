/** Makes Ed25519 signatures (M1). Cores and clients get these functions instead of secret keys. */
import { ByteWriter } from '../base/writer.ts';
import type { CoreDeps } from '../consensus/core.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type {
  ClientId,
  ClusterId,
  HashFunction,
  NodeId,
  Signature,
} from '../consensus/model/ids.ts';
import type {
  DigestSignedBody,
  Refusal,
  RefusalBody,
  EpochProofMessage,
} from '../consensus/model/message.ts';
import type {
  BodyDigestStatement,
  NodeStatement,
  ClientStatement,
  Signed,
  Statement,
} from '../consensus/model/statement.ts';
import { writeSigningBytes } from '../consensus/model/signing.ts';
import { SIGNATURE_BYTES } from '../consensus/model/layout.ts';
import type { Ed25519 } from './ed25519.ts';

/** The value of the signature field in plain Raft, which does not sign. */
export const EMPTY_SIGNATURE: Signature = new Uint8Array(SIGNATURE_BYTES);

interface KeyOwner<Id extends NodeId | ClientId> {
  readonly self: Id;
  /** 32 bytes (RFC 8032). */
  readonly secretKey: Uint8Array;
  readonly clusterId: ClusterId;
}

export interface SignerOptions extends KeyOwner<NodeId> {
  /** G7: the key with which the node will vote next, if it differs from `secretKey`. It signs only Ready statements. */
  readonly readyKey?: Uint8Array;
  readonly digest: HashFunction;
}

export interface SignerDeps {
  /** Null in plain Raft, which does not sign. */
  readonly ed25519: Ed25519 | null;
  /** `encodeBody` of `wire/body.ts`. */
  readonly encodeBody: (body: DigestSignedBody) => Uint8Array;
  readonly onSigned?: ((signed: Signed) => void) | undefined;
}

export interface NodeSigner {
  readonly sign: CoreDeps['sign'];
  readonly signBody: CoreDeps['signBody'];
  readonly signRefusal: (body: RefusalBody) => Refusal;
  readonly signSuccession: (body: EpochProof) => EpochProofMessage;
}

/** Creates a node's signing functions. Ed25519 is deterministic, so equal statements get equal signatures. */
export function makeSigner(options: SignerOptions, deps: SignerDeps): NodeSigner {
  const { self, digest, secretKey, readyKey = secretKey } = options;
  const { ed25519, encodeBody, onSigned } = deps;
  const signWithMainKey = statementSigner(options, ed25519);
  const ready = statementSigner({ ...options, secretKey: readyKey }, ed25519);
  const sign = <S extends NodeStatement>(statement: S): Signed<S> => {
    const signature = (statement.kind === 'ready' ? ready : signWithMainKey)(statement);
    const signed: Signed<S> = { signer: self, statement, signature };
    onSigned?.(signed);
    return signed;
  };
  const signBody = <B extends DigestSignedBody>(
    body: B,
  ): B & { readonly signed: Signed<BodyDigestStatement> } => ({
    ...body,
    signed: sign({ kind: body.kind, bodyDigest: digest(encodeBody(body)) }),
  });
  return {
    sign,
    signBody,
    signRefusal: (body) => signBody({ kind: 'refusal', body }),
    signSuccession: (body) => signBody({ kind: 'succession', body }),
  };
}

/** Signs requests, reads and configuration changes (C1, C5, G3). */
export function makeClientSigner(
  options: KeyOwner<ClientId>,
  { ed25519 }: Pick<SignerDeps, 'ed25519'>,
): (statement: ClientStatement) => Signature {
  return statementSigner(options, ed25519);
}

function statementSigner(
  { self, secretKey, clusterId }: KeyOwner<NodeId | ClientId>,
  ed25519: Ed25519 | null,
): (statement: Statement) => Signature {
  if (ed25519 === null) return () => EMPTY_SIGNATURE;
  return (statement) =>
    ByteWriter.withShared(
      (writer) => writeSigningBytes(writer, clusterId, self, statement),
      (bytes) => ed25519.sign(bytes, secretKey),
    );
}
