import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { openEtcdListener, type EtcdListener } from '../../../src/etcd/api/net/listener.ts';
import type { Endpoint } from '../../../src/etcd/api/ports.ts';
import { skipWithout } from '../../support/capabilities.ts';
import { disableIpv6 } from '../../support/no-ipv6.ts';

let found: readonly string[] = [];

const protocol = { accept: () => undefined, leave: () => undefined, close: () => undefined };

function open(...places: readonly Omit<Endpoint, 'isSecure'>[]): Promise<EtcdListener> {
  return openEtcdListener(
    { endpoints: places.map((place) => ({ ...place, isSecure: false })), secure: null },
    {
      http1: protocol,
      http2: protocol,
      enter: () => true,
      log: () => undefined,
      resolve: () => Promise.resolve(found),
    },
  );
}

function reaches(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    socket.once('connect', () => socket.destroy());
  });
}

const portOf = (address = ''): number => Number(address.split(':').at(-1));

test('the server listens at all local addresses of a host name', async ({ skip }) => {
  skipWithout(skip, 'loopback addresses besides 127.0.0.1');
  found = ['127.0.0.1', '127.0.0.2', '127.0.0.1', '::1'];
  const listener = await open({ host: 'localhost', port: 0 });
  const port = portOf(listener.addresses[0]);
  expect(listener.addresses).toEqual([`localhost:${port}`]);
  expect(await Promise.all(['127.0.0.1', '127.0.0.2'].map((host) => reaches(host, port)))).toEqual([
    true,
    true,
  ]);
  await listener.close();
  expect(await reaches('127.0.0.1', port)).toBe(false);
});

test('a kernel without IPv6 does not keep the server from listening on localhost', async () => {
  disableIpv6();
  found = ['::1', '127.0.0.1'];
  const listener = await open({ host: 'localhost', port: 0 });
  expect(await reaches('127.0.0.1', portOf(listener.addresses[0]))).toBe(true);
  await listener.close();
});

test('W14: a local host name that also has a foreign address opens no port', async () => {
  found = ['0.0.0.0'];
  await expect(open({ host: 'localhost', port: 0 })).rejects.toMatchObject({
    place: 'localhost:0',
  });
});

test('W20: a client that is asked to leave and connects again is refused, and not reset', async () => {
  const places = [{ host: '127.0.0.1', port: 0, isSecure: false }];
  const again: Promise<boolean>[] = [];
  const leave = () => void again.push(reaches('127.0.0.1', portOf(listener.addresses[0])));
  const http = { ...protocol, leave };
  const listener = await openEtcdListener(
    { endpoints: places, secure: null },
    {
      http1: http,
      http2: http,
      enter: (socket) => socket.destroy().readable,
      log: () => undefined,
    },
  );
  await listener.leave();
  expect(await Promise.all(again)).toEqual([false, false]);
});

test('several addresses are opened together, or none', async ({ skip }) => {
  skipWithout(skip, 'loopback addresses besides 127.0.0.1');
  const both = await open({ host: '127.0.0.1', port: 0 }, { host: '127.0.0.2', port: 0 });
  const [first, second] = both.addresses.map(portOf);
  expect(await reaches('127.0.0.1', first ?? 0)).toBe(true);
  expect(await reaches('127.0.0.2', second ?? 0)).toBe(true);
  const taken = { host: '127.0.0.2', port: second ?? 0 };
  const half = open({ host: '127.0.0.3', port: first ?? 0 }, taken);
  await expect(half).rejects.toMatchObject({ code: 'EADDRINUSE', place: `127.0.0.2:${second}` });
  expect(await reaches('127.0.0.3', first ?? 0)).toBe(false);
  await both.close();
});
