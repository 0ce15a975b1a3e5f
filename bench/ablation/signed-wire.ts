/**
 * Adds signatures to plain Raft: an envelope with the sender's signature around each frame, and, in later steps of the
 * ablation, a check of the clients' signatures on the requests inside. Both wrap `raftMessageCodec`, which stays unchanged.
 */
import { decode } from '../../src/base/binary.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { HashFunction, NodeId } from '../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../src/consensus/raft/message.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { EMPTY_SIGNATURE } from '../../src/crypto/sign.ts';
import type { MessageVerifier } from '../../src/crypto/verify.ts';
import type { PeerMessageCodec } from '../../src/replica/protocol.ts';
import type { NodeStorage } from '../../src/storage/node-storage.ts';

type Wire = PeerMessageCodec<RaftMessage>;

const SIGNATURE_BYTES = EMPTY_SIGNATURE.length;

/**
 * Turns each frame into signer ‖ signature ‖ frame. The signature covers the frame's digest, because Tangaroa also
 * signs digests instead of payloads. The sender signs a frame once for all receivers, and each receiver verifies it.
 */
export function withPeerSignatures(
  inner: Wire,
  { self, keys: own, genesis }: NodeStorage,
  { ed25519, digest }: { ed25519: Ed25519; digest: HashFunction },
): Wire {
  const { secretKey } = own.present;
  const keys = new Map(genesis.configuration.members.map(({ id, publicKey }) => [id, publicKey]));
  const envelopes: WeakMap<
    RaftMessage,
    { signer: NodeId; signature: Uint8Array; signed: Uint8Array }
  > = new WeakMap();
  const signedBytes = (frame: Uint8Array) => new ByteWriter(32).hex(digest(frame)).finish();
  return {
    ...inner,
    encode: (message) => {
      const frame = inner.encode(message);
      const signature = ed25519.sign(signedBytes(frame), secretKey);
      return new ByteWriter(frame.length + 128).text(self).raw(signature).raw(frame).finish();
    },
    decode: (bytes) => {
      const opened = decode(bytes, (reader) => ({
        signer: reader.text() as NodeId,
        signature: reader.raw(SIGNATURE_BYTES).slice(),
        frame: reader.raw(reader.remaining),
      }));
      if (!opened.ok) return opened;
      const { signer, signature, frame } = opened.value;
      const message = inner.decode(frame);
      if (message.ok)
        envelopes.set(message.value, { signer, signature, signed: signedBytes(frame) });
      return message;
    },
    verify: (message, proven) => {
      const envelope = envelopes.get(message);
      const key = envelope && keys.get(envelope.signer);
      if (envelope === undefined || key === undefined)
        return { type: 'unknown', reason: 'signed by no node of the configuration' };
      return ed25519.verify(envelope.signature, envelope.signed, key)
        ? inner.verify(message, proven)
        : { type: 'invalid', reason: `bad signature of ${envelope.signer}` };
    },
  };
}

/** A follower accepts only requests that their clients signed, no matter which node forwards them (N2). */
export function withRequestVerification(inner: Wire, verifier: MessageVerifier): Wire {
  return {
    ...inner,
    verify: (message, proven) => {
      for (const request of requestsOf(message)) {
        const verdict = verifier.request(request);
        if (verdict.type !== 'verified') return verdict;
      }
      return inner.verify(message, proven);
    },
  };
}

function requestsOf(message: RaftMessage) {
  switch (message.kind) {
    case 'forward':
      return message.requests;
    case 'append-entries':
      return message.entries.flatMap(({ content }) =>
        content.kind === 'batch' ? content.requests : [],
      );
    default:
      return [];
  }
}
