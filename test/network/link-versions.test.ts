/** L1, L5: tests handshakes on a network that changes and drops their frames. */
import { describe, expect, it } from 'vitest';
import type { HandshakeFrame } from '../../src/consensus/model/handshake.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { epochsAfter, sha256 } from '../../scripts/lib/fixtures/handshakes.ts';
import { makeAcceptor, makeInitiator, runHandshake, type HandshakeNetwork } from './handshakes.ts';

describe('L5: the version of a link', () => {
  it.each([
    [1, 1, 1],
    [0, 1, 0],
    [1, 0, 0],
    [2, 1, 1],
    [1, 2, 1],
  ])('L5: of the link versions %i and %i is %i at both ends', (dials, accepts, linkVersion) => {
    const { ours, theirs } = runHandshake(
      makeInitiator({ linkVersion: dials }),
      makeAcceptor({ linkVersion: accepts }),
    );
    expect(ours).toMatchObject({ type: 'connected', session: { linkVersion } });
    expect(theirs).toMatchObject({ type: 'accepted', session: { linkVersion } });
  });

  it.each([['hello'], ['challenge'], ['hello', 'challenge']])(
    'L5: cannot be lowered by removing the marker from %s %s',
    (...kinds) => {
      const unmark: HandshakeNetwork = (frame) =>
        'nonce' in frame && kinds.includes(frame.kind)
          ? [{ ...frame, nonce: sha256('old').slice(0, 16) + frame.nonce.slice(16) }]
          : [frame];
      for (const epochs of [epochsAfter(), epochsAfter({})]) {
        const { ours, theirs } = runHandshake(makeInitiator({ epochs }), makeAcceptor(), unmark);
        expect(ours).toMatchObject({ type: 'failed', code: 'signature' });
        expect(theirs.type).not.toBe('accepted');
      }
    },
  );
});

describe('L1: the network cannot hide an epoch', () => {
  const dropProofsFrom =
    (epoch: number): HandshakeNetwork =>
    (frame) =>
      frame.kind === 'epoch' && frame.proof.entry.header.epoch + 1 >= epoch ? [] : [frame];

  it.each([1, 2])('L1: from the initiator, by dropping the proofs from epoch %i on', (epoch) => {
    const acceptor = makeAcceptor({ epochs: epochsAfter({}, {}) });
    const { ours } = runHandshake(makeInitiator(), acceptor, dropProofsFrom(epoch));
    expect(ours).toMatchObject({
      type: 'failed',
      reason: `the proof of epoch ${epoch} did not arrive`,
    });
  });

  it.each([0, 1])('L1: from the acceptor, if the initiator has link version %i', (linkVersion) => {
    const initiator = makeInitiator({ epochs: epochsAfter({}, {}), linkVersion });
    const { theirs } = runHandshake(initiator, makeAcceptor(), dropProofsFrom(2));
    expect(theirs).toMatchObject({ type: 'rejected', reject: { code: 'epoch' } });
  });

  it('L1: by lowering the epoch in the Challenge, too', () => {
    const hide = (frame: HandshakeFrame): readonly HandshakeFrame[] =>
      frame.kind === 'challenge' ? [{ ...frame, epoch: 0 as Epoch }] : dropProofsFrom(1)(frame);
    const { ours } = runHandshake(makeInitiator(), makeAcceptor({ epochs: epochsAfter({}) }), hide);
    expect(ours).toMatchObject({ type: 'failed', code: 'signature' });
  });
});
