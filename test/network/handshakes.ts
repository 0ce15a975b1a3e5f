/** Both ends of a handshake in one process, without a network. */
import type { HandshakeFrame } from '../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import {
  HandshakeAcceptor,
  type HandshakeAcceptorOptions,
  type HandshakeAcceptorStep,
} from '../../src/crypto/acceptor.ts';
import type { EpochHistory } from '../../src/crypto/epochs.ts';
import {
  HandshakeInitiator,
  type HandshakeInitiatorOptions,
  type HandshakeInitiatorStep,
} from '../../src/crypto/initiator.ts';
import { CLIENT, CLUSTER, handshakeDeps, sha256 } from '../../scripts/lib/fixtures/handshakes.ts';

interface End {
  /** The name from which its key is derived; by default its own. */
  readonly key?: string;
  readonly epochs?: EpochHistory;
}

/** An end that dials beta, by default alpha. */
export function makeInitiator({
  key,
  epochs,
  ...options
}: Partial<HandshakeInitiatorOptions> & End = {}): HandshakeInitiator {
  const role = options.id === CLIENT ? 'client' : 'peer';
  const names = { clusterId: CLUSTER, role, id: 'alpha', acceptor: 'beta' as NodeId } as const;
  const whole = { ...names, nonce: sha256('initiator'), ...options };
  const own = whole.id === CLIENT ? 'client' : whole.id;
  return new HandshakeInitiator({ channel: null, ...whole }, handshakeDeps(key ?? own, epochs));
}

/** An end that accepts, by default beta. */
export function makeAcceptor({
  key,
  epochs,
  ...options
}: Partial<HandshakeAcceptorOptions> & End = {}): HandshakeAcceptor {
  const whole = {
    clusterId: CLUSTER,
    self: 'beta' as NodeId,
    nonce: sha256('acceptor'),
    ...options,
  };
  return new HandshakeAcceptor(
    { channel: null, ...whole },
    handshakeDeps(key ?? whole.self, epochs),
  );
}

/** Returns the frames that arrive in place of one that was sent. */
export type HandshakeNetwork = (frame: HandshakeFrame) => readonly HandshakeFrame[];

/** Runs a handshake, and returns the frames of both ends and the outcome for each. */
export function runHandshake(
  initiator: HandshakeInitiator,
  other: HandshakeAcceptor,
  network: HandshakeNetwork = (frame) => [frame],
) {
  const said: string[] = [];
  let ours: HandshakeInitiatorStep = { type: 'answer', frames: [initiator.hello] };
  let theirs: HandshakeAcceptorStep = { type: 'challenge', frames: [] };
  while (ours.type === 'answer' && ours.frames.length > 0) {
    const heard: HandshakeFrame[] = [];
    for (const frame of ours.frames.flatMap(network)) {
      said.push(frame.kind);
      theirs = other.receive(frame);
      heard.push(...theirs.frames);
      if (theirs.type !== 'challenge') break;
    }
    for (const frame of heard.flatMap(network)) {
      said.push(`  ${frame.kind}`);
      ours = initiator.receive(frame);
      if (ours.type !== 'answer') break;
    }
  }
  return { said, ours, theirs };
}

/** The answers of an end to these frames. */
export function feedFrames(
  end: HandshakeAcceptor | HandshakeInitiator,
  frames: readonly HandshakeFrame[],
): readonly HandshakeFrame[] {
  return frames.flatMap((frame) => {
    const step = end.receive(frame);
    return 'frames' in step ? step.frames : [];
  });
}
