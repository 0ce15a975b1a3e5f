/** L1, G5: tests handshakes between ends that know different epochs. */
import { describe, expect, it } from 'vitest';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { HandshakeFrame } from '../../src/consensus/model/handshake.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import type { HandshakeAcceptor } from '../../src/crypto/acceptor.ts';
import { makeAcceptor, makeInitiator, feedFrames, runHandshake } from './handshakes.ts';
import {
  CLIENT,
  CONFIGURATION,
  epochsAfter,
  memberOf,
  nextProof,
} from '../../scripts/lib/fixtures/handshakes.ts';

const { members } = CONFIGURATION;
/** A configuration with delta as a learner, which did not list it before. */
const WITH_DELTA: Partial<Configuration> = {
  standbys: ['delta' as NodeId],
  members: [members[0], members[1], memberOf('delta'), members[2]].flatMap((each) => each ?? []),
};
/** A configuration without the voter gamma. */
const WITHOUT_GAMMA: Partial<Configuration> = {
  voters: ['alpha', 'beta'] as NodeId[],
  members: members.slice(0, 2),
};

function epochFrame(proof: EpochProof): HandshakeFrame {
  return { kind: 'epoch', proof };
}

describe('L1: the end that is behind signs first, and gets the epochs that it lacks', () => {
  it('L1: the initiator', () => {
    const [old, now] = [epochsAfter(), epochsAfter({}, WITH_DELTA)];
    const { said, ours, theirs } = runHandshake(
      makeInitiator({ epochs: old }),
      makeAcceptor({ epochs: now }),
    );
    expect(said).toEqual(['hello', '  challenge', 'answer', '  epoch', '  epoch', '  welcome']);
    expect([ours.type, theirs.type]).toEqual(['connected', 'accepted']);
    expect(old.configuration).toEqual(now.configuration);
  });

  it('L1: the acceptor', () => {
    const [old, now] = [epochsAfter(), epochsAfter({}, WITH_DELTA)];
    const { said, ours, theirs } = runHandshake(
      makeInitiator({ epochs: now }),
      makeAcceptor({ epochs: old }),
    );
    expect(said).toEqual([
      'hello',
      '  challenge',
      'turn',
      '  welcome',
      'epoch',
      'epoch',
      'answer',
      '  welcome',
    ]);
    expect([ours.type, theirs.type]).toEqual(['connected', 'accepted']);
    expect(old.configuration).toEqual(now.configuration);
  });

  it('L1: a node that the acceptor does not list yet is accepted after its proofs', () => {
    const epochs = epochsAfter(WITH_DELTA);
    const { theirs } = runHandshake(
      makeInitiator({ id: 'delta', epochs }),
      makeAcceptor({ epochs: epochsAfter() }),
    );
    expect(theirs).toMatchObject({ type: 'accepted', id: 'delta' });
  });

  it('L1: an epoch may end during the handshake', () => {
    const [old, now] = [epochsAfter(), epochsAfter()];
    const [initiator, beta] = [makeInitiator({ epochs: old }), makeAcceptor({ epochs: now })];
    const answer = feedFrames(initiator, feedFrames(beta, [initiator.hello]));
    now.add(nextProof(now));
    const steps = feedFrames(beta, answer).map((frame) => initiator.receive(frame).type);
    expect(steps).toEqual(['answer', 'connected']);
    expect(old.configuration.epoch).toBe(1);
  });
});

describe('L1: a removed client or node', () => {
  it('L1: a removed client gets the proofs, and a Reject that says when it was removed', () => {
    const [old, now] = [epochsAfter({}), epochsAfter({}, { clients: [] }, {})];
    const { said, ours } = runHandshake(
      makeInitiator({ id: CLIENT, epochs: old }),
      makeAcceptor({ epochs: now }),
    );
    expect(said.slice(-3)).toEqual(['  epoch', '  epoch', '  reject']);
    expect(ours).toMatchObject({
      by: 'acceptor',
      code: 'unknown-id',
      reason: 'this client was removed in epoch 2; the current epoch is 3',
    });
    expect(old.configuration.epoch).toBe(3);
  });

  it('L1: a removed node may link, because it serves entries that others lack (G8)', () => {
    const epochs = epochsAfter(WITHOUT_GAMMA);
    const { theirs } = runHandshake(
      makeInitiator({ id: 'gamma', epochs: epochsAfter() }),
      makeAcceptor({ epochs }),
    );
    expect(theirs).toMatchObject({ type: 'accepted', id: 'gamma' });
  });

  it.each(['alpha', 'delta', CLIENT])(
    "L1: a removed node's key cannot authenticate as %s",
    (id) => {
      const epochs = epochsAfter(WITHOUT_GAMMA);
      const liar = makeInitiator({ id, key: 'gamma' });
      const { said, theirs } = runHandshake(liar, makeAcceptor({ epochs }));
      expect(theirs).toMatchObject({
        reject: { code: id === 'delta' ? 'unknown-id' : 'signature' },
      });
      expect(said).not.toContain('  epoch');
    },
  );

  it("L1: a removed node's key cannot authenticate as a node that is ahead", () => {
    const epochs = epochsAfter(WITHOUT_GAMMA);
    const liar = makeInitiator({ epochs, key: 'gamma' });
    const { theirs } = runHandshake(liar, makeAcceptor({ epochs: epochsAfter() }));
    expect(theirs).toMatchObject({ reject: { code: 'signature' } });
  });
});

describe('L1: proofs that are refused', () => {
  const epochs = epochsAfter({}, {});
  const [first, second] = epochs.proofsAfter(0 as Epoch) as readonly [EpochProof, EpochProof];
  const { certificate } = first;
  const other = nextProof(epochsAfter(), WITH_DELTA);
  const unsigned = { ...certificate, responses: certificate.responses.slice(1) };

  function behind(): HandshakeAcceptor {
    const end = makeAcceptor({ epochs: epochsAfter() });
    end.receive(makeInitiator({ epochs }).hello);
    return end;
  }

  it.each<[string, readonly EpochProof[], string]>([
    ['without a quorum', [{ ...first, certificate: unsigned }], 'no quorum'],
    [
      'of another entry',
      [{ ...first, certificate: other.certificate }],
      'is for a different entry',
    ],
    ['that is not the next', [second], 'expected the proof of epoch 1, but got that of epoch 2'],
    ['that came before', [first, first], 'expected the proof of epoch 2, but got that of epoch 1'],
  ])('L1: one %s, by either end', (_, proofs, words) => {
    const reason = expect.stringContaining(words) as string;
    const end = behind();
    end.receive({ kind: 'turn' });
    const steps = proofs.map((proof) => end.receive(epochFrame(proof)));
    expect(steps.at(-1)).toMatchObject({ reject: { code: 'epoch', reason } });

    const initiator = makeInitiator({ epochs: epochsAfter() });
    for (const frame of makeAcceptor({ epochs }).receive(initiator.hello).frames)
      initiator.receive(frame);
    const ours = proofs.map((proof) => initiator.receive(epochFrame(proof)));
    expect(ours.at(-1)).toMatchObject({ by: 'initiator', code: 'epoch', reason });
  });

  it('L1: one without a request for it', () => {
    const reason = 'unexpected epoch frame in the handshake';
    expect(behind().takesEpochs).toBe(false);
    expect(behind().receive(epochFrame(first))).toMatchObject({
      reject: { code: 'malformed', reason },
    });
    const initiator = makeInitiator({ epochs });
    expect(initiator.takesEpochs).toBe(false);
    expect(initiator.receive(epochFrame(first))).toMatchObject({ code: 'malformed', reason });
  });

  it('L1: a Turn if no end is behind, and a second one', () => {
    const refused = {
      reject: { code: 'malformed', reason: 'unexpected turn frame in the handshake' },
    };
    const even = makeAcceptor({ epochs });
    even.receive(makeInitiator({ epochs }).hello);
    expect(even.receive({ kind: 'turn' })).toMatchObject(refused);
    const end = behind();
    end.receive({ kind: 'turn' });
    expect(end.receive({ kind: 'turn' })).toMatchObject(refused);
  });

  it('L1: the initiator sends no proof to an end that is behind and lacks the right key', () => {
    const { said, ours } = runHandshake(
      makeInitiator({ epochs }),
      makeAcceptor({ epochs: epochsAfter(), key: 'mallory' }),
    );
    expect(said).toEqual(['hello', '  challenge', 'turn', '  welcome']);
    expect(ours).toMatchObject({ by: 'initiator', code: 'signature' });
  });
});

describe('L1: a handshake fails', () => {
  const ahead = () => ({ epochs: epochsAfter({}) });
  const behind = () => ({ epochs: epochsAfter() });

  it.each([
    ['acceptor', ahead, behind],
    ['initiator', behind, ahead],
  ])('L1: if the network hides an epoch from the %s', (by, dialing, accepting) => {
    const { ours } = runHandshake(makeInitiator(dialing()), makeAcceptor(accepting()), (frame) =>
      frame.kind === 'epoch' ? [] : [frame],
    );
    expect(ours).toMatchObject({ by, reason: 'the proof of epoch 1 did not arrive' });
  });

  it('L1: if the later epochs do not list the initiator either', () => {
    const { ours } = runHandshake(
      makeInitiator({ id: 'delta', ...ahead() }),
      makeAcceptor(behind()),
    );
    expect(ours).toMatchObject({ by: 'acceptor', code: 'unknown-id' });
  });

  it.each<[string, (challenge: HandshakeFrame) => HandshakeFrame]>([
    ['a second challenge', (challenge) => challenge],
    [
      'an epoch from an acceptor that must sign first',
      () => epochFrame(nextProof(epochsAfter({}))),
    ],
  ])('L1: at %s', (_, next) => {
    const initiator = makeInitiator(ahead());
    const [challenge] = feedFrames(makeAcceptor(behind()), [initiator.hello]);
    initiator.receive(challenge!);
    expect(initiator.receive(next(challenge!))).toMatchObject({ code: 'malformed' });
  });
});
