/** A simulated cluster: keys, genesis, nodes, traitors, clients, and the checkers that observe everything. */
import { toHex } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import {
  DEFAULT_PARAMETERS,
  genesisParameters,
  type ClientRecord,
  type Configuration,
  type ProtocolParameters,
} from '../../../src/consensus/model/configuration.ts';
import type { ClientId, HashFunction, Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import { makeGenesis, type Genesis } from '../../../src/wire/genesis.ts';
import { NEWEST_FORMAT_VERSION } from '../../../src/wire/service.ts';
import { entryHasherOf } from '../../../src/wire/protocol.ts';
import type { ScriptedAttacks } from '../../adversary/script.ts';
import { ConfigurationHistory } from './changes/configuration-history.ts';
import type { CommonCheckerSet } from './checkers/checkers.ts';
import { SimClientKeys, type SimClientKind } from './clients/client-keys.ts';
import { SimClient, type SimClientDeps, type HonestSimClient } from './clients/client.ts';
import { SimClients } from './clients/clients.ts';
import type { SimClientEnvironment } from './clients/environment.ts';
import { fakeEd25519, testSecretKey } from '../../lib/protocol/fake-ed25519.ts';
import { SimNetwork, nodeIdOfAddress, type ProcessAddress } from './network.ts';
import { SimNodeKeys } from './node/keys.ts';
import { SimNode } from './node/node.ts';
import type { ExecutionObserver } from './node/observed.ts';
import { genesisNodeNames, type SimPlan } from './plan.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from './protocol-profiles.ts';
import type { SimContext, SimProtocol } from './protocol.ts';
import { SimRaft } from './raft/raft.ts';
import { VirtualTimeScheduler } from './scheduler.ts';
import { BACKUP_INTERVAL_ENTRIES } from './snapshot-plan.ts';
import { FrameTamperer } from './tampering.ts';
import { SimTangaroa } from './tangaroa.ts';
import { SimTrace } from './trace.ts';
import type { SimPrograms } from './versions/programs.ts';
import { keyValueAndEtcdMachine } from './combined-machine.ts';

const POLL_INTERVAL_MS = 100;
/** An operator starts a new node within this time after it was added. */
const INSTALL_MS_MAX = 1_000;
const EPOCH_2026_MS = 1_790_000_000_000;

export interface SimClusterDeps {
  /** The fastest available SHA-256. */
  readonly digest: HashFunction;
  /** Resolves once the microtask queue is empty. */
  readonly settled: () => Promise<void>;
  readonly scripts?: ScriptedAttacks;
}

/** Options for the playground and for special tests. */
interface SimClusterOptions {
  /** Whether violations end the run; default true. */
  readonly isChecked?: boolean;
  readonly observer?: ExecutionObserver;
  /**
   * A separate random generator for traitors, so that a run is identical to one without traitors until they begin to
   * lie.
   */
  readonly traitorRandom?: Random;
  readonly makeClient?: (id: ClientId, deps: SimClientDeps) => HonestSimClient;
  /** Creates the state machine, to run a service other than the plan's default. */
  readonly makeMachine?: () => RawMachine;
}

export class SimCluster implements SimClientEnvironment {
  readonly #runtime: SimClusterDeps;
  readonly makeMachine: () => RawMachine;
  programs: SimPrograms | null = null;
  readonly plan: SimPlan;
  readonly random: Random;
  readonly traitorRandom: Random;
  readonly scripts: ScriptedAttacks | undefined;
  readonly isChecked: boolean;
  readonly observer: ExecutionObserver | undefined;
  readonly makeClient: SimClientEnvironment['makeClient'];
  readonly scheduler: VirtualTimeScheduler = new VirtualTimeScheduler();
  readonly trace: SimTrace = new SimTrace();
  readonly clientKeys: SimClientKeys;
  readonly genesis: Genesis;
  /** The nodes of the genesis, and those that join later. */
  readonly nodeIds: readonly NodeId[];
  readonly #keys: ReadonlyMap<NodeId, SimNodeKeys>;
  readonly history: ConfigurationHistory;
  readonly context: WireContext;
  readonly network: SimNetwork;
  readonly tamperer: FrameTamperer;
  readonly protocol: SimProtocol;
  /** All processes: those of nodes, and the twins of traitors. */
  readonly nodes: readonly SimNode[];
  readonly clients: SimClients;
  readonly elections: Set<number> = new Set<number>();
  /** Called after every event, once all microtasks that it started have run. */
  watch: (() => void) | null = null;
  isBackupDue = (index: number): boolean =>
    this.plan.snapshots?.makesBackups === true && index % BACKUP_INTERVAL_ENTRIES === 0;
  #polledMs = 0;

  constructor(
    plan: SimPlan,
    random: Random,
    runtime: SimClusterDeps,
    options: SimClusterOptions = {},
  ) {
    const { digest } = runtime;
    this.makeMachine =
      options.makeMachine ??
      (plan.etcd === null
        ? () => keyValueMachine(plan.covert?.formatVersion)
        : keyValueAndEtcdMachine);
    this.#runtime = runtime;
    this.scripts = runtime.scripts;
    this.plan = plan;
    this.random = random;
    this.traitorRandom = options.traitorRandom ?? random;
    this.isChecked = options.isChecked ?? true;
    this.observer = options.observer;
    this.makeClient = options.makeClient ?? ((id, deps) => new SimClient(id, deps));
    this.clientKeys = new SimClientKeys(plan);
    this.genesis = makeGenesisOf(plan, this.clientKeys, digest);
    const founders = this.genesis.configuration.voters;
    this.nodeIds = [...founders, ...(plan.changes?.newcomers ?? [])];
    this.#keys = new Map(
      this.nodeIds.map((id, i) => [
        id,
        new SimNodeKeys(i, i < founders.length ? testSecretKey(i) : null),
      ]),
    );
    this.history = new ConfigurationHistory(this.genesis, { digest });
    this.context = {
      clusterId: this.genesis.clusterId,
      digest,
      naming: entryHasherOf(plan.protocol, digest),
    };
    this.protocol = makeProtocol(this);
    const addresses = this.#addresses();
    // Tampering has generators of its own, so that it shifts no other random choice of a run.
    const networkSeed = random.u32();
    const tampering = new Random(~networkSeed);
    this.tamperer = new FrameTamperer({
      scheduler: this.scheduler,
      random: tampering.fork(),
      trace: this.trace,
      rates: () => this.network.faults,
    });
    this.network = new SimNetwork(addresses, {
      scheduler: this.scheduler,
      random: new Random(networkSeed),
      tamperer: this.tamperer,
      reconnected: (a, b) => this.#reconnected(a, b),
    });
    this.protocol.adversary.join(this.network);
    this.nodes = addresses.map((address) => this.#makeNode(address));
    this.clients = new SimClients(this, tampering.fork());
    this.history.onEpoch((configuration) => this.#install(configuration));
  }

  #addresses(): readonly ProcessAddress[] {
    const twins = this.plan.traitors.filter(({ twin }) => twin);
    return [...this.nodeIds, ...twins.map(({ node }) => `${this.nodeIds[node]}~2`)];
  }

  #makeNode(address: ProcessAddress): SimNode {
    const id = nodeIdOfAddress(address);
    const isFounder = this.genesis.configuration.voters.includes(id);
    return new SimNode({ address, keys: this.keysOf(id), isFounder }, this);
  }

  /** After a random delay, starts the nodes that a configuration lists for the first time, or with a new key. */
  #install({ members }: Configuration): void {
    for (const { id, publicKey, nextKey } of members) {
      const node = this.node(id);
      const isListed = [publicKey, nextKey].some((key) => node.keys.pairOf(key) !== null);
      if (node.isInstalled || !isListed) continue;
      node.install(this.history.proofsAfter(0 as Epoch));
      this.scheduler.after(this.random.below(INSTALL_MS_MAX), () => node.start());
    }
  }

  /** All possible members, each listed once, because a twin is the same node. */
  get candidates(): readonly SimNode[] {
    return this.nodes.filter(({ address, id }) => address === id);
  }

  get honestNodes(): readonly SimNode[] {
    return this.nodes.filter((node) => node.isHonest);
  }

  get hasTooManyTraitors(): boolean {
    return (
      this.plan.traitors.length >
      SIM_SETTINGS_BY_PROTOCOL[this.plan.protocol].toleratedFaults(this.plan.nodes)
    );
  }

  isHonest(node: NodeId): boolean {
    return !this.protocol.adversary.ids.has(node);
  }

  isHonestClient(client: ClientId): boolean {
    return this.kindOf(client) !== 'faulty';
  }

  /** The kind of a client that is or was listed. */
  kindOf(client: ClientId): SimClientKind {
    return this.clientKeys.of(this.history.client(client) as ClientRecord).kind;
  }

  clientSecret(client: ClientId): Uint8Array {
    return this.clientKeys.of(this.history.client(client) as ClientRecord).secretKey;
  }

  keysOf(node: NodeId): SimNodeKeys {
    return this.#keys.get(node) as SimNodeKeys;
  }

  get checkers(): CommonCheckerSet {
    return this.protocol.checkers;
  }

  sendToClient(from: NodeId, client: ClientId, frame: Uint8Array): void {
    this.protocol.adversary.overhearAnswer?.(from, frame);
    this.clients.answer(from, client, frame);
  }

  closeClient(from: NodeId, client: ClientId): void {
    this.clients.close(from, client);
  }

  #reconnected(a: ProcessAddress, b: ProcessAddress): void {
    this.scheduler.after(this.network.delayMs(), () => {
      if (!this.network.isUp(a, b) || !this.network.isUp(b, a)) return;
      this.nodes.find(({ address }) => address === a)?.connected(nodeIdOfAddress(b));
      this.nodes.find(({ address }) => address === b)?.connected(nodeIdOfAddress(a));
    });
  }

  node(id: NodeId): SimNode {
    return this.nodes.find((node) => node.id === id) as SimNode;
  }

  /**
   * Runs until the virtual time `untilMs`, or until `done` returns true. All microtasks that an event starts finish
   * before the next event runs.
   */
  async run(untilMs: number, done: () => boolean = () => false): Promise<void> {
    for (;;) {
      const next = this.scheduler.nextMs;
      if (next === null || next > untilMs) return;
      this.scheduler.step();
      await this.#runtime.settled();
      this.checkers.throwFirstViolation();
      for (const node of this.nodes) node.check();
      this.watch?.();
      if (this.scheduler.nowMs - this.#polledMs < POLL_INTERVAL_MS) continue;
      this.#polledMs = this.scheduler.nowMs;
      for (const node of this.nodes) node.poll();
      if (done()) return;
    }
  }

  wallMs(): number {
    return EPOCH_2026_MS + this.scheduler.nowMs;
  }
}

function parametersOf(plan: SimPlan): ProtocolParameters {
  // The accomplices of a censor need shares that hold several of the largest requests.
  if (plan.censorship !== undefined) return DEFAULT_PARAMETERS;
  return (plan.calm ?? plan.load ?? SIM_SETTINGS_BY_PROTOCOL[plan.protocol]).parameters;
}

function makeGenesisOf(plan: SimPlan, { all }: SimClientKeys, digest: HashFunction): Genesis {
  const hexOf = (secretKey: Uint8Array): string => toHex(fakeEd25519.publicKey(secretKey));
  return makeGenesis(
    {
      protocol: plan.protocol,
      edition: plan.covert?.formatVersion ?? NEWEST_FORMAT_VERSION['key-value'],
      name: 'simulated',
      nonce: '5e'.repeat(32),
      createdMs: EPOCH_2026_MS - 1_000,
      voters: genesisNodeNames(plan.nodes).map((id, i) => ({
        id,
        publicKey: hexOf(testSecretKey(i)),
        address: `127.0.0.1:${7101 + i}`,
      })),
      clients: all
        .filter(({ kind }) => kind !== 'guest')
        .map(({ name, role, publicKey }) => ({ name, role, publicKey: toHex(publicKey) })),
      parameters: genesisParameters(parametersOf(plan), plan.nodes),
    },
    digest,
  );
}

function makeProtocol(sim: SimContext): SimProtocol {
  switch (sim.plan.protocol) {
    case 'tangaroa':
      return new SimTangaroa(sim);
    case 'raft':
      return new SimRaft(sim);
  }
}
