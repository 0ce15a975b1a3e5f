/** TLS connections on loopback, one of whose ends makes its own records. They last until the test ends. */
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';
import { WebSocketServer, type WebSocket } from 'ws';
import {
  acceptRawTls,
  certificateChain,
  dialRawTls,
  type RawTlsLink,
  type TlsIdentity,
} from '../../../scripts/attack/attacker/tls-floods.ts';
import type { Address } from '../../../src/network/address.ts';
import { encryptedDialOptions, startTls } from '../../../src/network/tls/channel.ts';
import { createTlsServerWithoutCerts } from '../../../src/network/tls/key-auth-server.ts';
import { once } from '../../support/wait.ts';
import { listenOnLoopback } from '../harness.ts';

interface RawPair {
  /** The honest end, and the socket beneath it. */
  readonly secure: TLSSocket;
  readonly tcp: Socket;
  readonly raw: RawTlsLink;
}

export async function listenUntilTestEnds(accept: (tcp: Socket) => unknown): Promise<Address> {
  const sockets: Socket[] = [];
  const server = createServer((tcp) => {
    sockets.push(tcp.on('error', () => undefined));
    accept(tcp);
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return listenOnLoopback(server);
}

export async function dialRaw(address: Address, identity?: TlsIdentity): Promise<RawTlsLink> {
  const raw = await dialRawTls(address, identity);
  if (raw === null) throw new Error('the connection ended during its TLS handshake');
  onTestFinished(() => void raw.tcp.destroy());
  return raw;
}

export async function acceptRawDialer(): Promise<RawPair> {
  const server = createTlsServerWithoutCerts(() => undefined);
  const [accepted, secured] = [once(server, 'connection'), once(server, 'secureConnection')];
  const raw = await dialRaw(await listenUntilTestEnds((tcp) => server.emit('connection', tcp)));
  const [[tcp], [secure]] = [(await accepted) as [Socket], (await secured) as [TLSSocket]];
  return { tcp, secure: secure.on('error', () => undefined), raw };
}

export async function dialRawAcceptor(identity = certificateChain(1)): Promise<RawPair> {
  const links: Promise<RawTlsLink | null>[] = [];
  const address = await listenUntilTestEnds((tcp) => links.push(acceptRawTls(tcp, identity)));
  const tcp = connect(address);
  const secure = startTls(encryptedDialOptions(), tcp, address.host).on('error', () => undefined);
  await once(secure, 'secureConnect');
  return { tcp, secure, raw: (await links[0]) as RawTlsLink };
}

/** Accepts the dialer's request for a WebSocket. */
export function acceptUpgrade({ data }: RawTlsLink): Promise<WebSocket> {
  const server = createHttpServer();
  return new Promise((resolve) => {
    new WebSocketServer({ server }).on('connection', (ws) =>
      resolve(ws.on('error', () => undefined)),
    );
    server.emit('connection', data);
  });
}
