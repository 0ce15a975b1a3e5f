/** The codec for plain Raft's messages. They are unsigned, and trusted because the link authenticates their sender. */
import { AssertionError } from '../base/assert.ts';
import type { RaftMessage } from '../consensus/raft/message.ts';
import { assumeVerified } from '../crypto/verdict.ts';
import type { WireContext } from '../wire/context.ts';
import { decodeRaftMessage, encodeRaftMessage } from '../wire/raft.ts';
import type { PeerMessageCodec } from './protocol.ts';

export function raftMessageCodec({
  context,
}: {
  readonly context: WireContext;
}): PeerMessageCodec<RaftMessage> {
  return {
    encode: encodeRaftMessage,
    decode: (frame) => decodeRaftMessage(frame, context),
    arrange: (arrivals) => arrivals,
    // There are no signatures, so verification needs no limit.
    signatures: () => 0,
    checked: () => 0,
    forwarded: () => [],
    isUseful: () => true,
    verify: assumeVerified,
    entries: () => {
      throw new AssertionError('a leader of plain Raft sends old entries itself (`load`)');
    },
  };
}
