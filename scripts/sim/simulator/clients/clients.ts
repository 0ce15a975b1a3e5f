/** The clients of a simulated cluster, and their connections to the nodes. */
import type { Random } from '../../../../src/base/random.ts';
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { NodeToClientMessage, RefusalCode } from '../../../../src/consensus/model/message.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  requestBytesOf,
} from '../../../../src/wire/client.ts';
import { encodeCommands, makeRequest } from '../../../../src/wire/request.ts';
import { testSecretKey } from '../../../lib/protocol/fake-ed25519.ts';
import type { ClientTrafficChecker } from '../checkers/client-traffic.ts';
import { CounterLinearizabilityChecker } from '../checkers/counters.ts';
import { SimAdministrator } from '../changes/administrator.ts';
import { FaultyClient } from '../../../adversary/faulty-client.ts';
import { NonceThief } from '../../../adversary/nonce-thief.ts';
import type { SimClientKind } from './client-keys.ts';
import type { HonestSimClient } from './client.ts';
import type { SimClientEndpoint, SimClientEnvironment } from './environment.ts';
import { ClientEpochTracker } from './epoch-tracker.ts';
import { LibraryWorkloadClient } from './library-workload.ts';
import { RaceWorkload } from './race-workload.ts';
import { RestartingProgram } from './restarting-program.ts';
import { randomWorkloadProfile } from './workload.ts';
import { faultyClientAttacksOf } from '../../../adversary/faulty-client-attacks.ts';

/** The first of the consecutive seeds from which clients' secret keys are derived. */
const FIRST_CLIENT_KEY = 1_000;

export function simClientSecretKey(number: number): Uint8Array {
  return testSecretKey(FIRST_CLIENT_KEY + number);
}

/** How long a connection stays closed after a node closed it (L2). */
const RECONNECT_MS = 500;
const FAULTY_CLIENT_PAUSE_MS_MAX = 600;

export class SimClients {
  readonly #world: SimClientEnvironment;
  /** The honest clients, even if no configuration lists them any more. */
  readonly honest: HonestSimClient[];
  readonly administrator: SimAdministrator | null;
  readonly faulty: readonly FaultyClient[];
  /** How often the calls of the client library met each of its limits. */
  readonly tallies: Record<string, number> = {};
  /** Set by the modes that check what honest nodes send to honest clients. */
  traffic: ClientTrafficChecker | null = null;
  /** For each connection that was closed: when it can be used again. */
  readonly #closed = new Map<string, number>();
  /** The clients whose handshake with a node is in progress. */
  readonly #connecting = new Set<ClientId>();
  #areActive = false;
  /** The clients that use the client library, or that a test plays. */
  readonly #endpoints = new Map<ClientId, SimClientEndpoint>();
  readonly #thief: NonceThief;
  /** The frames that a node sent just after the network had forged one of the client. */
  readonly #provoked = new WeakSet<Uint8Array>();
  /** Numbers the reads of all simple clients, so that no two have the same nonce. */
  #reads = 0;

  constructor(world: SimClientEnvironment, thiefRandom: Random) {
    this.#world = world;
    const ids = world.genesis.configuration.clients.map(({ id }) => id);
    const ofKind = (kind: SimClientKind): readonly ClientId[] =>
      ids.filter((id) => world.kindOf(id) === kind);
    const counters = new CounterLinearizabilityChecker();
    const race = world.plan.races === true ? new RaceWorkload(world) : null;
    const tally = (event: string): void =>
      void (this.tallies[event] = (this.tallies[event] ?? 0) + 1);
    this.honest = [
      ...ofKind('honest').flatMap((id) => this.#makeAll(id)),
      ...ofKind('program').map((id, at) =>
        at < (world.plan.covert?.restartingPrograms ?? 0)
          ? new RestartingProgram(id, world, tally)
          : new LibraryWorkloadClient(id, world, { counters, race }, tally),
      ),
    ];
    this.faulty = ofKind('faulty').map((id) =>
      this.#makeFaultyClient(id, world.random.pick(this.honest).id),
    );
    this.#thief = new NonceThief({
      world,
      random: thiefRandom,
      // Not a faulty client's key, because nodes keep closing its connections, and few seeds have one.
      ownKeys: ofKind('honest').slice(0, 1),
      toNode: (client, node, frame) => this.#toNode(client, node, frame),
    });
    this.administrator = this.#makeAdministrator();
    world.history.onEpoch((configuration) => this.#startGuests(configuration));
  }

  /** Makes the clients send requests until `pause` is called. */
  resume(): void {
    this.#areActive = true;
    for (const client of this.honest) client.resume();
  }

  pause(): void {
    this.#areActive = false;
    for (const client of this.honest) client.pause();
  }

  /**
   * Starts the `guest` clients that a new configuration adds. A guest that is listed again has a new id (C1), and
   * starts as a new client.
   */
  #startGuests({ clients }: Configuration): void {
    const world = this.#world;
    const { scheduler, network, history } = world;
    for (const { id } of clients) {
      if (world.kindOf(id) !== 'guest' || this.honest.some((client) => client.id === id)) continue;
      const guests = this.#makeAll(id);
      this.honest.push(...guests);
      scheduler.after(network.delayMs(), () => {
        for (const guest of guests) {
          // G5: a new guest gets the proofs of the present configuration.
          guest.follow(history.proofsAfter(0 as Epoch));
          if (this.#areActive) guest.resume();
        }
      });
    }
  }

  get exercised(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const { exercised } of [...this.faulty, this.#thief])
      for (const [name, count] of exercised) sums.set(name, (sums.get(name) ?? 0) + count);
    return sums;
  }

  /**
   * C2: creates the honest clients that share one key. At most one uses the key's default session, as earlier releases
   * do, and each of the others has its own session.
   */
  #makeAll(id: ClientId): readonly HonestSimClient[] {
    const { plan, random } = this.#world;
    const shared = [[false], [true], [true, true], [false, true, true]];
    const processes = plan.sharesKeys ? random.pick(shared) : [false];
    return processes.map((isProcess) => this.#make(id, isProcess));
  }

  #make(id: ClientId, isProcess: boolean): HonestSimClient {
    const world = this.#world;
    const { digest } = world.context;
    const sign = world.protocol.makeClientSigner(id);
    const random = world.random.fork();
    const cluster = new ClientEpochTracker(world);
    const client: HonestSimClient = world.makeClient(id, {
      scheduler: world.scheduler,
      random,
      thinkMsMax: world.plan.thinkMsMax,
      profile: {
        ...randomWorkloadProfile(random.fork(), world.plan.expiry),
        valueBytesMax: world.plan.calm?.valueBytesMax,
      },
      isProcess,
      repliesEarly: world.plan.repliesEarly,
      cluster,
      digest,
      isHonest: (node) => world.isHonest(node),
      reconnect: (node) => this.#reconnect(id, node, cluster, (proofs) => client.follow(proofs)),
      mayRefuse: (code) => this.#mayRefuse(id, code),
      checkers: world.checkers,
      makeRead: (query, nonce = (++this.#reads).toString(16).padStart(32, '0')) => {
        const statement = { kind: 'read', client: id, nonce, queryDigest: digest(query) } as const;
        return { kind: 'read', statement, signature: sign(statement), query };
      },
      makeRequest: (numbers, commands) => {
        const statement = {
          kind: 'client-request',
          client: id,
          ...numbers,
          count: commands.length,
          commandsDigest: digest(encodeCommands(commands)),
        } as const;
        return makeRequest(statement, sign(statement), commands, world.context);
      },
      send: (to, frame) => this.send(id, to, frame),
    });
    return client;
  }

  /**
   * Whether an honest node may refuse a client. If a client was just added or removed, nodes in another epoch may not
   * know it.
   */
  #mayRefuse(id: ClientId, code: RefusalCode): boolean {
    const { history } = this.#world;
    const isListed = history.configuration.clients.some((client) => client.id === id);
    if (code === 'unknown-client') return !isListed || this.#world.kindOf(id) === 'guest';
    return code === 'overloaded' || code === 'stopping';
  }

  #makeAdministrator(): SimAdministrator | null {
    const world = this.#world;
    const { changes } = world.plan;
    if (changes === null) return null;
    const { scheduler, clientKeys, trace, context } = world;
    const cluster = new ClientEpochTracker(world);
    const administrator: SimAdministrator = new SimAdministrator({
      scheduler,
      random: world.random.fork(),
      pauseMsMax: changes.pauseMsMax,
      clientKeys,
      digest: context.digest,
      candidates: world.candidates,
      movesNodes: changes.newcomers.length > 0,
      replacesConvicted: changes.replacesConvicted,
      losesDisk: changes.losesDisks ? (node) => world.node(node).loseDisk() : null,
      cluster,
      signerOf: (id) => world.protocol.makeClientSigner(id),
      isHonest: (node) => world.isHonest(node),
      send: (id, to, frame) => this.send(id, to, frame),
      reconnect: (id, node) =>
        this.#reconnect(id, node, cluster, (proofs) => administrator.follow(proofs)),
      trace: (what) => trace.add(scheduler.nowMs, 'admin', what),
    });
    return administrator;
  }

  /**
   * L1: simulates a new handshake, in which the node sends the proofs of epochs that the client does not know. A
   * traitor sends none.
   */
  #reconnect(
    id: ClientId,
    to: NodeId,
    { epoch }: ClientEpochTracker,
    learn: (proofs: readonly EpochProof[]) => void,
  ): void {
    const world = this.#world;
    const { plan, scheduler, network } = world;
    if (plan.changes === null || this.#connecting.has(id)) return;
    this.#connecting.add(id);
    scheduler.after(2 * network.delayMs(), () => {
      this.#connecting.delete(id);
      if (!world.isHonest(to)) return;
      // G5: if the node is no longer in the cluster, give the client the proofs directly, as a new client would get
      // them. All nodes that it knows may be gone.
      const { isInstalled } = world.node(to);
      learn(isInstalled ? world.node(to).proofsAfter(epoch) : world.history.proofsAfter(epoch));
    });
  }

  #makeFaultyClient(id: ClientId, victim: ClientId): FaultyClient {
    const world = this.#world;
    const { scheduler, context, checkers, protocol, trace } = world;
    const { heartbeatIntervalMs } = world.genesis.configuration.parameters;
    return new FaultyClient(id, {
      scheduler,
      random: world.random.fork(),
      cluster: new ClientEpochTracker(world),
      victim,
      isHonest: (node) => world.isHonest(node),
      sign: protocol.makeClientSigner(id),
      context,
      send: (to, frame) => this.send(id, to, frame),
      requests: checkers.requests,
      trace: (what) => trace.add(scheduler.nowMs, 'rogue', what),
      attacks: faultyClientAttacksOf(world.plan),
      pauseMsMax: Math.min(FAULTY_CLIENT_PAUSE_MS_MAX, 30 * heartbeatIntervalMs),
    });
  }

  send(client: ClientId, to: NodeId, frame: Uint8Array): void {
    this.#noteSent(frame);
    if (this.#lost(to, client)) return;
    const heldMs = this.#endpoints.has(client) ? this.#thief.overhear(client, to, frame) : 0;
    const arrive = (arrived: Uint8Array): void => this.#toNode(client, to, arrived);
    this.#world.network.carry({ from: client, to, frame }, arrive, heldMs);
  }

  #noteSent(frame: Uint8Array): void {
    const { isChecked, context, checkers } = this.#world;
    if (!isChecked || requestBytesOf(frame) === 0) return;
    const decoded = decodeClientMessage(frame, context);
    if (decoded.ok && decoded.value.kind === 'client-request')
      checkers.requests.sent(decoded.value.request.digest);
  }

  #toNode(client: ClientId, to: NodeId, frame: Uint8Array): void {
    if (this.#isClosed(to, client)) return;
    this.traffic?.asked(client, to, frame);
    for (const node of this.#world.nodes) if (node.id === to) node.clientFrame(client, frame);
  }

  /** Routes all frames for `client` to `endpoint`. The genesis must list that client. */
  receiveFor(client: ClientId, endpoint: SimClientEndpoint): void {
    this.#endpoints.set(client, endpoint);
  }

  /** Delivers a node's frame to a client. */
  answer(from: NodeId, client: ClientId, frame: Uint8Array): void {
    const { network, tamperer } = this.#world;
    this.#checkTraffic(from, client, frame);
    if (this.#lost(from, client)) return;
    if (tamperer.hasMisled({ from: client, to: from })) this.#provoked.add(frame);
    network.carry({ from, to: client, frame }, (arrived) => this.#toClient(from, client, arrived));
  }

  #checkTraffic(from: NodeId, client: ClientId, frame: Uint8Array): void {
    const [world, traffic] = [this.#world, this.traffic];
    if (traffic !== null && world.isHonest(from) && !this.faulty.some(({ id }) => id === client))
      world.checkers.guard(() => traffic.answered(from, client, frame));
  }

  #toClient(from: NodeId, client: ClientId, frame: Uint8Array): void {
    const world = this.#world;
    const isForged = world.tamperer.isForged(frame);
    const isFromHonest = world.isHonest(from) && !isForged;
    const decoded = decodeNodeToClientMessage(frame, world.context);
    if (!decoded.ok && isFromHonest)
      throw new Error(`${from} sent a client a malformed frame: ${decoded.reason}`);
    const endpoint = this.#endpoints.get(client);
    if (endpoint !== undefined) return endpoint.received(from, frame);
    // Drop a frame for an unknown client. It may be listed in an epoch that only traitors have entered so far.
    if (!decoded.ok || world.history.client(client) === null) return;
    const message = decoded.value;
    // The simple clients hold a refusal against its node, which would be wrong if the network caused it.
    if (message.kind === 'refusal' && (isForged || this.#provoked.has(frame))) return;
    if (message.kind === 'read-reply') {
      const victim = this.#thief.victimOf(client, message);
      if (victim !== null && isFromHonest) world.checkers.countedReads.answeredThief(message);
      if (victim !== null) this.#toClient(from, victim, frame);
    }
    this.#toSimpleClients(from, client, message);
  }

  #toSimpleClients(from: NodeId, client: ClientId, message: NodeToClientMessage): void {
    if (this.#world.kindOf(client) === 'administrator')
      return this.administrator?.receive(from, client, message);
    for (const each of [...this.honest, ...this.faulty])
      if (each.id === client) each.receive(from, message);
  }

  /**
   * L2: a node closes its connection to a client. The client library learns so after the node's last frames, and dials
   * again. For other clients, frames in flight are lost, and the connection stays closed for a while.
   */
  close(node: NodeId, client: ClientId): void {
    const { scheduler, network } = this.#world;
    const endpoint = this.#endpoints.get(client);
    if (endpoint === undefined)
      this.#closed.set(`${node} ${client}`, scheduler.nowMs + RECONNECT_MS);
    else scheduler.after(network.faults.delayMsMax, () => endpoint.closed(node));
  }

  #isClosed(node: NodeId, client: ClientId): boolean {
    return (this.#closed.get(`${node} ${client}`) ?? 0) > this.#world.scheduler.nowMs;
  }

  #lost(node: NodeId, client: ClientId): boolean {
    const { random, network } = this.#world;
    return random.chance(network.faults.lossPerMille, 1000) || this.#isClosed(node, client);
  }
}
