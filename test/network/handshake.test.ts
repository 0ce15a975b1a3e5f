/** L1: tests what each end proves to the other, with both ends in one process. */
import { describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import {
  LINK_NONCE_BYTES,
  HANDSHAKE_REJECT_CODES,
  type HandshakeFrame,
} from '../../src/consensus/model/handshake.ts';
import type { ClusterId, Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { nonceWithLinkVersion } from '../../src/crypto/handshake.ts';
import { makeAcceptor, makeInitiator, feedFrames, runHandshake } from './handshakes.ts';
import {
  CLIENT,
  CLUSTER,
  epochsAfter,
  keyOf,
  sha256,
} from '../../scripts/lib/fixtures/handshakes.ts';

const channel = sha256('channel');
const MALLORY = 'mallory' as NodeId;
const GAMMA = 'gamma' as NodeId;

describe('L1: a handshake', () => {
  it('L1: proves the identities of two voters to each other', () => {
    const { ours, theirs } = runHandshake(makeInitiator(), makeAcceptor());
    const { publicKey: key } = keyOf('alpha');
    expect(theirs).toMatchObject({ type: 'accepted', role: 'peer', id: 'alpha', key });
    expect(ours).toMatchObject({ type: 'connected', key: keyOf('beta').publicKey });
  });

  it.each<
    [string, Parameters<typeof makeInitiator>[0], Parameters<typeof makeAcceptor>[0], string]
  >([
    ['a client', { id: CLIENT }, {}, 'connected'],
    ['a voter with a higher id', { id: 'gamma' }, {}, 'connected'],
    [
      'another cluster',
      { clusterId: sha256('other') as ClusterId },
      {},
      'belongs to another cluster',
    ],
    ['an unknown node', { id: 'mallory' }, {}, 'this cluster has no node named "mallory"'],
    ['an unknown client', { role: 'client', id: sha256('?') }, {}, 'no client'],
    ['a client in a node’s place', { role: 'peer', id: CLIENT }, {}, 'no node'],
    ['a node in a client’s place', { role: 'client' }, {}, 'no client'],
    ['itself', { id: 'beta' }, {}, 'beta connected to its own address'],
    ['a client’s key', { key: 'client' }, {}, 'not signed with the key of alpha'],
    ['another node’s key', { key: 'gamma' }, {}, 'not signed with the key of alpha'],
    ['another node than was dialed', {}, { self: GAMMA }, 'gamma'],
    [
      'a dialed node that no epoch lists',
      { acceptor: MALLORY },
      { self: MALLORY },
      'mallory is not a node of this cluster',
    ],
    ['a node without its key', {}, { key: 'mallory' }, 'does not have that node'],
    ['both ends on one channel', { channel }, { channel }, 'connected'],
    ['a relay between channels', { channel }, { channel: sha256('another') }, 'not signed'],
    ['TLS that was stripped on the way', { channel }, { channel: null }, 'not signed'],
    ['TLS that was put around it on the way', { channel: null }, { channel }, 'not signed'],
  ])('L1: with %s', (_, dials, accepts, outcome) => {
    const { said, ours, theirs } = runHandshake(makeInitiator(dials), makeAcceptor(accepts));
    expect(ours.type === 'failed' ? ours.reason : ours.type).toContain(outcome);
    // An end that is refused for its name is rejected right after its Hello.
    if (theirs.type === 'rejected' && theirs.reject.code !== 'signature')
      expect(said).toEqual(['hello', '  reject']);
  });

  it('L1: a Welcome proves nothing on another channel either if the acceptor signs first', () => {
    for (const signed of [null, sha256('another')]) {
      const ahead = makeInitiator({ channel, epochs: epochsAfter({}) });
      const { said, ours } = runHandshake(ahead, makeAcceptor({ channel: signed }));
      expect(said).toEqual(['hello', '  challenge', 'turn', '  welcome']);
      expect(ours).toMatchObject({ type: 'failed', code: 'signature' });
    }
  });

  it('L1: refuses another version', () => {
    const step = makeAcceptor().receive({ ...makeInitiator().hello, version: 2 });
    expect(step).toMatchObject({ type: 'rejected', reject: { code: 'version' } });
  });

  it('L1: an Answer proves nothing on another link, to another node, or in another role', () => {
    const refused = { reject: { code: 'signature' } };
    const low = makeInitiator();
    const proof = feedFrames(low, feedFrames(makeAcceptor(), [low.hello]));
    const toGamma = makeInitiator({ acceptor: GAMMA });
    const other = feedFrames(toGamma, feedFrames(makeAcceptor({ self: GAMMA }), [toGamma.hello]));
    const asClient = makeInitiator({ role: 'client' }).receive({
      kind: 'challenge',
      id: 'beta' as NodeId,
      nonce: nonceWithLinkVersion({ nonce: sha256('acceptor') }),
      epoch: 0 as Epoch,
    });
    for (const [frames, nonce] of [
      [proof, sha256('fresh')],
      [other, sha256('acceptor')],
      [asClient.type === 'answer' ? asClient.frames : [], sha256('acceptor')],
    ] as const) {
      const node = makeAcceptor({ nonce });
      feedFrames(node, [low.hello]);
      expect(node.receive(frames[0]!)).toMatchObject(refused);
    }
  });

  it("L1: a node's own signature proves nothing when it is sent back", () => {
    const low = makeInitiator();
    const [proof] = feedFrames(low, feedFrames(makeAcceptor(), [low.hello]));
    const { signature } = proof as Extract<HandshakeFrame, { kind: 'answer' }>;
    const step = low.receive({ kind: 'welcome', signature });
    expect(step).toMatchObject({ type: 'failed', by: 'initiator', code: 'signature' });
  });

  it('L1: accepts frames only in the expected order', () => {
    const { hello } = makeInitiator();
    const signature = new Uint8Array(64);
    const malformed = { reject: { code: 'malformed' } };
    expect(makeAcceptor().receive({ kind: 'answer', signature })).toMatchObject(malformed);
    const twice = makeAcceptor();
    feedFrames(twice, [hello]);
    expect(twice.receive(hello)).toMatchObject(malformed);
    const early = makeInitiator().receive({ kind: 'welcome', signature });
    expect(early).toMatchObject({ type: 'failed', code: 'malformed' });
  });

  it('L1: a Reject ends the handshake, and its text contains no control characters', () => {
    const reason = `\u001b[2J${'x'.repeat(255)}`;
    const step = makeInitiator().receive({ kind: 'reject', code: 'stopping', reason });
    expect(step).toMatchObject({ type: 'failed', by: 'acceptor', code: 'stopping' });
    if (step.type === 'failed') expect(step.reason).toMatch(/^[ -~]{1,200}$/u);
  });
});

const hex = fc
  .uint8Array({ minLength: LINK_NONCE_BYTES, maxLength: LINK_NONCE_BYTES })
  .map((bytes) => Buffer.from(bytes).toString('hex'));
const signature = fc.uint8Array({ minLength: 64, maxLength: 64 });
const epoch = fc.nat({ max: 2 }).map((value) => value as Epoch);
const id = fc.constantFrom('alpha', 'beta', 'gamma', 'delta', CLIENT, '', '__proto__');
const anyFrame: fc.Arbitrary<HandshakeFrame> = fc.oneof(
  fc.record({
    kind: fc.constant('hello' as const),
    version: fc.constantFrom(1, 1, 1, 2),
    clusterId: fc.constantFrom(CLUSTER, CLUSTER, sha256('other') as ClusterId),
    role: fc.constantFrom('peer' as const, 'client' as const),
    id,
    nonce: hex,
    epoch,
  }),
  fc.record({
    kind: fc.constant('challenge' as const),
    id: id as fc.Arbitrary<NodeId>,
    nonce: hex,
    epoch,
  }),
  fc.record({ kind: fc.constant('answer' as const), signature }),
  fc.record({ kind: fc.constant('welcome' as const), signature }),
  fc.record({ kind: fc.constant('turn' as const) }),
  fc.record({
    kind: fc.constant('reject' as const),
    code: fc.constantFrom(...HANDSHAKE_REJECT_CODES),
    reason: fc.string(),
  }),
);

describe('L1: frames of an attacker without a key', () => {
  it('L1: never make an acceptor accept', async () => {
    await fc.assert(
      fc.property(fc.array(anyFrame, { maxLength: 5 }), (frames) => {
        const side = makeAcceptor();
        for (const frame of frames) {
          const step = side.receive(frame);
          expect(step.type).not.toBe('accepted');
          if (step.type === 'rejected') return;
        }
      }),
    );
  });

  it('L1: never make an initiator connect', async () => {
    await fc.assert(
      fc.property(fc.array(anyFrame, { maxLength: 5 }), (frames) => {
        const side = makeInitiator();
        for (const frame of frames) {
          const step = side.receive(frame);
          expect(step.type).not.toBe('connected');
          if (step.type === 'failed') return;
        }
      }),
    );
  });
});
