import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { listenOnAllAddresses } from '../../src/network/listen.ts';
import { skipWithout } from '../support/capabilities.ts';
import { disableIpv6 } from '../support/no-ipv6.ts';

test('a server answers at every address of its name, until it is closed', async ({ skip }) => {
  skipWithout(skip, 'loopback addresses besides 127.0.0.1');
  const server = createServer((_, response) => response.end('here'));
  const resolve = (): Promise<readonly string[]> =>
    Promise.resolve(['127.0.0.1', '127.0.0.2', '192.0.2.77']);
  await listenOnAllAddresses(server, { host: 'localhost', port: 0 }, resolve);
  const { port } = server.address() as AddressInfo;
  const ask = async (host: string): Promise<string> => {
    const headers = { connection: 'close' };
    return (await fetch(`http://${host}:${port}/`, { headers })).text();
  };
  expect(await Promise.all(['127.0.0.1', '127.0.0.2'].map(ask))).toEqual(['here', 'here']);
  await new Promise((closed) => server.close(closed));
  await expect(ask('127.0.0.2')).rejects.toThrow();
});

test('a kernel without IPv6 does not keep a server from listening on localhost', async () => {
  disableIpv6();
  const server = createServer();
  const resolve = (): Promise<readonly string[]> => Promise.resolve(['127.0.0.1', '::1']);
  await listenOnAllAddresses(server, { host: 'localhost', port: 0 }, resolve);
  expect(server.address()).toMatchObject({ address: '127.0.0.1' });
  await new Promise((closed) => server.close(closed));
});
