/**
 * The attacker listens at the address of a member that does not run, so nodes that dial the member reach the attacker.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Server, Socket } from 'node:net';
import { WebSocketServer, type WebSocket } from 'ws';
import { assert } from '../../../src/base/assert.ts';
import { limits } from '../../../src/base/limits.ts';
import type { HelloFrame } from '../../../src/consensus/model/handshake.ts';
import { createTlsServerWithoutCerts } from '../../../src/network/tls/key-auth-server.ts';
import type { OutsiderContext } from '../attack.ts';
import { expectFrame, isHandshake } from './handshake.ts';
import { RawLink } from './link.ts';
import { targetNodeOf, type TargetNode } from './pace.ts';
import { hostAndPortOf, type Endpoint } from './socket.ts';

/** The most open links. The attacker closes further ones. */
const LINKS_MAX = 64;
/** How long a caller may take to close the link after a failed handshake. */
const HANG_UP_MS = 2_000;

export class ImpostorListener implements AsyncDisposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #links = new Set<RawLink>();

  private constructor({ isEncrypted }: Endpoint, arrived: (link: RawLink) => void) {
    const http = createServer();
    // Callers check no certificate in an encrypted cluster (L1), so anybody can complete TLS with them.
    this.#server =
      isEncrypted === true
        ? createTlsServerWithoutCerts((socket) => http.emit('connection', socket))
        : http;
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    });
    const upgrader = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: limits.frameBytesMax,
    });
    http.on('upgrade', (request, socket, head) =>
      upgrader.handleUpgrade(request, socket, head, (ws: WebSocket) => {
        if (this.#links.size >= LINKS_MAX) return ws.terminate();
        const link = new RawLink(ws, request.socket);
        this.#links.add(link);
        ws.once('close', () => this.#links.delete(link));
        arrived(link);
      }),
    );
  }

  /** Listens in the place of the impersonated node. */
  static async open(place: Endpoint, arrived: (link: RawLink) => void): Promise<ImpostorListener> {
    const listener = new ImpostorListener(place, arrived);
    await once(listener.#server.listen(hostAndPortOf(place.address)), 'listening');
    return listener;
  }

  /** Stops listening, and closes every connection. */
  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    await Promise.all([...this.#links].map((link) => link.close()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

/**
 * Impersonates the member whose key was stolen until `attack` is over. `greet` answers each caller without that key,
 * and returns a name for the attempt if the report needs one. After that, the caller may send only handshake frames
 * (L1).
 */
export async function impersonateMember(
  outside: OutsiderContext,
  greet: (caller: RawLink, hello: HelloFrame, place: TargetNode) => Promise<string | null>,
  attack: (place: TargetNode) => Promise<void>,
): Promise<void> {
  const [node] = outside.memberKeys.keys();
  assert(node !== undefined, 'a member is down');
  const place = targetNodeOf(outside, node);
  let greeted = 0;
  const serve = async (caller: RawLink): Promise<void> => {
    const hello = await expectFrame(caller, 'hello');
    if ('type' in hello) return caller.close();
    greeted++;
    const what = await greet(caller, hello, place);
    caller.listen((frame) => {
      if (!isHandshake(frame))
        outside.broke(`${hello.id} sent data (kind ${frame[1]}) to an unauthenticated peer`);
    });
    const reaction = (await caller.end(HANG_UP_MS)) === null ? 'waits for more' : 'hung up';
    if (what !== null) outside.did(`${what}: the ${hello.role} ${reaction}`);
    await caller.close();
  };
  const served: Promise<void>[] = [];
  await using _ = await ImpostorListener.open(place, (caller) => served.push(serve(caller)));
  await attack(place);
  await Promise.all(served);
  if (greeted === 0) outside.missed('no caller began a handshake with the attacker');
}
