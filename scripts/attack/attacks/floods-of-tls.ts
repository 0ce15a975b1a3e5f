/** Floods of TLS input that delivers no data, so that no limit on frames sees it (L2). */
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import { assert } from '../../../src/base/assert.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { faultModelOf } from '../../../src/wire/protocol.ts';
import type { OutsiderAttack, OutsiderContext } from '../attack.ts';
import {
  expectFrame,
  freshNonce,
  sendHandshakeFrame,
  signFunctionFor,
  signHandshakeProof,
} from '../attacker/handshake.ts';
import { RawLink } from '../attacker/link.ts';
import {
  floodSourceAddress,
  runAtRate,
  runningTargetNodes,
  sleepUnlessStopped,
  targetNodeOf,
  untilAttackEnds,
  type TargetNode,
} from '../attacker/pace.ts';
import { hostAndPortOf, openSocket } from '../attacker/socket.ts';
import {
  acceptRawTls,
  certificateChain,
  dialRawTls,
  endlessHello,
  type RawTlsLink,
  type RecordWriter,
} from '../attacker/tls-floods.ts';

/** For each node. It admits fewer connections from one network. */
const STRANGER_PACE = { perSecond: 10, atOnce: 24 } as const;
/** Just less than the longest ClientHello that OpenSSL waits for. */
const HELLO_BYTES = 16 * 2 ** 20;
/** About 0.3 s for the dialer. The longest chain takes a second, which is a limit in docs/fault-model.md. */
const CHAIN_LENGTH = 30;
/** How long the member floods one connection. It then ends it, so that its dialer gets every kind of input. */
const FLOOD_MS = 4_000;
/** Pongs that nobody asked for, which a WebSocket ignores (RFC 6455, 5.5.3). */
const PONGS = Buffer.from('8a00'.repeat(50), 'hex');

interface RecordFlood {
  readonly what: string;
  /** Makes the next part. Each part fills at least one read of the receiver. */
  readonly make: (records: RecordWriter) => Buffer;
}

const KEY_UPDATES: RecordFlood = { what: 'key updates', make: (out) => out.keyUpdates(2_500) };
const TICKETS: RecordFlood = { what: 'session tickets', make: (out) => out.tickets(60_000) };
const EMPTY_RECORDS: RecordFlood = {
  what: 'empty records',
  make: (out) => out.dataAmongEmptyRecords(PONGS),
};

/** The attacker's open connections. They end with the attack. */
class FloodSockets {
  readonly #stop: AbortSignal;
  readonly #open = new Set<Socket>();

  constructor(stop: AbortSignal) {
    this.#stop = stop;
    stop.addEventListener('abort', () => this.#open.forEach((socket) => socket.destroy()));
  }

  add(socket: Socket): Socket {
    this.#open.add(socket.once('close', () => this.#open.delete(socket)));
    socket.on('error', () => socket.destroy());
    return this.#stop.aborted ? socket.destroy() : socket;
  }
}

/** Resolves when the system has taken the bytes, or the connection has ended. */
function send(socket: Socket, bytes: Buffer): Promise<void> {
  // A write may complete at once. Other connections must get their turn all the same.
  return new Promise((resolve) => void socket.write(bytes, () => setImmediate(resolve)));
}

async function sendUntilClosed({ tcp, records }: RawTlsLink, { make }: RecordFlood): Promise<void> {
  while (!tcp.destroyed) await send(tcp, make(records));
}

/** Floods as few nodes as it takes to stop all writes, beginning with the first leader (E1). */
async function floodAsStranger(outside: OutsiderContext): Promise<void> {
  const { protocol, stop, did, missed } = outside;
  const nodes = runningTargetNodes(outside);
  const targets = nodes.slice(0, faultModelOf(protocol)(nodes.length) + 1);
  const sockets = new FloodSockets(stop);
  const hello = endlessHello(HELLO_BYTES);
  let handshakes = 0;
  const sendHello = async ({ address }: TargetNode, from: string): Promise<void> => {
    const socket = sockets.add(openSocket({ address }, from));
    did('endless ClientHellos in tiny and empty records');
    await send(socket, hello);
    socket.destroy();
  };
  const sendKeyUpdates = async ({ address }: TargetNode, localAddress: string): Promise<void> => {
    const link = await dialRawTls(hostAndPortOf(address), { localAddress });
    if (link === null) return;
    sockets.add(link.tcp);
    handshakes++;
    did(`connections with ${KEY_UPDATES.what}`);
    await sendUntilClosed(link, KEY_UPDATES);
  };
  await Promise.all(
    targets.map((target) =>
      // Key updates cost the attacker as much as the node, so most connections get the other input.
      runAtRate(stop, STRANGER_PACE, (number) =>
        (number % 8 === 0 ? sendKeyUpdates : sendHello)(target, floodSourceAddress(number)),
      ),
    ),
  );
  if (handshakes === 0) missed('no node completed TLS with the attacker');
}

/** Completes the member's side of the link's handshake (L1). Returns false if the dialer gives up first. */
async function authenticate(tls: RawTlsLink, id: NodeId, secretKey: Uint8Array): Promise<boolean> {
  const http = createHttpServer();
  const upgrading = once(http, 'upgrade') as Promise<[IncomingMessage]>;
  http.emit('connection', tls.data);
  const [request] = (await Promise.race([upgrading, tls.closed])) ?? [];
  if (request === undefined) return false;
  const opening = new Promise<RawLink>((resolve) =>
    new WebSocketServer({ noServer: true }).handleUpgrade(request, tls.data, Buffer.of(), (ws) =>
      resolve(new RawLink(ws, tls.secure)),
    ),
  );
  const link = await Promise.race([opening, tls.closed]);
  if (link === undefined) return false;
  const hello = await expectFrame(link, 'hello');
  if ('type' in hello) return false;
  const challenge = { kind: 'challenge', id, nonce: freshNonce(), epoch: hello.epoch } as const;
  sendHandshakeFrame(link, challenge);
  if ('type' in (await expectFrame(link, 'answer'))) return false;
  const sign = signFunctionFor(secretKey);
  const signature = signHandshakeProof(link, 'acceptor', hello, challenge, sign);
  sendHandshakeFrame(link, { kind: 'welcome', signature });
  // A node sends a frame only on a link that it has accepted.
  return (await link.next(FLOOD_MS)) !== null;
}

/** Listens at the member's address, and answers each dial of a node with the next kind of input. */
async function floodAsMember(outside: OutsiderContext): Promise<void> {
  const { addresses, memberKeys, random, stop, did } = outside;
  const [member] = memberKeys;
  assert(member !== undefined, 'the attacker has the key of a member');
  const [plainChain, costlyChain] = [certificateChain(1), certificateChain(CHAIN_LENGTH)];
  const afterHandshake = (flood: RecordFlood) => async (tcp: Socket) => {
    const link = await acceptRawTls(tcp, plainChain);
    if (link === null || !(await authenticate(link, ...member))) return;
    did(`authenticated links with ${flood.what}`);
    await sendUntilClosed(link, flood);
  };
  const answers: readonly ((tcp: Socket) => Promise<void>)[] = [
    afterHandshake(TICKETS),
    async (tcp) => {
      if ((await acceptRawTls(tcp, costlyChain)) !== null) did('costly certificate chains');
    },
    afterHandshake(KEY_UPDATES),
    async (tcp) => {
      const link = await acceptRawTls(tcp, plainChain);
      if (link === null) return;
      did(`${TICKETS.what} in place of a handshake`);
      await sendUntilClosed(link, TICKETS);
    },
    afterHandshake(EMPTY_RECORDS),
  ];
  const nodeHosts = [...addresses.values()].map((address) => hostAndPortOf(address).host);
  const sockets = new FloodSockets(stop);
  const served: Promise<unknown>[] = [];
  const first = random.below(answers.length);
  const server = createServer((tcp) => {
    // The lab's clients share the process that measures, and it would take their flood for a stall of the machine.
    if (!nodeHosts.includes(tcp.remoteAddress ?? '')) return void tcp.destroy();
    const answer = answers[(first + served.length) % answers.length];
    assert(answer !== undefined, 'there is an answer');
    const done = answer(sockets.add(tcp));
    served.push(done);
    void Promise.race([done, sleepUnlessStopped(stop, FLOOD_MS)]).finally(() => tcp.destroy());
  });
  await once(server.listen(hostAndPortOf(targetNodeOf(outside, member[0]).address)), 'listening');
  await untilAttackEnds(stop);
  server.close();
  await Promise.all(served);
}

export const TLS_FLOOD_ATTACKS: readonly OutsiderAttack[] = [
  {
    name: 'tls-flood',
    tries:
      'sends f+1 nodes TLS input without data, on as many connections as they accept: a ClientHello that never ends, in tiny and empty records, and key updates',
    holds:
      'a node closes a connection after a few key updates, or when it reads far more bytes than its data explains (L2: tlsMessagesMax, tlsExcessBytesMax)',
    by: 'outsider',
    act: floodAsStranger,
  },
  {
    name: 'member-tls-flood',
    tries:
      'a member answers the nodes that dial it with costly certificate chains, and with session tickets, key updates and empty records without end',
    holds:
      'a node closes a connection whose TLS input is costly, and then does not dial that member for a while (L2: tlsMessagesMax, tlsExcessBytesMax, tlsDialPauseMsMax)',
    by: 'outsider',
    hasMembers: true,
    // Nodes dial with TLS only in an encrypted cluster.
    needsLinks: 'encrypted',
    act: floodAsMember,
  },
];
