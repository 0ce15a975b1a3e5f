/** L1, L2: an end that has not authenticated can neither make a node throw nor get past its limits. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, it } from 'vitest';
import { ALPN_WITHOUT_CERTIFICATES } from '../../src/network/tls/channel.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once, until } from '../support/wait.ts';
import { initiator, useNetworkFixture, type NetworkFixture } from './harness.ts';

let stage: NetworkFixture;
useNetworkFixture((fixture) => (stage = fixture));

it('L2: a node reads no second request after one that leaves the connection open', async () => {
  const { links } = await stage.node('gamma');
  const socket = connect(links.address.port, '127.0.0.1').on('error', () => undefined);
  const request = 'GET / HTTP/1.1\r\nHost: x\r\nExpect: nothing\r\n\r\n';
  let answers = '';
  socket.on('data', (chunk) => (answers += String(chunk))).write(request);
  await until(() => answers !== '');
  socket.end(request.repeat(100));
  await until(() => socket.closed);
  expect(answers.match(/HTTP\/1\.1/gu)).toHaveLength(1);
});

it('L1: a node tells apart two connections from one port to two of its addresses', async ({
  skip,
}) => {
  skipWithout(skip, 'loopback addresses besides 127.0.0.1');
  const node = await stage.node('gamma', { host: '0.0.0.0', port: 0 });
  const { port } = node.links.address;
  const dial = (host: string, localPort = 0): Socket =>
    connect({ host, port, localAddress: '127.0.0.1', localPort });
  const open = (socket: Socket): ReturnType<NetworkFixture['open']> =>
    stage.open(node, true, { createConnection: () => socket });
  const plain = dial('127.0.0.1');
  const first = await open(plain);
  const socket = dial('127.0.0.2', plain.localPort);
  await once(socket, 'connect');
  const second = await open(
    connectTls({ socket, ALPNProtocols: [ALPN_WITHOUT_CERTIFICATES], rejectUnauthorized: false }),
  );
  for (const end of [second, first]) {
    end.sendFrames([{ kind: 'turn' }, initiator(node).hello]);
    expect(await end.rejection()).toMatchObject({ code: 'malformed' });
  }
});
