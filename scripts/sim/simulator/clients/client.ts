/**
 * An honest client that sends what the library cannot: requests in a key's default session, leaps in sequence numbers,
 * repeats of answered requests, and queries of the state's digest. It accepts answers by the rules C3 and C7.
 */
import type { Random } from '../../../../src/base/random.ts';
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { ClientId, HashFunction, Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type {
  ClientReply,
  NodeToClientMessage,
  ReadRequest,
  ReadReply,
  SharedReply,
  RefusalCode,
} from '../../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../../src/consensus/model/request.ts';
import { encodeCommand } from '../../../../src/key-value/command.ts';
import { decodeQueryResult, encodeQuery, type SimQuery } from '../../../lib/protocol/queries.ts';
import { decodeResult } from '../../../../src/key-value/result.ts';
import {
  toNormalizedReply,
  countReply,
  type NormalizedReply,
  type ReplyTally,
} from '../../../../src/client/writes/tally.ts';
import { encodeClientMessage } from '../../../../src/wire/client.ts';
import {
  encodeReplyModeQuery,
  decodeEarlyReply,
  nonceOfSession,
} from '../../../../src/wire/early-reply.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { CommonCheckerSet } from '../checkers/checkers.ts';
import type { PendingLocalRead } from '../checkers/local-reads.ts';
import type { ClientEpochTracker } from './epoch-tracker.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';
import { SequenceNumberAllocator, type SimRequestNumbers } from './numbering.ts';
import { KeyValueWorkload, type KeyedCommand, type WorkloadProfile } from './workload.ts';

export interface SimClientDeps {
  readonly scheduler: VirtualTimeScheduler;
  readonly random: Random;
  readonly thinkMsMax: number;
  readonly profile: WorkloadProfile;
  /**
   * C2: whether the client opens its own session, as one of several processes that may share a key. If false, it uses
   * the key's default session.
   */
  readonly isProcess: boolean;
  /** C7: whether the client asks for early replies, which voters send once they have prepared the entry. */
  readonly repliesEarly: boolean;
  readonly cluster: ClientEpochTracker;
  readonly digest: HashFunction;
  readonly isHonest: (node: NodeId) => boolean;
  /** L1: reconnects to a node. The handshake delivers the proofs of epochs that this client does not know yet. */
  readonly reconnect: (node: NodeId) => void;
  /** Makes and signs a request with these commands. */
  readonly makeRequest: (
    numbers: SimRequestNumbers,
    commands: readonly Uint8Array[],
  ) => ClientRequest;
  /** Makes and signs a read. If `nonce` is omitted, the read gets a new one. */
  readonly makeRead: (query: Uint8Array, nonce?: string) => ReadRequest;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  /** Whether an honest node may refuse the client with this code. */
  readonly mayRefuse: (code: RefusalCode) => boolean;
  readonly checkers: Pick<CommonCheckerSet, 'requests' | 'localReads'>;
}

/** An honest client as the other parts of the cluster see it. */
export interface HonestSimClient {
  readonly id: ClientId;
  readonly answered: number;
  /** Whether all requests were answered. */
  readonly idle: boolean;
  pause(): void;
  resume(): void;
  follow(proofs: readonly EpochProof[]): void;
  receive(from: NodeId, message: NodeToClientMessage): void;
}

const RETRY_MS = 400;
const REPEAT_DELAY_MS_MAX = 2_000;

interface InFlightRequest {
  readonly request: ClientRequest;
  readonly frame: Uint8Array;
  readonly calls: readonly KeyedCommand[];
  readonly replies: ReplyTally;
}

export class SimClient implements HonestSimClient {
  readonly id: ClientId;
  readonly #deps: SimClientDeps;
  readonly #workload: KeyValueWorkload;
  #numbering: SequenceNumberAllocator;
  /** The requests in flight, the lowest sequence number first. */
  readonly #inFlight = new Map<Hash, InFlightRequest>();
  readonly #reads = new Map<string, PendingLocalRead & { readonly query: SimQuery }>();
  #leader: NodeId;
  #paused = false;
  #isRetired = false;
  answered = 0;

  constructor(id: ClientId, deps: SimClientDeps) {
    this.id = id;
    this.#deps = deps;
    this.#leader = deps.random.pick(deps.cluster.nodes);
    this.#numbering = this.#begin();
    this.#workload = new KeyValueWorkload(this.#name, deps.profile, deps.random.fork());
  }

  #begin(): SequenceNumberAllocator {
    const { scheduler, random, isProcess } = this.#deps;
    return new SequenceNumberAllocator(scheduler, random.fork(), isProcess);
  }

  get #name(): string {
    return `${this.id.slice(0, 8)}${this.#numbering.session?.slice(0, 4) ?? ''}`;
  }

  #nameOf({ statement }: ClientRequest): string {
    return `request ${statement.first} of ${this.#name}`;
  }

  get idle(): boolean {
    return this.#inFlight.size === 0;
  }

  /** Stops sending new requests. The client still waits for those in flight. */
  pause(): void {
    this.#paused = true;
  }

  /** Begins to send requests, as many at a time as allowed. After each answer, another request follows. */
  resume(): void {
    if (this.#isRetired) return;
    this.#paused = false;
    this.#askForEarlyReplies();
    for (let i = 0; i < this.#deps.profile.inFlightMax; i++) this.#scheduleNext();
  }

  #scheduleNext(): void {
    const { random, profile, scheduler, thinkMsMax } = this.#deps;
    // The pause grows with the number of requests in flight, so that the load stays about the same.
    scheduler.after(random.below(2 * thinkMsMax * profile.inFlightMax), () => {
      if (this.#paused) return;
      if (random.chance(1, 5)) this.#read();
      if (this.#deps.isProcess && random.chance(1, 60)) this.#restart();
      if (!this.#issue()) this.#scheduleNext();
    });
  }

  /** Simulates a restart: a new process with the same key begins, and abandons the requests in flight. */
  #restart(): void {
    const waiting = this.#inFlight.size;
    this.#inFlight.clear();
    this.#numbering = this.#begin();
    this.#askForEarlyReplies();
    for (let i = 0; i < waiting; i++) this.#scheduleNext();
  }

  /**
   * C7, C10: tells every node which replies this session wants. All sessions want early replies, but some want them
   * from only f+1 nodes under load. The simulated network may lose these queries.
   */
  #askForEarlyReplies(): void {
    const { session } = this.#numbering;
    const { cluster, makeRead, send, repliesEarly } = this.#deps;
    if (session === undefined || !repliesEarly) return;
    const { nodes, repliesNeeded } = cluster;
    const drawn = Number.parseInt(session.slice(0, 4), 16);
    const isSparing = drawn % 3 > 0;
    const first = drawn % nodes.length;
    for (const [at, node] of nodes.entries()) {
      const replies = (at + first) % nodes.length < repliesNeeded;
      const query = encodeReplyModeQuery(
        !isSparing ? 'early' : replies ? 'early-shared' : 'early-spared',
      );
      send(node, encodeClientMessage(makeRead(query, nonceOfSession(session))));
    }
  }

  /** Sends a request. Returns false if the window is full (C2). */
  #issue(): boolean {
    if (!this.#numbering.hasCapacity(this.#oldest)) return false;
    const calls = this.#workload.drawRequest();
    const request = this.#sign(calls);
    if (request === null) return false;
    this.#launch(request, calls);
    return true;
  }

  /** The first sequence number of the oldest request in flight. */
  get #oldest(): bigint | undefined {
    const [oldest] = this.#inFlight.values();
    return oldest?.request.statement.first;
  }

  #sign(calls: readonly KeyedCommand[]): ClientRequest | null {
    const { random, profile, makeRequest } = this.#deps;
    const leaps = random.chance(profile.leapsOfHundred, 100);
    const numbers = this.#numbering.take(calls.length, this.#oldest, leaps);
    const commands = calls.map(({ command }) => encodeCommand(command));
    return numbers && makeRequest(numbers, commands);
  }

  #launch(request: ClientRequest, calls: readonly KeyedCommand[]): void {
    const { random, send, cluster, checkers } = this.#deps;
    const frame = encodeClientMessage({ kind: 'client-request', request });
    const flight: InFlightRequest = { request, frame, calls, replies: new Map() };
    this.#inFlight.set(request.digest, flight);
    checkers.requests.asked(request.digest, this.#nameOf(request));
    send(this.#leader, frame);
    if (random.chance(1, 8)) send(random.pick(cluster.nodes), frame);
    this.#scheduleRetry(flight);
  }

  /** C4: sends the request to all nodes if no answer comes in time. */
  #scheduleRetry(flight: InFlightRequest): void {
    const { scheduler, random, cluster, send, reconnect } = this.#deps;
    scheduler.after(RETRY_MS + random.below(RETRY_MS), () => {
      if (!this.#inFlight.has(flight.request.digest)) return;
      this.#leader = random.pick(cluster.nodes);
      reconnect(this.#leader);
      for (const node of cluster.nodes) send(node, flight.frame);
      this.#scheduleRetry(flight);
    });
  }

  #read(): void {
    const { random, cluster, makeRead, send, checkers } = this.#deps;
    const node = random.pick(cluster.nodes);
    const query: SimQuery = random.chance(1, 2)
      ? { type: 'state' }
      : { type: 'get', key: this.#workload.someKey() };
    const read = makeRead(encodeQuery(query));
    this.#reads.set(read.statement.nonce, { ...checkers.localReads.asked(node), query });
    send(node, encodeClientMessage(read));
  }

  /**
   * C3: applies the proofs of later epochs. If the epoch advances, the client discards the replies that it has
   * collected, and resends its unanswered requests.
   */
  follow(proofs: readonly EpochProof[]): void {
    const { cluster, send } = this.#deps;
    if (!cluster.follow(proofs)) return;
    if (!cluster.lists(this.id)) return this.#retire();
    this.#leader = cluster.configuration.first ?? this.#leader;
    for (const { replies, frame } of this.#inFlight.values()) {
      replies.clear();
      send(this.#leader, frame);
    }
  }

  /** Stops a client that was removed, because no node answers it any more. */
  #retire(): void {
    this.#isRetired = true;
    this.pause();
    this.#inFlight.clear();
  }

  receive(from: NodeId, message: NodeToClientMessage): void {
    const { cluster, isHonest, reconnect } = this.#deps;
    if (message.signed.signer !== from) return;
    if (message.kind === 'succession') return this.follow([message.body]);
    const verdict = cluster.verifier.reply(message);
    if (verdict.type === 'other-epoch' && verdict.epoch > cluster.epoch) return reconnect(from);
    if (verdict.type !== 'verified') return;
    switch (message.kind) {
      case 'client-reply':
        return this.#replied(from, message);
      case 'shared-reply':
        return this.#onSharedReply(from, message);
      case 'read-reply': {
        const { nonce, applied } = message.signed.statement;
        const { session } = this.#numbering;
        if (session !== undefined && nonce === nonceOfSession(session))
          return this.#repliedEarly(from, message);
        const asked = this.#reads.get(nonce);
        this.#reads.delete(nonce);
        if (asked?.node !== from || !isHonest(from)) return;
        const result = decodeQueryResult(message.result);
        if (!result.ok) throw new InvariantViolation('answers', `${from}: ${result.reason}`);
        const { localReads, requests } = this.#deps.checkers;
        if (asked.query.type === 'get' && result.value.type === 'get')
          requests.shown.readLocally(from, asked.query.key, applied, result.value.found);
        return localReads.answered(asked, applied, result.value);
      }
      case 'refusal': {
        const { code, detail } = message.body;
        if (isHonest(from) && !this.#deps.mayRefuse(code))
          throw new InvariantViolation(
            'answers',
            `${from} refuses ${this.#name}: ${code}, ${detail}`,
          );
      }
    }
  }

  #repliedEarly(from: NodeId, answer: ReadReply): void {
    const reply = decodeEarlyReply(answer.result);
    const flight = reply.ok && this.#inFlight.get(reply.value.requestDigest);
    if (flight)
      this.#replied(
        from,
        toNormalizedReply(flight.request, reply.value, answer, this.#deps.digest),
      );
  }

  #onSharedReply(from: NodeId, reply: SharedReply): void {
    const flight = this.#inFlight.get(reply.requestDigest);
    const outcome = { index: reply.signed.statement.index, results: reply.results };
    if (flight !== undefined)
      this.#replied(from, toNormalizedReply(flight.request, outcome, reply, this.#deps.digest));
  }

  #replied(from: NodeId, message: NormalizedReply): void {
    const { statement } = message.signed;
    if (statement.client !== this.id) return;
    const isHonest = this.#deps.isHonest(from);
    // Do not check early replies against the log: a prepared entry may never commit, and another entry may then execute
    // the request.
    if (isHonest && message.preparedIn === undefined)
      this.#deps.checkers.requests.replied(from, message);
    const flight = this.#inFlight.get(statement.requestDigest);
    if (flight === undefined) return;
    // C2: index 0 means that the request was rejected. This client never reuses or abandons a sequence number, so the
    // only valid reason is that another process with the same key superseded it.
    const wasSuperseded = this.#deps.isProcess && isSuperseded(message);
    if (isHonest && statement.index === 0 && !wasSuperseded)
      throw new InvariantViolation(
        'answers',
        `${from} rejects ${this.#nameOf(flight.request)}, although its client neither reused nor abandoned a sequence number`,
      );
    const { nodes, repliesNeeded: needed } = this.#deps.cluster;
    // The signature was checked when the message arrived.
    const check = (): 'valid' => 'valid';
    const { agreed } = countReply(flight.replies, nodes, message, {
      check,
      faults: () => needed - 1,
    });
    if (agreed !== null) this.#accept(flight, agreed);
  }

  #accept({ request, frame, calls }: InFlightRequest, reply: ClientReply): void {
    const { checkers, scheduler, random, cluster, send } = this.#deps;
    const { signed, results } = reply;
    const { index } = signed.statement;
    this.#inFlight.delete(request.digest);
    if (index === 0 && isSuperseded(reply)) {
      this.#numbering.superseded();
      return this.#launch(this.#sign(calls) as ClientRequest, calls);
    }
    checkers.requests.answered(request.digest, { index, results });
    for (const [i, call] of calls.entries()) {
      const result = decodeResult(results[i] ?? new Uint8Array());
      if (!result.ok)
        throw new InvariantViolation('answers', `${this.#nameOf(request)}: ${result.reason}`);
      this.#workload.saw(call, result.value);
    }
    this.answered++;
    // C2: sometimes resend the answered request later. Nodes must repeat the first reply, or answer `too-old`.
    if (random.chance(1, 6))
      scheduler.after(random.below(REPEAT_DELAY_MS_MAX), () =>
        send(random.pick(cluster.nodes), frame),
      );
    this.#scheduleNext();
  }
}

/**
 * Whether a newer process with the same key superseded the request. Such a request is never executed, so the client may
 * sign its commands again.
 */
function isSuperseded({ results: [result] }: ClientReply): boolean {
  const decoded = decodeResult(result ?? new Uint8Array());
  return decoded.ok && decoded.value.type === 'error' && decoded.value.code === 'superseded';
}
