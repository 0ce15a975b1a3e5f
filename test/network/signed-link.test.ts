/** M7, L5: tests what a node accepts over a peer link in which the network inserts, changes and repeats frames. */
import { describe, expect, it } from 'vitest';
import { chainHasher } from '../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../src/consensus/model/ids.ts';
import { STATEMENT_CODE } from '../../src/consensus/model/signing.ts';
import { SignedLink } from '../../src/network/signed-link.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { decodeAnnouncement, encodeAnnouncement } from '../../src/wire/link-frame.ts';
import { encodeSnapshotFrame } from '../../src/wire/snapshot.ts';
import {
  CLUSTER,
  CONFIGURATION,
  epochsAfter,
  handshakeDeps,
  keyOf,
  LOOPBACK,
  memberOf,
  sha256,
  SteppedClock,
} from '../../scripts/lib/fixtures/handshakes.ts';
import { until } from '../support/wait.ts';
import {
  initiator,
  isUp,
  useNetworkFixture,
  type NetworkFixture,
  type NetworkTestNode,
} from './harness.ts';

const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'] as [NodeId, NodeId, NodeId];
const context = { clusterId: CLUSTER, digest, naming: chainHasher(digest) };
const WANT_PART = encodeSnapshotFrame({ kind: 'want-part', digest: sha256('part') as Hash });
const announcement = (adminPort: number) =>
  ({ kind: 'announcement', timeMs: 0, adminPort }) as const;

/** One end of a link. By default its nonce, and that of the peer, follow from the names. */
function endOf(
  self: NodeId,
  peer: NodeId,
  {
    key = String(self),
    ownNonce = sha256(self),
    remoteNonce = sha256(peer),
    epochs = epochsAfter(),
  } = {},
): SignedLink {
  const session = { ownNonce, remoteNonce, boundKey: null };
  return new SignedLink({ self, peer, session }, { ...handshakeDeps(key, epochs), context });
}

describe('M7: an envelope', () => {
  it.each([25, 26, 27, 29, 30, 31, 32, 35, 36, STATEMENT_CODE['fetch-entries']])(
    'M7: is put around a frame of type %i, which is refused without one',
    (code) => {
      const frame = Uint8Array.of(1, code, 7);
      const receiver = endOf(beta, alpha);
      expect(receiver.open(frame).type).toBe('invalid');
      expect(receiver.open(endOf(alpha, beta).wrap(frame))).toEqual({ type: 'accepted', frame });
    },
  );

  it.each(['append-entries', 'append-entries-response', 'forward'] as const)(
    'M7: costs %s, which a put needs, no further signature',
    (kind) => {
      const frame = Uint8Array.of(1, STATEMENT_CODE[kind], 7);
      expect(endOf(alpha, beta).wrap(frame)).toBe(frame);
      expect(endOf(beta, alpha).open(frame)).toEqual({ type: 'accepted', frame });
    },
  );

  it('M7: yields no content after any of its bytes has changed', () => {
    const sent = endOf(alpha, beta).wrap(WANT_PART);
    const receiver = endOf(beta, alpha);
    for (const at of sent.keys()) {
      const changed = sent.map((byte, each) => (each === at ? byte ^ 4 : byte));
      const opened = receiver.open(changed);
      // With another type it is no envelope, and the host refuses it as a malformed message.
      if (opened.type === 'accepted') expect([at, opened.frame]).toEqual([1, changed]);
    }
    expect(receiver.open(sent).type).toBe('accepted');
  });

  it('M7: counts once, and not after a later one', () => {
    const [sender, receiver] = [endOf(alpha, beta), endOf(beta, alpha)];
    const [first, second] = [sender.wrap(WANT_PART), sender.wrap(WANT_PART)];
    const types = [second, second, first].map((sent) => receiver.open(sent).type);
    expect(types).toEqual(['accepted', 'replayed', 'replayed']);
  });

  it.each([
    ['for another node', endOf(alpha, gamma, { remoteNonce: sha256(beta) })],
    ['of another node', endOf(gamma, beta)],
    ['from an earlier link', endOf(alpha, beta, { remoteNonce: sha256('earlier') })],
    ['that is sent back to its signer', endOf(beta, alpha)],
  ])('M7: %s is ignored', (_, sender) => {
    expect(endOf(beta, alpha).open(sender.wrap(WANT_PART)).type).toBe('replayed');
  });

  it('M7: needs the present or the next key of its sender', () => {
    const withAlpha = (own: object) => ({
      target: CONFIGURATION.voters,
      members: CONFIGURATION.members.map((each) =>
        each.id === alpha ? { ...each, ...own } : each,
      ),
    });
    const [second, third] = ['second', 'third'].map((key) => memberOf(alpha, key).publicKey);
    const epochs = epochsAfter(withAlpha({ publicKey: second, nextKey: third }));
    const types = ['alpha', 'gamma', 'second', 'third'].map(
      (key) =>
        endOf(beta, alpha, { epochs }).open(endOf(alpha, beta, { key }).wrap(WANT_PART)).type,
    );
    expect(types).toEqual(['invalid', 'invalid', 'accepted', 'accepted']);
  });
});

describe('M7: the links of a node', () => {
  let stage: NetworkFixture;
  useNetworkFixture((fresh) => (stage = fresh));

  /** Connects to the node as alpha, and returns the socket with a function that waits until the node has read all. */
  async function connect(node: NetworkTestNode) {
    const side = initiator(node, { role: 'peer', id: alpha });
    const end = await stage.open(node);
    await end.prove(side);
    const { ownNonce, remoteNonce } = end.session!;
    const flush = async (): Promise<void> => {
      const marker = Uint8Array.of(0, 0);
      end.send(marker);
      await until(() => node.peerFrames.at(-1)?.bytes.length === marker.length);
      node.peerFrames.pop();
    };
    return { end, flush, link: endOf(alpha, beta, { ownNonce, remoteNonce }) };
  }

  it('M7: carry snapshot frames and announcements between two nodes', async () => {
    const receiver = await stage.node(beta);
    receiver.links.adminPort = 8101;
    const sender = await stage.node(alpha);
    await until(() => isUp(sender, beta) && sender.links.adminPortOf(beta) === 8101);
    sender.links.sendToPeer(beta, WANT_PART);
    await until(() => receiver.peerFrames.length > 0);
    expect(receiver.peerFrames).toEqual([{ from: alpha, bytes: WANT_PART }]);
  });

  it('M7: sign with the key of the handshake, because the peer may not know the next one yet', async () => {
    const receiver = await stage.node(beta);
    const sender = await stage.node(alpha);
    await until(() => isUp(sender, beta) && isUp(receiver, alpha));
    sender.sign = keyOf('next').sign;
    sender.links.sendToPeer(beta, WANT_PART);
    await until(() => receiver.peerFrames.length > 0 || !isUp(receiver, alpha));
    expect(receiver.peerFrames).toEqual([{ from: alpha, bytes: WANT_PART }]);
  });

  it('K6: accuse nobody when they close to get a new handshake', async () => {
    const node = await stage.node(beta);
    const { end } = await connect(node);
    node.links.closePeer(alpha, 'reconnecting', 'reconnect');
    expect((await end.closed).reason).toBe('reconnecting');
    expect(node.log.filter((line) => line.includes('peer-closed'))).toEqual([]);
  });

  it('M7: send no pongs and only signed announcements', async () => {
    const node = await stage.node(beta, LOOPBACK, new SteppedClock());
    const { end, link } = await connect(node);
    await until(() => end.envelopes.length > 0);
    const opened = link.open(end.envelopes[0]!);
    expect(opened.type === 'accepted' && decodeAnnouncement(opened.frame)).toEqual({
      ok: true,
      value: announcement(0),
    });
    expect(end.pongs).toEqual([]);
  });

  it('M7: close when an unsigned snapshot frame arrives, which the host never sees', async () => {
    const node = await stage.node(beta);
    const { end } = await connect(node);
    end.send(WANT_PART);
    expect((await end.closed).reason).toBe('a frame of type 26 is not signed');
    expect(node.peerFrames).toEqual([]);
  });

  it('M7: ignore pongs, repeated frames, and the frames of an earlier link', async () => {
    const node = await stage.node(beta, LOOPBACK, new SteppedClock());
    const earlier = await connect(node);
    const { end, flush, link } = await connect(node);
    const own = [
      encodeAnnouncement(announcement(1)),
      WANT_PART,
      encodeAnnouncement(announcement(2)),
    ];
    const sent = own.map((frame) => link.wrap(frame));
    const old = [...own, ...own.toReversed()].map((frame) => earlier.link.wrap(frame));
    for (const frame of [...sent, ...sent.toReversed(), ...old]) end.send(frame);
    end.ws.pong(encodeAnnouncement(announcement(3)));
    await flush();
    expect(node.links.adminPortOf(alpha)).toBe(2);
    expect(node.peerFrames).toEqual([{ from: alpha, bytes: WANT_PART }]);
  });

  describe('A10: the name of a state machine', () => {
    const named = (name: string) => encodeAnnouncement({ kind: 'machine', name });
    async function listen() {
      const node = await stage.node(beta, LOOPBACK, new SteppedClock());
      const heard: unknown[] = [];
      node.links.machineNames = { own: 'own-1', onPeer: (...all) => void heard.push(all) };
      return { heard, ...(await connect(node)) };
    }
    const fromAlpha = (name: string) => [alpha, memberOf(alpha).publicKey, name];

    it('A10: is in the first signed frame', async () => {
      const { end, link } = await listen();
      await until(() => end.envelopes.length > 0);
      const opened = link.open(end.envelopes[0]!);
      const decoded = opened.type === 'accepted' && decodeAnnouncement(opened.frame);
      expect(decoded).toEqual({ ok: true, value: { kind: 'machine', name: 'own-1' } });
    });

    it.each(['key-value', 'x'.repeat(64)])('A10: %s counts once', async (name) => {
      const { heard, end, link, flush } = await listen();
      const sent = link.wrap(named(name));
      end.send(sent);
      end.send(sent);
      await flush();
      expect(heard).toEqual([fromAlpha(name)]);
    });

    it.each([
      ['after another signed frame', [WANT_PART], []],
      ['after another name', [named('first')], [fromAlpha('first')]],
    ])('A10: closes the link %s', async (_, before, counted) => {
      const { heard, end, link } = await listen();
      for (const frame of [...before, named('late')]) end.send(link.wrap(frame));
      expect((await end.closed).reason).toContain('only the first signed frame');
      expect(heard).toEqual(counted);
    });

    it.each(['', 'x'.repeat(65), 'a\n', 'a b', '../a', 'ä'])('A10: %j is refused', async (name) => {
      const { heard, end, link } = await listen();
      end.send(link.wrap(named(name)));
      expect((await end.closed).reason).toContain('invalid name of a state machine');
      expect(heard).toEqual([]);
    });
  });
});
