/** The attacks of a client that violates the protocol. Each run uses a random subset. */
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import type { Random } from '../../src/base/random.ts';
import { lastSequenceNumber, type ClientRequest } from '../../src/consensus/model/request.ts';
import { encodeCommand } from '../../src/key-value/command.ts';
import { encodeQuery } from '../lib/protocol/queries.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import { makeRequest } from '../../src/wire/request.ts';
import type { FaultyClient, FaultyClientAttack } from './faulty-client.ts';
import { logUniform, randomSize } from '../lib/protocol/random-sizes.ts';

const WINDOW = BigInt(limits.sessionWindow);
const NUMBER_MAX = (1n << 64n) - 1n;
const FLOOD = 200;
/**
 * An attack that is expensive for all nodes runs only once in this many times that it is picked, so that runs stay
 * fast.
 */
const COSTLY_ONCE_IN = 3;
const READ_REQUESTS_MAX = 4;
/** With so many comparisons in each transaction, one request asks for 896 MiB of the largest value. */
const COMPARES = 7;
const BURST = 16;
const BURST_INTERVAL_MS = 20;

function commandOf(faulty: FaultyClient): Uint8Array {
  const key = utf8(`rogue ${faulty.id.slice(0, 8)} ${faulty.random.below(4)}`);
  return faulty.random.chance(1, 2)
    ? encodeCommand({ type: 'increment', key, by: 1n })
    : encodeCommand({ type: 'put', key, value: BigInt(faulty.random.below(1_000)) });
}

function commandsOf(faulty: FaultyClient, most = 3): readonly Uint8Array[] {
  return Array.from({ length: faulty.random.between(1, most) }, () => commandOf(faulty));
}

function sendToOneOrAll(faulty: FaultyClient, request: ClientRequest): void {
  if (faulty.random.chance(1, 2)) faulty.send(faulty.random.pick(faulty.nodes), request);
  else faulty.sendToAll(request);
}

function shuffled<T>(items: readonly T[], random: Random): readonly T[] {
  return items
    .map((item) => ({ item, at: random.u32() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}

function noise(random: Random, lengthMax: number): Uint8Array {
  return Uint8Array.from({ length: random.below(lengthMax) }, () => random.below(256));
}

/**
 * Picks the first of `count` sequence numbers at random. It is close to the next unused number, a used number, the
 * acknowledged number or the end of the session window. Rarely it is the highest possible number.
 */
function anyNumber({ random, next, acknowledged, sent }: FaultyClient, count: number): bigint {
  const highest = NUMBER_MAX + 1n - BigInt(count);
  if (random.chance(1, 40)) return highest;
  const used = random.pick([next, ...sent.slice(-8).map(({ statement }) => statement.first)]);
  const edge = acknowledged + WINDOW + 1n - BigInt(count);
  const first = random.pick([next, used, used, edge, acknowledged]) + BigInt(random.between(-2, 3));
  return first < 1n ? 1n : first < highest ? first : highest;
}

/**
 * C2: sends requests that share numbers, skip some, or acknowledge too much. Each goes to some nodes, and is repeated
 * later.
 */
function anyNumbers(faulty: FaultyClient): void {
  const { random } = faulty;
  const requests = Array.from({ length: random.between(1, 3) }, () => {
    const commands = commandsOf(faulty, 5);
    const first = anyNumber(faulty, commands.length);
    const ahead = faulty.next + BigInt(random.below(300));
    const acknowledged = random.pick([
      faulty.acknowledged,
      faulty.acknowledged,
      first - 1n,
      0n,
      ahead,
    ]);
    return faulty.request(commands, { first, acknowledged });
  });
  for (const request of shuffled([...requests, ...requests], random)) {
    const delayMs = random.pick([0, 0, random.below(900)]);
    faulty.later(delayMs, () => sendToOneOrAll(faulty, request));
  }
  // Continue after the first request's sequence numbers if they are within the window. Sometimes also acknowledge all
  // requests so far.
  const last = lastSequenceNumber((requests[0] as ClientRequest).statement);
  if (last < faulty.next + WINDOW && last >= faulty.next) faulty.next = last + 1n;
  if (random.chance(1, 3)) faulty.acknowledged = faulty.next - 1n;
}

/** Sends as many requests at once as the window allows. */
function flood(faulty: FaultyClient): void {
  const { random, nodes } = faulty;
  if (!random.chance(1, COSTLY_ONCE_IN)) return;
  faulty.acknowledged = faulty.next - 1n;
  const requests = Array.from({ length: FLOOD }, () => faulty.request([commandOf(faulty)]));
  const node = random.pick(nodes);
  for (const request of shuffled(requests, random)) faulty.send(node, request);
}

/** Sends an invalid frame: empty, truncated, too long, with a flipped bit, or larger than allowed. */
function malformed(faulty: FaultyClient): void {
  const { random, nodes } = faulty;
  const request = faulty.request(commandsOf(faulty));
  const frame = encodeClientMessage({ kind: 'client-request', request });
  const flipped = Uint8Array.from(frame);
  const at = random.below(flipped.length);
  flipped[at] = (flipped[at] as number) ^ (1 << random.below(8));
  const made = [
    flipped,
    noise(random, 64),
    frame.subarray(0, at),
    Uint8Array.from([...frame, 0]),
    flipped,
  ];
  const huge = random.chance(1, 10) ? [new Uint8Array(limits.requestBytesMax + 3)] : made;
  faulty.sendFrame(random.pick(nodes), random.pick(huge));
}

/** C1: sends another client's request under this client's signature, or a valid request under an invalid signature. */
function forged(faulty: FaultyClient): void {
  const { random, victim: client, context } = faulty;
  const commands = commandsOf(faulty);
  const foreign = faulty.request(commands, { client, first: BigInt(random.between(1, 300)) });
  const unsigned = makeRequest(faulty.statement(commands), foreign.signature, commands, context);
  sendToOneOrAll(faulty, random.pick([foreign, unsigned]));
}

/** Sends invalid commands, a command that fails beside valid ones, or a value that is as large as allowed or larger. */
function noCommands(faulty: FaultyClient): void {
  const { random } = faulty;
  const command = commandOf(faulty);
  const truncated = command.subarray(0, random.below(command.length));
  const large = random.chance(1, 10) ? random.pick([limits.valueBytesMax, 300_000]) : 0;
  const key = utf8(`rogue ${faulty.id.slice(0, 8)} huge`);
  const put = encodeCommand({ type: 'put', key, value: new Uint8Array(large) });
  sendToOneOrAll(
    faulty,
    faulty.request([commandOf(faulty), random.pick([noise(random, 20), truncated, put])]),
  );
}

/** Sends many reads at once with the same nonce. Some have valid queries, and others do not. */
function sameNonce(faulty: FaultyClient): void {
  const { random } = faulty;
  const node = random.pick(faulty.nodes);
  const queries = [encodeQuery({ type: 'state' }), encodeQuery({ type: 'session' })];
  for (let i = random.pick([2, 2, 80]); i > 0; i--)
    faulty.sendRead(node, '00'.repeat(16), random.pick([...queries, noise(random, 2)]));
}

/** Switches to a new session, an earlier session or the key's default session, and may skip sequence numbers. */
function otherSession(faulty: FaultyClient): void {
  const { random, sent } = faulty;
  const known = sent.flatMap(({ statement }) => statement.session ?? []);
  const fresh = random.u32().toString(16).padStart(16, '0');
  faulty.session = random.pick([fresh, fresh, random.pick([fresh, ...known]), undefined]);
  if (random.chance(1, 2)) faulty.next += BigInt(random.below(1_000));
  sendToOneOrAll(faulty, faulty.request(commandsOf(faulty)));
}

/** Opens more sessions than nodes remember, and then repeats requests of the first ones. */
function manySessions(faulty: FaultyClient): void {
  const { random } = faulty;
  if (!random.chance(1, COSTLY_ONCE_IN)) return;
  const requests = Array.from({ length: limits.clientRequestsMax + 20 }, (_, i) =>
    faulty.request([commandOf(faulty)], {
      session: (random.u32() + i).toString(16).padStart(16, '0'),
    }),
  );
  const node = random.pick(faulty.nodes);
  for (const request of requests) faulty.send(node, request);
  faulty.later(random.between(300, 2_000), () => {
    for (const request of requests.slice(0, 10)) sendToOneOrAll(faulty, request);
  });
}

/** Sends any earlier request again, however old it is. */
function replay(faulty: FaultyClient): void {
  const { random, sent } = faulty;
  if (sent.length > 0) sendToOneOrAll(faulty, random.pick(sent));
}

/** It is no valid command, so it leaves the state small. */
const LARGE_COMMAND: Uint8Array = new Uint8Array(limits.valueBytesMax);

/** Runs `act` often and at short intervals. Few calls do so, because large requests make a run slow. */
function inBurst(faulty: FaultyClient, act: () => void): void {
  if (!faulty.random.chance(1, 2 * COSTLY_ONCE_IN)) return;
  for (let i = 0; i < BURST; i++) faulty.later(i * BURST_INTERVAL_MS, act);
}

/** Repeats one large request whose number is used already, so that it is void. */
function largeVoid(faulty: FaultyClient): void {
  let request: ClientRequest | undefined;
  inBurst(faulty, () => {
    request ??= faulty.request([LARGE_COMMAND], { first: 1n, session: 'ff'.repeat(8) });
    faulty.sendToAll(request);
  });
}

/** Sends one node a small request, and then the others a large one with the same number, which they forward in vain. */
function overtaken(faulty: FaultyClient): void {
  const { random, nodes } = faulty;
  const winner = random.pick(nodes);
  inBurst(faulty, () => {
    faulty.acknowledged = faulty.next - 1n;
    const small = faulty.request([commandOf(faulty)]);
    const large = faulty.request([LARGE_COMMAND], { first: small.statement.first });
    faulty.send(winner, small);
    faulty.later(random.below(10), () => faulty.sendToAll(large));
  });
}

/**
 * A7: stores a value of `valueBytes`, and then reads it many times at once: in ordered gets and transactions, in
 * single queries, and in a batch of queries. It acknowledges earlier results, which would make the state large.
 */
function readLargeValue(faulty: FaultyClient, valueBytes: number): void {
  const { random, nodes } = faulty;
  if (!random.chance(1, COSTLY_ONCE_IN)) return;
  const key = utf8(`rogue ${faulty.id.slice(0, 8)} large`);
  const get = encodeCommand({ type: 'get', key });
  const gets = Array.from({ length: limits.commandsPerRequestMax }, () => get);
  const compares = Array.from(
    { length: COMPARES },
    () => ({ type: 'exists', key, exists: true }) as const,
  );
  const transaction = encodeCommand({ type: 'transaction', compares, then: [], else: [] });
  const transactions = Array.from(
    { length: limits.operationsPerRequestMax / (COMPARES + 1) },
    () => transaction,
  );
  const node = random.pick(nodes);
  const overrides = { session: 'ee'.repeat(8), acknowledged: faulty.next - 1n };
  const send = (commands: readonly Uint8Array[]): void =>
    faulty.send(node, faulty.request(commands, overrides));
  const ask = (query: Uint8Array): void =>
    faulty.sendRead(node, random.u32().toString(16).padStart(32, '0'), query);
  send([encodeCommand({ type: 'put', key, value: new Uint8Array(valueBytes) })]);
  faulty.later(random.below(BURST_INTERVAL_MS), () => {
    for (let left = randomSize(random, READ_REQUESTS_MAX); left > 0; left--)
      send(random.pick([gets, transactions]));
    for (let left = logUniform(random, 1, limits.readsPerClientMax); left > 0; left--) ask(get);
    ask(encodeQuery({ type: 'all', queries: gets }));
  });
}

const FAULTY_CLIENT_ATTACKS: readonly FaultyClientAttack[] = [
  { name: 'client: any-numbers', play: anyNumbers },
  { name: 'client: any-numbers', play: anyNumbers },
  { name: 'client: other-session', play: otherSession },
  { name: 'client: many-sessions', play: manySessions },
  { name: 'client: flood', play: flood },
  { name: 'client: malformed', play: malformed },
  { name: 'client: forged', play: forged },
  { name: 'client: no-commands', play: noCommands },
  { name: 'client: same-nonce', play: sameNonce },
];

/** Calm seeds add the attacks whose only possible harm is an election, which other seeds would not notice. */
const CALM_SEED_CLIENT_ATTACKS: readonly FaultyClientAttack[] = [
  ...FAULTY_CLIENT_ATTACKS,
  { name: 'client: replay', play: replay },
  { name: 'client: replay', play: replay },
  { name: 'client: large-void', play: largeVoid },
  { name: 'client: overtaken', play: overtaken },
];

/** The attacks that faulty clients make on their own. In a censorship seed, they act only together with the leader. */
export function faultyClientAttacksOf({
  calm,
  censorship,
}: {
  readonly calm?: { readonly valueBytesMax: number };
  readonly censorship?: unknown;
}): readonly FaultyClientAttack[] {
  if (censorship !== undefined) return [];
  if (calm === undefined) return FAULTY_CLIENT_ATTACKS;
  const play = (faulty: FaultyClient): void => readLargeValue(faulty, calm.valueBytesMax);
  return [...CALM_SEED_CLIENT_ATTACKS, { name: 'client: large-reads', play }];
}
