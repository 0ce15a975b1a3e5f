/** Both ends of a connection on loopback, until the test ends. */
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { encryptedDialOptions, startTls } from '../../src/network/tls/channel.ts';
import { createTlsServerWithoutCerts } from '../../src/network/tls/key-auth-server.ts';
import { once } from '../support/wait.ts';
import { listenOnLoopback } from './harness.ts';

interface SocketPair {
  readonly dialed: Socket;
  readonly accepted: Socket;
}

/** Returns the port of a proxy in front of `port`. */
type OpenProxy = (port: number) => Promise<number>;

export async function openSocketPair(isSecure = false, via?: OpenProxy): Promise<SocketPair> {
  const server = isSecure
    ? createTlsServerWithoutCerts(() => undefined)
    : createServer({ allowHalfOpen: true });
  const { host, port } = await listenOnLoopback(server);
  const tcp = connect({ host, port: (await via?.(port)) ?? port, noDelay: true });
  const dialed = isSecure ? startTls(encryptedDialOptions(), tcp, host) : tcp;
  const [accepted] = (await once(server, isSecure ? 'secureConnection' : 'connection')) as [Socket];
  server.close();
  for (const end of [dialed, accepted]) {
    end.on('error', () => undefined);
    onTestFinished(() => void end.destroy());
  }
  return { dialed, accepted };
}

/** `ws` is the accepting end. */
export async function openWebSocketPair(
  isSecure = false,
  via?: OpenProxy,
): Promise<SocketPair & { readonly ws: WebSocket }> {
  const pair = await openSocketPair(isSecure, via);
  const server = createHttpServer();
  const connected = once(new WebSocketServer({ server }), 'connection');
  server.emit('connection', pair.accepted);
  await once(new WebSocket('ws://127.0.0.1/', { createConnection: () => pair.dialed }), 'open');
  const [ws] = (await connected) as [WebSocket];
  return { ...pair, ws };
}

/** A client's binary frame of less than 64 KiB, with a header of eight bytes. */
export function frameOf(payload: Uint8Array, isLast = true): Buffer {
  const head = Buffer.of(isLast ? 0x82 : 0x02, 0xfe, 0, 0, 1, 1, 1, 1);
  head.writeUInt16BE(payload.length, 2);
  return Buffer.concat([head, payload.map((byte) => byte ^ 1)]);
}
