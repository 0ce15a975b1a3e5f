/** Floods with a stolen client key: the most expensive requests that the client's rights allow, and malformed ones. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { concatBytes, toHex, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { STATEMENT_CODE } from '../../../src/consensus/model/signing.ts';
import {
  encodeCommand,
  type KeyValueCommand,
  type KeyValueOperation,
} from '../../../src/key-value/command.ts';
import { encodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { openClient } from '../../../src/network/client-transport.ts';
import { parseStatusReport } from '../../../src/wire/report.ts';
import type { OutsiderAttack, OutsiderContext } from '../attack.ts';
import { FaultyClient } from '../attacker/client.ts';
import { smallOrderSigner } from '../attacker/small-order-signer.ts';
import { binaryFrame, hostileFrames } from '../attacker/frames.ts';
import { signFunctionFor, type SignFunction } from '../attacker/handshake.ts';
import type { RawLink } from '../attacker/link.ts';
import {
  runRoundRobin,
  runningTargetNodes,
  sleepUnlessStopped,
  type TargetNode,
} from '../attacker/pace.ts';

const READS_PER_SECOND = 400;
/** Frames to each node. At 4 MiB each, these are 32 MiB a second, or a quarter of a gigabit. */
const GIANTS_PER_SECOND = 8;
const PINGS_PER_SECOND = 2_000;
const FRAGMENTS = 4_096;
const MALFORMED_PER_SECOND = 50;
const HANDSHAKES_PER_SECOND = 100;
const LEFT_OPEN_MS = 1_000;
const OPENED_PER_SECOND = 2;

/** Connects with the stolen key, and closes the links at the end. */
function withClient(act: (client: FaultyClient, outside: OutsiderContext) => Promise<void>) {
  return async (outside: OutsiderContext): Promise<void> => {
    await using client = new FaultyClient(outside);
    await act(client, outside);
  };
}

function put(key: string, bytes: number): KeyValueCommand {
  return { type: 'put', key: utf8(key), value: new Uint8Array(bytes).fill(0x6d) };
}

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

const WIDE_SCAN: KeyValueCommand = {
  type: 'scan',
  start: new Uint8Array(0),
  end: null,
  limit: limits.scanLimitMax,
};
const OPERATIONS = limits.operationsPerTransactionMax;
/** How many transactions of the largest size fit into a request. The transaction itself counts as an operation. */
const TRANSACTIONS = Math.floor(limits.operationsPerRequestMax / (OPERATIONS + 1));

/** As many operations and comparisons as one request may run. */
function mostOperations(): readonly KeyValueCommand[] {
  const operation = (at: number): KeyValueOperation =>
    at % 2 === 0
      ? { type: 'get', key: utf8(`mallory/${at}`) }
      : { type: 'increment', key: utf8(`mallory/count/${at}`), by: 1n };
  return times(Math.floor(limits.operationsPerRequestMax / (2 * OPERATIONS)), () => ({
    type: 'transaction',
    compares: times(OPERATIONS - 1, (at) => {
      return { type: 'exists', key: utf8(`mallory/none/${at}`), exists: false };
    }),
    then: times(OPERATIONS, operation),
    else: [],
  }));
}

/** Writes items, deletes them, and then scans for them as often as one request allows, over and over. */
function tombstoneCommands(): () => readonly KeyValueCommand[] {
  let turn = 0;
  const transaction = (type: 'put' | 'delete', at: number): KeyValueCommand => ({
    type: 'transaction',
    compares: [],
    then: times(OPERATIONS, (i): KeyValueOperation => {
      const key = utf8(`mallory/buried/${Math.floor(turn / 3)}/${at}/${i}`);
      return type === 'put' ? { type, key, value: key } : { type, key };
    }),
    else: [],
  });
  const [start, end] = [utf8('mallory/buried/'), utf8('mallory/buried0')];
  return () => {
    const type = (['put', 'delete', 'scan'] as const)[turn++ % 3] ?? 'scan';
    return type === 'scan'
      ? times(limits.commandsPerRequestMax / 2, () => ({ type, start, end, limit: 1 }))
      : times(TRANSACTIONS, (at) => transaction(type, at));
  };
}

const HUGE_KEY = 'mallory/huge/0';
const HUGE_GET: KeyValueCommand = { type: 'get', key: utf8(HUGE_KEY) };
/** A few bytes that ask for 256 MiB. */
const HUGE_GETS = times(limits.commandsPerRequestMax, () => HUGE_GET);
const HUGE_REQUESTS = 256;

function writeHugeValue(client: FaultyClient): Promise<void> {
  return client.window(1, () => [put(HUGE_KEY, limits.valueBytesMax)]);
}

const OPENING_MS = 3_000;
/** A node refuses most of a larger burst from one address (L2). */
const OPENED_AT_ONCE = 8;
const REFUSED_PAUSE_MS = 500;

/** Opens as many links to a node as it allows within `OPENING_MS`, so that most of the round is left for the attack. */
async function openManyLinks(
  client: FaultyClient,
  { stop }: OutsiderContext,
  target: TargetNode,
): Promise<readonly RawLink[]> {
  const links: RawLink[] = [];
  const endMs = performance.now() + OPENING_MS;
  const isDone = (): boolean =>
    stop.aborted || performance.now() > endMs || links.length >= limits.connectionsPerClientMax;
  while (!isDone()) {
    const opened = await Promise.all(times(OPENED_AT_ONCE, () => client.links.open(target)));
    links.push(...opened.filter((link) => link !== null));
    // The key is over its rate limit. Further refusals would also use up the quota of the attacker's address.
    if (opened.includes(null)) await sleepUnlessStopped(stop, REFUSED_PAUSE_MS);
  }
  return links;
}

const QUERIES: readonly Uint8Array[] = [
  encodeBuiltInQuery({ type: 'all', queries: HUGE_GETS.map(encodeCommand) }),
  encodeCommand(WIDE_SCAN),
  encodeBuiltInQuery({ type: 'state' }),
  encodeBuiltInQuery({ type: 'session' }),
  // The queries for the status and for evidence.
  Uint8Array.of(0xff),
  Uint8Array.of(0xfe, ...new Uint8Array(32)),
];

const HOARD = 'mallory/';
const HOARD_BYTES_MAX = 2 ** 20;
const HOARDED_VALUE_BYTES = 32_768;
const HOARDED_AT_ONCE = 4;

/** Large values and empty ones, always under new keys. */
function hoards(number: bigint): readonly KeyValueCommand[] {
  const key = `${HOARD}${number}`;
  return [put(`${key}/large`, HOARDED_VALUE_BYTES), ...times(16, (at) => put(`${key}/${at}`, 0))];
}

/**
 * Checks once a second that no node stores more than the limit. That shows something only once the prefix is full, and
 * the attacker has sent well beyond it.
 */
async function watchSpace(outside: OutsiderContext, sentBytes: () => number): Promise<void> {
  const { genesis, readerKey, stop, broke, unfinished } = outside;
  await using client = openClient({ genesis, secretKey: readerKey });
  let isTested = false;
  while (!stop.aborted) {
    const isBeyond = sentBytes() > HOARD_BYTES_MAX + 2 * HOARDED_AT_ONCE * HOARDED_VALUE_BYTES;
    for (const report of await client.statusAll()) {
      const space = report.ok ? (parseStatusReport(report.status.report).space ?? []) : [];
      const used = space.find(({ prefix }) => prefix === HOARD)?.used ?? 0;
      if (used > HOARD_BYTES_MAX)
        broke(`${report.node} stores ${used} bytes, above the quota of ${HOARD_BYTES_MAX}`);
      isTested ||= isBeyond && used + HOARDED_VALUE_BYTES > HOARD_BYTES_MAX;
    }
    await sleep(1_000, undefined, { signal: stop }).catch(() => undefined);
  }
  if (!isTested)
    unfinished(
      `its writes did not reach the quota of ${HOARD_BYTES_MAX} bytes; use more --seconds`,
    );
}

/** RFC 6455, 5.2: operation codes with the bit of the last fragment. */
const PING = 0x89;
const FIRST_FRAGMENT = 0x02;
const NEXT_FRAGMENT = 0x00;

/** Makes invalid signatures, with one bit changed. */
function corruptingSigner(sign: SignFunction): SignFunction {
  return (message) => {
    const signature = Uint8Array.from(sign(message));
    signature[40] = (signature[40] as number) ^ 1;
    return signature;
  };
}

export const CLIENT_FLOOD_ATTACKS: readonly OutsiderAttack[] = [
  {
    name: 'client-flood',
    tries: 'sends as many requests as its window allows, each with its own signature, to all nodes',
    holds:
      'a session has a window (C2: sessionWindow), and each voter has a share of the capacity (S4). When a node is overloaded, a client that uses more than others has to wait for them (L2: turnLateMs)',
    by: 'outsider',
    act: withClient((client) =>
      client.flood(limits.sessionWindow, (number) => [put(`mallory/${number % 1_000n}`, 200)]),
    ),
  },
  {
    name: 'huge-values',
    tries:
      'writes values of the maximum size, and orders thousands of gets of one in the log, at all nodes',
    holds:
      'frames, batches and queues have limits in bytes (valueBytesMax, requestBytesMax, batchBytesMax), nodes charge each byte that they receive or read to its client (L2), and clients share the capacity (S4)',
    by: 'outsider',
    act: withClient(async (client, { stop }) => {
      const session = randomBytes(8).toString('hex');
      await writeHugeValue(client);
      while (!stop.aborted) {
        await client.window(HUGE_REQUESTS, () => HUGE_GETS, session);
        await client.window(8, (number) => [
          put(`mallory/huge/${number % 8n}`, limits.valueBytesMax),
        ]);
      }
    }),
  },
  {
    name: 'expensive-requests',
    tries:
      'sends the most expensive requests that are valid: requests of 1,024 operations, and scans of all keys',
    holds:
      'requests and entries have budgets of operations, reads and result bytes (operationsPerRequestMax, entryReadsMax, entryResultBytesMax, scanLimitMax), and nodes charge each operation to its client (L2)',
    by: 'outsider',
    act: withClient((client) =>
      client.flood(4, (number) => (number % 3n === 0n ? [WIDE_SCAN] : mostOperations())),
    ),
  },
  {
    name: 'graveyard',
    tries: 'writes and deletes thousands of items, and orders scans that have to skip all of them',
    holds:
      'nodes compact a key range that slows scans down, an entry has a budget of reads (entryReadsMax), and nodes charge each scan to its client (L2)',
    by: 'outsider',
    act: withClient((client) => client.flood(3, tombstoneCommands())),
  },
  {
    name: 'read-flood',
    tries: `queries every node ${READS_PER_SECOND} times a second: batches of the largest value, full scans, status, evidence and its session`,
    holds:
      'few reads run at once (L2: readsAtOnceMax, readsPerClientMax), nodes charge their cost to the client, and peers have priority',
    by: 'outsider',
    act: withClient(async (client, { did, say }) => {
      await writeHugeValue(client);
      await client.toEach(READS_PER_SECOND, (link, number) => {
        link.listen(() => say('an answer'));
        link.send(client.read(QUERIES[number % QUERIES.length] as Uint8Array));
        did('reads sent');
      });
    }),
  },
  {
    name: 'deaf-client',
    tries:
      'asks for answers of a megabyte on as many connections as it may have, and never reads them',
    holds:
      'nodes charge an answer to its client once for each connection (L2), bound what they queue for each client and for all, and close a connection whose client does not read (clientQueueBytesMax, connectionBuffersBytesMax)',
    by: 'outsider',
    act: withClient(async (client, outside) => {
      // The write exceeds the key's rate limit, and nodes then refuse its new links. So all links are opened first.
      await client.links.all();
      const links = new Map(
        await Promise.all(
          runningTargetNodes(outside).map(
            async (target) => [target.node, await openManyLinks(client, outside, target)] as const,
          ),
        ),
      );
      await writeHugeValue(client);
      for (const link of [...links.values()].flat()) link.socket.pause();
      const query = encodeCommand(HUGE_GET);
      let hasAsked = false;
      await runRoundRobin(
        outside,
        { perSecond: READS_PER_SECOND, atOnce: 64 },
        ({ node }, turn) => {
          const open = links.get(node) ?? [];
          const link = open[turn % open.length];
          if (link?.ended !== null) return;
          link.send(client.read(query));
          outside.did('queries whose replies are never read');
          hasAsked = true;
        },
      );
      if (!hasAsked) outside.unfinished('it had sent no query yet; use more --seconds');
    }),
  },
  {
    name: 'hoard',
    tries: 'writes new keys without end, to fill the disks of all nodes',
    holds:
      "every node's state machine refuses a write that would exceed the configured limit of its prefix, and all other clients go on writing (Q2)",
    by: 'outsider',
    protocols: ['tangaroa'],
    role: `writer:${HOARD}`,
    flags: ['--limit', `${HOARD}=${HOARD_BYTES_MAX}`],
    act: withClient(async (client, outside) => {
      let sentBytes = 0;
      const flood = client.flood(HOARDED_AT_ONCE, (number) => {
        sentBytes += HOARDED_VALUE_BYTES;
        return hoards(number);
      });
      await Promise.all([flood, watchSpace(outside, () => sentBytes)]);
    }),
  },
  {
    name: 'giant-frames',
    tries: `sends every node ${GIANTS_PER_SECOND} frames a second of four megabytes, and occasionally one that is a byte too long`,
    holds:
      "nodes do not read a frame beyond the limit, do not decode a client's frame beyond the limit of a request (frameBytesMax, requestBytesMax), and charge the bytes to their sender (L2)",
    by: 'outsider',
    act: withClient(async (client, { did }) => {
      const bytes = new Uint8Array(randomBytes(limits.frameBytesMax + 1));
      const [largest, over] = [binaryFrame(bytes.subarray(1)), binaryFrame(bytes)];
      await client.toEach(GIANTS_PER_SECOND, (link, number) => {
        const isOver = number % 8 === 7;
        // The attacker skips frames while the socket's write buffer is full.
        if (link.socket.writableLength > limits.frameBytesMax) return;
        link.sendReady(isOver ? over : largest);
        did(isOver ? 'frames one byte over the limit' : 'frames of four megabytes');
      });
    }),
  },
  {
    name: 'pings-and-pieces',
    tries: `sends every node ${PINGS_PER_SECOND} pings a second without reading the pongs, then one frame in ${FRAGMENTS} fragments`,
    holds:
      'nodes answer pings while little is queued, charge each ping like a frame (L2), and accept a frame only in few fragments (fragmentsMax)',
    by: 'outsider',
    act: withClient(async (client, { did }) => {
      // The most bytes that a control frame may have.
      const frame = (code: number) => binaryFrame(new Uint8Array(125), 125, code);
      const pings = concatBytes(...times(100, () => frame(PING)));
      const more = times(FRAGMENTS, () => frame(NEXT_FRAGMENT));
      const pieces = concatBytes(frame(FIRST_FRAGMENT), ...more);
      await client.toEach(PINGS_PER_SECOND / 100, (link, number) => {
        link.socket.pause();
        const isPieces = number % 40 === 39;
        if (isPieces) link.socket.resume();
        link.socket.write(isPieces ? pieces : pings);
        did(isPieces ? 'frames in thousands of fragments' : 'pings', isPieces ? 1 : 100);
      });
    }),
  },
  {
    name: 'unfinished-frames',
    tries:
      'begins a frame of four megabytes on every connection that it may have, and never finishes it',
    holds:
      'nodes charge bytes before their frame is complete (L2), bound the unfinished frames of all clients together, and close the slowest connection beyond that (connectionBuffersBytesMax)',
    by: 'outsider',
    act: withClient(async (client, outside) => {
      const links: RawLink[] = [];
      const { length: nodes } = runningTargetNodes(outside);
      const half = binaryFrame(new Uint8Array(limits.frameBytesMax - 1), limits.frameBytesMax);
      const pace = { perSecond: nodes * OPENED_PER_SECOND, atOnce: 16 };
      await runRoundRobin(outside, pace, async (target) => {
        // Destroys the oldest connection to stay within the limit. A graceful close would complete the frame.
        if (links.length >= nodes * limits.connectionsPerClientMax) links.shift()?.socket.destroy();
        const link = await client.links.open(target);
        if (link === null) return;
        links.push(link);
        link.socket.write(half);
        outside.did('frames begun');
      });
      for (const { socket } of links) socket.destroy();
    }),
  },
  {
    name: 'hostile-encodings',
    tries:
      'sends frames that announce huge lists, the longest lists that fit, and garbage in messages of every kind',
    holds:
      "nodes allocate nothing for an announced length, every list has a limit, and a malformed frame closes the link. Nodes charge each reconnection to the client's key (L2)",
    by: 'outsider',
    act: withClient(async (client, { random, did }) => {
      const kinds = [STATEMENT_CODE['client-request'], STATEMENT_CODE.read];
      const hostile = hostileFrames(kinds, client.identity.client.id);
      await client.toEach(MALFORMED_PER_SECOND, (link) => {
        const { what, frame } = random.pick(hostile);
        link.sendReady(frame);
        did(what);
      });
    }),
  },
  {
    name: 'client-signatures',
    tries:
      'sends requests and reads with invalid signatures, and with signatures that have a point of small order added to R, and reconnects each time',
    holds:
      "a client's own message costs only one signature check (L3), the first failure closes the connection (L2), and a turn of the event loop allows only a few checks (turnUs)",
    by: 'outsider',
    protocols: ['tangaroa'],
    act: withClient(async (client, outside) => {
      const { clientKey, random, did } = outside;
      const signers = {
        'signatures with a point of small order': smallOrderSigner(clientKey),
        'false signatures': corruptingSigner(signFunctionFor(clientKey)),
      };
      const identities = Object.entries(signers).map(([what, sign]) => {
        return { what, identity: new FaultyClient(outside, sign).identity };
      });
      await client.toEach(MALFORMED_PER_SECOND, (link, number) => {
        const { what, identity } = random.pick(identities);
        const get = encodeCommand({ type: 'get', key: utf8(`mallory/${number % 100}`) });
        const numbers = { first: BigInt(1 + (number % 200)), acknowledged: 0n };
        const isRead = random.chance(1, 2);
        const nonce = toHex(new Uint8Array(randomBytes(16)));
        link.send(isRead ? identity.read(nonce, get) : identity.request(numbers, [get]).frame);
        did(what);
      });
    }),
  },
  {
    name: 'reconnects',
    tries: `opens ${HANDSHAKES_PER_SECOND} authenticated connections a second, and never closes one`,
    holds:
      'a node bounds the connections of a key, and charges each new connection to that key (L2: connectionsPerClientMax)',
    by: 'outsider',
    act: withClient((client, outside) =>
      runRoundRobin(outside, { perSecond: HANDSHAKES_PER_SECOND, atOnce: 128 }, async (target) => {
        const link = await client.links.open(target);
        if (link === null) return;
        outside.did('links authenticated');
        await link.end(LEFT_OPEN_MS);
        await link.close();
      }),
    ),
  },
];
