/** C10: how a fake node replies to a request that shares its entry with those of many clients. */
import { utf8 } from '../../src/base/bytes.ts';
import type { SharedReply } from '../../src/consensus/model/message.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import type { NodeSigner } from '../../src/crypto/sign.ts';
import type { ReplyMode } from '../../src/wire/early-reply.ts';
import { inclusionProof, merkleRootOf, buildMerkleTree } from '../../src/wire/hash-tree.ts';
import { replyLeafHash } from '../../src/wire/shared-reply.ts';

/** `wasAsked`: whether the client has sent the request to this node. */
export function chooseReplyKind(
  wish: ReplyMode | null,
  isCrowded: boolean,
  wasAsked: boolean,
): ReplyMode | 'spared' | null {
  if (wish !== 'early-shared' && wish !== 'early-spared') return wish;
  if (!isCrowded) return 'early';
  return wish === 'early-shared' || wasAsked ? 'shared' : 'spared';
}

/** Signs the reply together with those to two other clients. */
export function sharedReply(
  signer: NodeSigner,
  entry: Pick<SharedReply['signed']['statement'], 'epoch' | 'term' | 'index'>,
  reply: Pick<SharedReply, 'requestDigest' | 'results'>,
): SharedReply {
  const other = nativeDigest(utf8('another'));
  const tree = buildMerkleTree([other, replyLeafHash(reply, nativeDigest), other], nativeDigest);
  const signed = signer.sign({
    kind: 'shared-reply',
    ...entry,
    count: 3,
    root: merkleRootOf(tree),
  });
  return { kind: 'shared-reply', signed, place: 1, path: inclusionProof(1, tree), ...reply };
}
