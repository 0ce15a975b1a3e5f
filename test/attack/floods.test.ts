/** Tests that the lab's floods contain what their names say. Otherwise its attacks would test nothing. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { verifyCofactored } from '../../src/crypto/ed25519.ts';
import { nativeDigest, bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { STATEMENT_CODE } from '../../src/consensus/model/signing.ts';
import { decodeClientMessage } from '../../src/wire/client.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { entryHasherOf } from '../../src/wire/protocol.ts';
import { binaryFrame, hostileEncodings } from '../../scripts/attack/attacker/frames.ts';
import { smallOrderSigner } from '../../scripts/attack/attacker/small-order-signer.ts';
import { makeTestCluster, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';

test('L3: signatures with a point of small order satisfy only the cofactored equation', () => {
  const secretKey = testSecretKey(1);
  const message = utf8('whatever is signed');
  const signature = smallOrderSigner(secretKey)(message);
  const ed25519 = bestNativeEd25519();
  const publicKey = ed25519.publicKey(secretKey);
  expect(ed25519.verify(signature, message, publicKey)).toBe(false);
  expect(verifyCofactored(signature, message, publicKey)).toBe(true);
  expect(verifyCofactored(signature, utf8('something else'), publicKey)).toBe(false);
});

test('no decoder accepts a hostile encoding, whatever kind it claims', () => {
  const { clusterId } = makeTestCluster();
  const ctx = { clusterId, digest: nativeDigest, naming: entryHasherOf('tangaroa', nativeDigest) };
  const kinds = Object.values(STATEMENT_CODE);
  const frames = ['node1', 'ab'.repeat(32)].flatMap((id) => hostileEncodings(kinds, id));
  const read = frames.filter(
    ({ frame }) => decodePeerMessage(frame, ctx).ok || decodeClientMessage(frame, ctx).ok,
  );
  expect(read.map(({ what }) => what)).toEqual([]);
});

describe('RFC 6455: a frame of binary data', () => {
  const mask = [0x5a, 0x5a, 0x5a, 0x5a];

  test('a short frame', () => {
    const frame = binaryFrame(Uint8Array.of(7, 8, 9));
    expect([...frame]).toEqual([0x82, 0x83, ...mask, 7 ^ 0x5a, 8 ^ 0x5a, 9 ^ 0x5a]);
  });

  test('the beginning of a long frame', () => {
    const frame = binaryFrame(Uint8Array.of(7), 65_537);
    const length = [0, 0, 0, 0, 0, 1, 0, 1];
    expect([...frame]).toEqual([0x82, 0xff, ...length, ...mask, 7 ^ 0x5a]);
  });
});
