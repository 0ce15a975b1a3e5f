/**
 * G4: the query for the key to which a node will rotate. The answer is that public key, and a signature made with it.
 */
import { toHex, utf8 } from '../base/bytes.ts';
import { NODE_OPCODES } from '../base/node-codes.ts';
import type { ClusterId, NodeId, PublicKey } from '../consensus/model/ids.ts';

export const NEXT_NODE_KEY_QUERY: Uint8Array = Uint8Array.of(NODE_OPCODES.nextKey);

/**
 * The bytes that a node signs with its next key, to prove that it has the secret key. They begin with a letter, so they
 * differ from all other signed messages.
 */
export function proofOfPossessionBytes(
  cluster: ClusterId,
  node: NodeId,
  key: PublicKey,
): Uint8Array {
  return utf8(`tangaroa next key\n${cluster}\n${node}\n${toHex(key)}`);
}
