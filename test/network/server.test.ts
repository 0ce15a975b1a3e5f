import { describe, expect, it, onTestFinished } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { toListenError } from '../../src/network/address.ts';
import { until } from '../support/wait.ts';
import {
  initiator,
  sendRawText,
  useNetworkFixture,
  type TestWebSocket,
  type NetworkFixture,
  type NetworkTestNode,
} from './harness.ts';
import { CLIENT, SteppedClock, sha256 } from '../../scripts/lib/fixtures/handshakes.ts';

/** The number of attempts that one address may make at once. */
const FLOOD = Math.ceil(limits.unauthenticatedMax / 3);

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

/** Connects alpha and gamma from the address of the test, so that no peer is missing there. */
async function joinPeers(beta: NetworkTestNode): Promise<TestWebSocket> {
  await stage.join(beta, { role: 'peer', id: 'gamma' });
  return stage.join(beta, { role: 'peer', id: 'alpha' });
}

describe('L1: the port refuses unknown peers', () => {
  it('L1: an end that does not belong to the cluster gets a Reject, and no challenge', async () => {
    const node = await stage.node('beta');
    const end = await stage.open(node);
    end.sendFrame(initiator(node, { id: sha256('stranger') }).hello);
    expect(await end.rejection()).toMatchObject({ code: 'unknown-id' });
    expect((await end.closed).reason).toContain('unknown-id');
    expect(node.connected).toEqual([]);
  });

  it('L1: each link has its own challenge', async () => {
    const node = await stage.node('beta');
    const challenge = async (): Promise<unknown> => {
      const end = await stage.open(node);
      end.sendFrame(initiator(node).hello);
      return end.nextFrame();
    };
    expect(await challenge()).not.toEqual(await challenge());
  });

  it.each<[string, string | Uint8Array]>([
    ['text', '{"hello":"node"}'],
    ['rubbish', Uint8Array.of(9, 9, 9)],
    ['a frame over the bound', new Uint8Array(limits.handshakeFrameBytesMax + 1)],
  ])('L1: %s in a handshake is malformed', async (_, data) => {
    const node = await stage.node('beta');
    const end = await stage.open(node);
    end.ws.send(data);
    expect(await end.rejection()).toMatchObject({ code: 'malformed' });
    expect(node.clientFrames).toEqual([]);
  });

  it('L1: before its proof, an end may send little, whatever size its frame announces', async () => {
    const node = await stage.node('beta');
    const end = await stage.open(node);
    // A frame of this size is allowed later, and this one never ends, so only the raw bytes can reveal it.
    end.ws.send(new Uint8Array(100_000), { fin: false });
    expect(await end.rejection()).toMatchObject({ code: 'malformed' });
  });

  it('L1: a frame beyond the largest size closes a proven link before it is read', async () => {
    const { node, end } = await stage.client();
    end.send(new Uint8Array(limits.frameBytesMax + 1));
    expect((await end.closed).code).toBe(1009);
    await until(() => node.disconnectedClients === 1);
    expect(node.clientFrames).toEqual([]);
  });

  it('L2: a frame in too many fragments closes a proven link', async () => {
    const { node, end } = await stage.client();
    const send = (pieces: number): void => {
      for (let at = 1; at <= pieces; at++) end.ws.send(Uint8Array.of(1), { fin: at === pieces });
    };
    send(limits.fragmentsMax);
    await until(() => node.clientFrames.length === 1);
    send(limits.fragmentsMax + 1);
    expect(await end.closed).toMatchObject({ code: 1008 });
    expect(node.clientFrames).toHaveLength(1);
  });

  it('L1: a text frame closes a proven link', async () => {
    const { node, end } = await stage.client();
    end.ws.send('put a 1');
    expect(await end.closed).toMatchObject({ code: 1008 });
    expect(node.clientFrames).toEqual([]);
  });

  it('L1: an end with a slow handshake gets a reason, and is disconnected', async () => {
    const clock = new SteppedClock();
    const node = await stage.node('beta', undefined, clock);
    const end = await stage.open(node);
    end.sendFrame(initiator(node).hello);
    await end.nextFrame();
    // The same holds for ends that send nothing, or only a part of the request for a WebSocket.
    const cut = ['', 'GET / HTTP/1.1\r\nHost: x\r\n'].map((text) => sendRawText(node, text));
    await until(() => node.links.counts.unauthenticated >= 3);
    clock.pass(limits.slowHandshakeMs - 1_000);
    expect(node.links.counts.unauthenticated).toBe(3);
    clock.pass(1_000);
    expect(await end.rejection()).toMatchObject({ code: 'timeout' });
    await Promise.all(cut);
    await until(() => node.links.counts.unauthenticated === 0);
  });

  it('L2: when many unauthenticated peers are connected, slow handshakes time out earlier', async () => {
    const clock = new SteppedClock();
    const node = await stage.node('beta', undefined, clock);
    const many = limits.unauthenticatedMax + 1;
    const cut = Array.from({ length: many }, () => sendRawText(node, ''));
    await until(() => node.links.counts.unauthenticated >= many);
    clock.pass(limits.handshakeTimeoutMs - 1_000);
    expect(node.links.counts.unauthenticated).toBe(many);
    clock.pass(1_000);
    await Promise.all(cut);
  });
});

describe('L2: connection slots', () => {
  it('L2: beyond the limit of its key a client is refused, and its address is not charged', async () => {
    const { connectionsPerClientMax } = limits;
    onTestFinished(() => void Object.assign(limits, { connectionsPerClientMax }));
    Object.assign(limits, { connectionsPerClientMax: 2 });
    const node = await stage.node('beta');
    const admitted = [await stage.join(node), await stage.join(node)];
    for (let i = 0; i < limits.unauthenticatedMax; i++)
      await expect(stage.join(node)).rejects.toThrow(/limit of [\d,]+ connections/u);
    expect(node.links.sendToClient(CLIENT, Uint8Array.of(7))).toBe(2);
    for (const end of admitted) expect(await end.next()).toEqual(Uint8Array.of(7));
  });
});

describe('L2: an address that misbehaves, and other parties that share it', () => {
  it.each([
    ['no HTTP', 'put a 1\r\n\r\n'],
    ['HTTP that asks for a page', 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'],
    [
      'an upgrade that is none',
      'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\r\n',
    ],
  ])('L2: an end that endlessly sends %s has to wait, too', async (_, text) => {
    const node = await stage.node('beta', undefined, new SteppedClock());
    const clients = await stage.join(node);
    await joinPeers(node);
    for (let i = 0; i < FLOOD; i++) await sendRawText(node, text);
    await expect(stage.open(node)).rejects.toThrow(/socket hang up|ECONNRESET/u);
    clients.send(Uint8Array.of(1));
    await until(() => node.clientFrames.length === 1);
  });

  it('L2: does not keep out a missing peer, because it may be the one that connects', async () => {
    const node = await stage.node('beta', undefined, new SteppedClock());
    const flood = async (): Promise<void> => {
      for (let i = 0; i < FLOOD + 5; i++) await sendRawText(node, 'x\r\n\r\n');
    };
    await flood();
    const alpha = await joinPeers(node);
    // An address from which an end has authenticated has its own quota.
    await flood();
    await expect(stage.open(node)).rejects.toThrow(/socket hang up|ECONNRESET/u);
    alpha.ws.terminate();
    await until(() => node.links.peers().get('alpha' as NodeId)?.connected === false);
    await stage.join(node, { role: 'peer', id: 'alpha' });
  });
});

describe('L2: an end with a key', () => {
  it('L2: gets no link while it exceeds its rate limit, and its address counts as the source of a flood', async () => {
    // The node's clock is stopped, so no rate limit recovers.
    const node = await stage.node('beta', undefined, new SteppedClock());
    await joinPeers(node);
    node.holdsMs = 1;
    for (let i = 0; i < FLOOD; i++)
      await expect(stage.join(node)).rejects.toThrow(
        'too-many-connections: this key has exceeded its rate limit',
      );
    await expect(stage.open(node)).rejects.toThrow(/socket hang up|ECONNRESET/u);
  });
});

describe('addresses at which a node cannot listen', () => {
  it('a port that is taken', async () => {
    const { port } = (await stage.node('alpha')).links.address;
    const second = stage.node('beta', { host: '127.0.0.1', port });
    await expect(second).rejects.toMatchObject({
      name: 'ListenError',
      code: 'address-in-use',
      message: `127.0.0.1:${port} is taken by another process`,
    });
  });

  it('an address of another host', async () => {
    const elsewhere = stage.node('beta', { host: '192.0.2.1', port: 0 });
    await expect(elsewhere).rejects.toMatchObject({ code: 'address-not-available' });
  });

  it.each([
    ['EACCES', 'permission-denied'],
    ['ENOTFOUND', 'address-not-available'],
    ['EIO', 'listen-failed'],
  ])('the error that the system calls %s', (code, ours) => {
    const error = toListenError('host:80', Object.assign(new Error('x'), { code }));
    expect(error).toMatchObject({ code: ours, address: 'host:80' });
  });
});
