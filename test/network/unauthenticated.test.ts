/** Tests what an end may send before its proof: one request for a WebSocket, and its part of the handshake. */
import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { once, until } from '../support/wait.ts';
import { sendRawText, useNetworkFixture, type NetworkFixture } from './harness.ts';

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

describe('L1: before its proof', () => {
  it('L1: a ping before the handshake gets no pong', async () => {
    const node = await stage.node('beta');
    const end = await stage.open(node);
    end.ws.on('pong', () => expect.fail('a pong'));
    for (let i = 0; i < 100; i++) end.ws.ping();
    expect(await end.rejection()).toMatchObject({ code: 'malformed' });
  });

  it('L1: an unauthenticated peer that sends more before the first answer gets none', async () => {
    const node = await stage.node('beta');
    const said: Buffer[] = [];
    const ask = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
    await sendRawText(node, ask.repeat(1_000), (chunk) => said.push(chunk));
    await sendRawText(
      node,
      `GET / HTTP/1.1\r\nX: ${'x'.repeat(limits.handshakeBytesMax)}`,
      (chunk) => said.push(chunk),
    );
    expect(said).toEqual([]);
    await sendRawText(node, ask, (chunk) => said.push(chunk));
    expect(Buffer.concat(said).toString()).toMatch(/^HTTP\/1.1 426 /u);
  });

  it('L1: a request may arrive in any chunks, and a peer that leaves before its end is forgotten', async () => {
    const node = await stage.node('beta');
    const ask = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
    for (const at of [1, ask.length - 3, ask.length - 1]) {
      const socket = connect(node.links.address.port, '127.0.0.1');
      socket.write(ask.slice(0, at));
      await new Promise((resolve) => setTimeout(resolve, 5));
      socket.write(ask.slice(at));
      const [answer] = (await once(socket, 'data')) as [Buffer];
      expect(answer.toString()).toMatch(/^HTTP\/1.1 426 /u);
      socket.destroy();
    }
    const leaver = connect(node.links.address.port, '127.0.0.1');
    leaver.end('GET / HTTP/1.1\r\n');
    await once(leaver, 'close');
    await until(() => node.links.counts.unauthenticated === 0);
  });
});
