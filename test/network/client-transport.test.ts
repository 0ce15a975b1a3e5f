import { createServer, type AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import { once } from '../support/wait.ts';

test('L6: a copy of a new connection does not wait for ever, so its dial can time out', async () => {
  await using server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ignore = (): void => undefined;
  const events = { opened: ignore, received: ignore, closed: ignore };
  const connection = createNodeTransport()(address, events, 'n1', false);
  const [isWaiting, copy] = [connection.isWaiting, { ...connection }];
  connection.close();
  expect([isWaiting, copy.isWaiting, copy.isResolving]).toEqual([true, undefined, undefined]);
});
