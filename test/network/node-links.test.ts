import { dialDelayMs, REDIAL_BACKOFF } from '../../src/base/redial.ts';
import { createHook } from 'node:async_hooks';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer, type WebSocket } from 'ws';
import { limits } from '../../src/base/limits.ts';
import {
  HANDSHAKE_REJECT_CODES,
  type HandshakeFrame,
} from '../../src/consensus/model/handshake.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { nonceWithLinkVersion } from '../../src/crypto/handshake.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { isLinkFrame } from '../../src/wire/link-frame.ts';
import { until } from '../support/wait.ts';
import {
  initiator,
  isUp,
  listenOnLoopback,
  useNetworkFixture,
  type NetworkFixture,
} from './harness.ts';
import {
  CLIENT,
  epochsAfter,
  nextProof,
  SteppedClock,
} from '../../scripts/lib/fixtures/handshakes.ts';
import { makeAcceptor } from './handshakes.ts';

const [ALPHA, BETA, GAMMA] = ['alpha', 'beta', 'gamma'] as [NodeId, NodeId, NodeId];
let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

/** Starts a server at the address of beta, which answers with `answers`. */
async function atBeta(answers: (ws: WebSocket, socket: Socket) => void) {
  const http = createServer();
  const server = new WebSocketServer({ server: http });
  server.on('connection', (ws, { socket }) => {
    ws.on('error', () => undefined);
    answers(ws, socket);
  });
  return {
    address: await listenOnLoopback(http),
    [Symbol.asyncDispose]: async () => {
      // Stops the nodes that dial it first, because they would dial again.
      await stage[Symbol.asyncDispose]();
      server.close();
      http.closeAllConnections();
      http.close();
    },
  };
}

describe('L2: links between peers', () => {
  it('S5: a link knows its round trip once the peer has answered a ping', async () => {
    const [, { links, connected }] = [await stage.node('beta'), await stage.node('alpha')];
    await until(() => connected.length === 1);
    expect(links.peers().get(BETA)?.roundTripMs).toBeUndefined();
    links.measureRoundTrips();
    await until(() => links.peers().get(BETA)?.roundTripMs !== undefined);
    expect(links.peers().get(GAMMA)?.roundTripMs).toBeUndefined();
  });

  it('L2: three nodes have one link for each pair, and frames go both ways', async () => {
    const [beta, gamma, alpha] = [
      await stage.node('beta'),
      await stage.node('gamma'),
      await stage.node('alpha'),
    ];
    const all = [alpha, beta, gamma];
    await until(() => all.every(({ connected }) => connected.length === 2));
    for (const { id, links } of all) {
      for (const peer of links.peers().keys())
        expect(links.sendToPeer(peer, Buffer.from(`${id} to ${peer}`))).toBe(true);
      expect(links.sendToPeer(id, Uint8Array.of(1))).toBe(false);
    }
    await until(() => all.every(({ peerFrames }) => peerFrames.length === 2));
    for (const { id, peerFrames } of all)
      for (const { from, bytes } of peerFrames) {
        expect(Buffer.from(bytes).toString()).toBe(`${from} to ${id}`);
        expect(bytes.constructor).toBe(Uint8Array);
      }
  });

  it('L2: a peer that was down gets its link back, whichever node had stopped', async () => {
    const alpha = await stage.node('alpha');
    const beta = await stage.node('beta');
    await until(() => isUp(alpha, BETA) && isUp(beta, ALPHA));
    const { address } = beta.links;
    await beta.links.stop();
    await until(() => !isUp(alpha, BETA));
    expect(alpha.links.sendToPeer(BETA, Uint8Array.of(1))).toBe(false);
    expect(alpha.links.peers().get(BETA)?.lastHeardMs).toBeTypeOf('number');
    const again = await stage.node('beta', address);
    await until(() => isUp(alpha, BETA) && isUp(again, ALPHA));
    expect(alpha.connected).toEqual([BETA, BETA]);

    await alpha.links.stop();
    await until(() => !isUp(again, ALPHA));
    const late = await stage.node('alpha');
    await until(() => isUp(late, BETA) && isUp(again, ALPHA));
  });

  it('L2: the newest proven link of a peer replaces the older one', async () => {
    const beta = await stage.node('beta');
    const asAlpha = { role: 'peer', id: 'alpha' } as const;
    const older = await stage.join(beta, asAlpha);
    const newer = await stage.join(beta, asAlpha);
    expect(await older.closed).toMatchObject({ code: 1006 });
    expect(isUp(beta, ALPHA)).toBe(true);
    beta.links.sendToPeer(ALPHA, Uint8Array.of(4));
    expect(await newer.next()).toEqual(Uint8Array.of(4));
    newer.send(Uint8Array.of(5));
    await until(() => beta.peerFrames.length === 1);
    expect(beta.connected).toEqual([ALPHA, ALPHA]);
  });

  it("L2: a false claim to be a peer does not disturb the peer's link", async () => {
    const beta = await stage.node('beta');
    const real = await stage.join(beta, { role: 'peer', id: 'alpha' });
    const liar = await stage.open(beta);
    const side = initiator(beta, { role: 'peer', id: 'alpha' }, 'mallory');
    liar.sendFrame(side.hello);
    const step = side.receive(await liar.nextFrame());
    if (step.type === 'answer') liar.sendFrames(step.frames);
    expect(await liar.rejection()).toMatchObject({ code: 'signature' });
    beta.links.sendToPeer(ALPHA, Uint8Array.of(4));
    expect(await real.next()).toEqual(Uint8Array.of(4));
  });

  it('L2: a peer learns why its link is closed, and its further frames are ignored', async () => {
    const beta = await stage.node('beta');
    const end = await stage.join(beta, { role: 'peer', id: 'alpha' });
    beta.onPeerFrame = (from) => beta.links.closePeer(from, 'invalid signature of a Vote');
    // Sends both frames in one write, so that they arrive together.
    end.socket?.cork();
    for (let i = 0; i < 3; i++) end.send(Uint8Array.of(i));
    end.socket?.uncork();
    expect(await end.closed).toEqual({ code: 1008, reason: 'invalid signature of a Vote' });
    await until(() => !isUp(beta, ALPHA));
    expect(beta.peerFrames).toHaveLength(1);
    expect(beta.log.join('\n')).toContain('invalid signature of a Vote');
  });

  it("L1: a dialer sends nothing to an impostor at its peer's address, and tries again", async () => {
    let calls = 0;
    const received: string[] = [];
    await using beta = await atBeta((ws) => {
      calls++;
      const side = makeAcceptor({ key: 'mallory' });
      ws.on('message', (data: Buffer) => {
        const frame = decodeHandshake(new Uint8Array(data));
        if (!frame.ok) throw new Error(frame.reason);
        received.push(frame.value.kind);
        for (const next of side.receive(frame.value).frames) ws.send(encodeHandshake(next));
      });
    });
    stage.knows('beta', beta.address);
    const alpha = await stage.node('alpha');
    await until(() => calls >= 3);
    expect(isUp(alpha, BETA)).toBe(false);
    expect(new Set(received)).toEqual(new Set(['hello', 'answer']));
    const said = alpha.log.filter((line) => line.includes('does not have that node'));
    expect(said).toHaveLength(1);
  });

  const challenge = {
    kind: 'challenge',
    id: BETA,
    nonce: nonceWithLinkVersion({ nonce: '00'.repeat(32) }),
    epoch: 99 as Epoch,
  } as const;
  it.each<[string, readonly HandshakeFrame[]]>([
    ...HANDSHAKE_REJECT_CODES.map((code): [string, HandshakeFrame[]] => [
      `Reject '${code}'`,
      [{ kind: 'reject', code, reason: 'alpha was removed' }],
    ]),
    ['Turn', [{ kind: 'turn' }]],
    ['Challenge and Epoch', [challenge, { kind: 'epoch', proof: nextProof(epochsAfter({})) }]],
  ])('M1: after a forged %s, a node dials its peer again', async (_, forged) => {
    let calls = 0;
    await using beta = await atBeta((ws) => {
      const [side, isForged] = [makeAcceptor(), calls++ === 0];
      ws.on('message', (data: Buffer) => {
        const frame = decodeHandshake(new Uint8Array(data));
        if (!frame.ok) return;
        for (const next of isForged ? forged : side.receive(frame.value).frames)
          ws.send(encodeHandshake(next));
      });
    });
    stage.knows('beta', beta.address);
    const alpha = await stage.node('alpha');
    await until(() => isUp(alpha, BETA));
    expect(calls).toBe(2);
  });

  it("L1: frames right after a peer's proof are read, however large they are", async () => {
    const news = new Uint8Array(8 * limits.handshakeBytesMax).fill(7);
    await using beta = await atBeta((ws, socket) => {
      const side = makeAcceptor();
      ws.on('message', (data: Buffer) => {
        if (isLinkFrame(data)) return;
        const frame = decodeHandshake(new Uint8Array(data));
        if (!frame.ok) throw new Error(frame.reason);
        const step = side.receive(frame.value);
        // Sends everything in one write, so that it arrives together.
        socket.cork();
        for (const next of step.frames) ws.send(encodeHandshake(next));
        if (step.type === 'accepted') ws.send(news);
        socket.uncork();
      });
    });
    stage.knows('beta', beta.address);
    const alpha = await stage.node('alpha');
    await until(() => alpha.peerFrames.length > 0);
    expect(alpha.peerFrames).toEqual([{ from: BETA, bytes: news }]);
    expect(alpha.connected).toEqual([BETA]);
  });

  it('L2: an unauthenticated peer that sends endless data instead of a proof is disconnected', async () => {
    let ended = 0;
    await using beta = await atBeta((_, socket) => {
      // The header of a binary frame of 4 MiB (RFC 6455, 5.2), and as much of its content as the node accepts.
      socket.write(Uint8Array.of(0x82, 127, 0, 0, 0, 0, 0, 0x40, 0, 0));
      const pour = (): void => {
        while (!socket.destroyed && socket.write(new Uint8Array(65_536)));
      };
      socket.on('drain', pour);
      socket.on('close', () => ended++);
      pour();
    });
    stage.knows('beta', beta.address);
    const alpha = await stage.node('alpha');
    await until(() => ended >= 2);
    expect(alpha.peerFrames).toEqual([]);
    expect(alpha.log.join('\n')).toContain('the handshake exceeds');
  });
});

describe('L2: dialing again', () => {
  it('L2: waits longer for a peer that soon closes its links, but not for one that kept its link', async () => {
    const delays: number[] = [];
    // The dialer's timers cannot be replaced, so a hook observes them.
    const hook = createHook({
      init: (_id, type, _trigger, timer: { _idleTimeout: number; _onTimeout: unknown }) => {
        if (
          type === 'Timeout' &&
          timer._idleTimeout < 1_000 &&
          /dial/u.test(String(timer._onTimeout))
        )
          delays.push(timer._idleTimeout);
      },
    }).enable();
    onTestFinished(() => void hook.disable());
    const clock = new SteppedClock();
    // Starts the dialed nodes before those that dial, so that no dial fails.
    await stage.node('gamma');
    const beta = await stage.node('beta');
    const alpha = await stage.node('alpha', undefined, clock);
    const links = (): number => alpha.connected.filter((peer) => peer === BETA).length;
    for (let count = 1; count <= 4; count++) {
      await until(() => links() === count && isUp(beta, ALPHA));
      beta.links.closePeer(ALPHA, 'rubbish');
      await until(() => !isUp(alpha, BETA));
    }
    await until(() => links() === 5 && isUp(beta, ALPHA));
    clock.pass(REDIAL_BACKOFF.stableMs);
    beta.links.closePeer(ALPHA, 'at last');
    await until(() => links() === 6);
    expect(delays).toEqual([0, 1, 2, 3, 0].map((failures) => dialDelayMs(failures, 0)));
  });
});

describe('L2: bounded queues', () => {
  it('L2: a peer that does not read fills only its own queue', async () => {
    const beta = await stage.node('beta');
    const gamma = await stage.node('gamma');
    const deaf = await stage.join(beta, { role: 'peer', id: 'alpha' });
    await until(() => isUp(beta, GAMMA));
    deaf.ws.pause();
    const frame = new Uint8Array(4 * 1024 * 1024);
    let taken = 0;
    while (beta.links.sendToPeer(ALPHA, frame)) {
      expect(++taken).toBeLessThanOrEqual(64);
      await new Promise(setImmediate);
    }
    expect(taken).toBeGreaterThan(8);
    expect(beta.links.sendToPeer(GAMMA, Uint8Array.of(1))).toBe(true);
    await until(() => gamma.peerFrames.length === 1);

    deaf.ws.resume();
    for (let i = 0; i < taken; i++) expect((await deaf.next())?.length).toBe(frame.length);
    await until(() => beta.links.sendToPeer(ALPHA, Uint8Array.of(2)));
    expect(await deaf.next()).toEqual(Uint8Array.of(2));
  });

  it('L2: the queue of a client that does not read has a limit, and its other connection works', async () => {
    const node = await stage.node('beta');
    const deaf = await stage.join(node);
    deaf.ws.pause();
    const frame = new Uint8Array(1024 * 1024);
    let taken = 0;
    while (node.links.sendToClient(CLIENT, frame) > 0) {
      expect(++taken).toBeLessThanOrEqual(64);
      await new Promise(setImmediate);
    }
    const other = await stage.join(node);
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(3))).toBe(2);
    expect(await other.next()).toEqual(Uint8Array.of(3));
  });

  it('L2: the largest frame goes to a client whose queue is empty', async () => {
    const { node, end } = await stage.client();
    const largest = new Uint8Array(limits.frameBytesMax);
    expect(node.links.sendToClient(CLIENT, largest)).toBe(1);
    // With its frame header, it does not fit twice.
    expect(2 * limits.frameBytesMax).toBe(limits.clientQueueBytesMax);
    expect(node.links.sendToClient(CLIENT, largest)).toBe(0);
    const received = await end.next();
    expect(received?.length).toBe(limits.frameBytesMax);
  });
});

describe('L2: clients', () => {
  it('L2: a malformed frame closes its connection, but no other with the same key', async () => {
    const node = await stage.node('beta');
    const [faulty, honest] = [await stage.join(node), await stage.join(node)];
    faulty.ws.send('text');
    await faulty.closed;
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(1))).toBe(1);
    expect(await honest.next()).toEqual(Uint8Array.of(1));
  });

  it('L2: a client with two connections gets a frame on both, or on the one that is named', async () => {
    const node = await stage.node('beta');
    expect(node.links.isClientConnected(CLIENT)).toBe(false);
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(1))).toBe(0);
    const ends = [await stage.join(node), await stage.join(node)];
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(1))).toBe(2);
    for (const end of ends) expect(await end.next()).toEqual(Uint8Array.of(1));
    ends[1]?.ws.send(Uint8Array.of(9));
    await until(() => node.clientConnections.length === 1);
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(2), node.clientConnections)).toBe(1);
    node.links.sendToClient(CLIENT, Uint8Array.of(3));
    expect(await ends[0]?.next()).toEqual(Uint8Array.of(3));
    expect(await ends[1]?.next()).toEqual(Uint8Array.of(2));
    ends[0]?.ws.close();
    await until(() => node.links.counts.clients === 1);
    expect(node.disconnectedClients).toBe(1);
    node.links.closeClient(CLIENT, 'a malformed request');
    expect(await ends[1]?.closed).toEqual({ code: 1008, reason: 'a malformed request' });
    await until(() => node.disconnectedClients === 2);
    expect(node.links.isClientConnected(CLIENT)).toBe(false);
  });
});

describe('L2: a node detects dead connections', () => {
  it('L2: a node that hung itself does not blame others', async () => {
    const clock = new SteppedClock();
    const beta = await stage.node('beta', undefined, clock);
    const end = await stage.join(beta, { role: 'peer', id: 'alpha' });
    const pinged = new Promise((resolve) => end.ws.once('ping', resolve));
    clock.pass(1_000);
    clock.jump(10 * limits.peerSilenceMs);
    expect(isUp(beta, ALPHA)).toBe(true);
    await pinged;
    end.send(Uint8Array.of(1));
    await until(() => beta.peerFrames.length === 1);
    clock.pass(1_000);
    expect(isUp(beta, ALPHA)).toBe(true);
  });

  it('L2: an end that sends pings but does not read cannot fill the memory with pongs', async () => {
    // With a stopped clock, the node sends no pings and times out no peer, however slow the host is.
    const beta = await stage.node('beta', undefined, new SteppedClock());
    const deaf = await stage.join(beta, { role: 'peer', id: 'alpha' });
    deaf.ws.pause();
    while (beta.links.sendToPeer(ALPHA, new Uint8Array(4 * 1024 * 1024)))
      await new Promise(setImmediate);
    const ping = 'x'.repeat(125);
    let answers = 0;
    // Other pongs contain the time of beta.
    deaf.ws.on('pong', (payload) => (answers += Number(payload.toString() === ping)));
    for (let i = 0; i < 1_000; i++) deaf.ws.ping(ping);
    deaf.send(Uint8Array.of(1));
    await until(() => beta.peerFrames.length === 1);
    deaf.ws.resume();
    while ((await deaf.next())?.length !== 1) beta.links.sendToPeer(ALPHA, Uint8Array.of(9));
    expect(answers).toBe(0);
  });
});
