/** A real node, reduced to frames in and frames out. Equal inputs give equal outputs. */
import type { MemoryLevel } from 'memory-level';
import { WITHOUT_SEND_QUEUES } from '../../scripts/lib/protocol/links.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../src/crypto/epochs.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import type { Connection } from '../../src/network/connection.ts';
import { PeerTraffic } from '../../src/network/peer-traffic.ts';
import { SignedLink } from '../../src/network/signed-link.ts';
import { deriveKeyPair } from '../../src/platform/native-crypto.ts';
import type { ReplicaHost } from '../../src/replica/host.ts';
import type { Links } from '../../src/replica/ports.ts';
import { SnapshotRangeTracker } from '../../src/replica/snapshots/snapshot-layout.ts';
import { createHost } from '../../src/server/create-host.ts';
import { raftReplicaFactory, tangaroaReplicaFactory } from '../../src/server/protocols.ts';
import { openNodeLog } from '../../src/storage/level-log.ts';
import { openInMemoryStorage } from '../../src/storage/memory-storage.ts';
import { NodeKeys } from '../../src/storage/node-keys.ts';
import type { NodeStorage } from '../../src/storage/node-storage.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';
import type { Announcement } from '../../src/wire/link-frame.ts';
import { keyValueAndEtcdMachine } from '../../scripts/sim/simulator/combined-machine.ts';
import { ROOMY_RECENT_CHANGES } from '../../scripts/sim/simulator/recent-changes-sizes.ts';
import { DEFAULT_SNAPSHOT_SIZES } from '../../src/replica/snapshots/ports.ts';
import {
  ed25519,
  isNode,
  LEADER,
  nameOf,
  participant,
  VOTERS,
  type Cluster,
  type Disk,
  type PartyDeps,
} from './cluster.ts';

const BARE_LINK = {
  wrap: (frame: Uint8Array) => frame,
  open: (frame: Uint8Array) => ({ type: 'accepted', frame }),
} as unknown as SignedLink;

export class NodeParty {
  readonly data: NodeStorage;
  readonly knownEpochs: EpochHistory;
  /** Set before `start` returns. */
  host!: ReplicaHost;
  readonly #deps: PartyDeps;
  readonly #traffic = new Map<string, PeerTraffic>();
  readonly #announcements: Announcement[] = [];

  private constructor(data: NodeStorage, deps: PartyDeps) {
    this.data = data;
    this.#deps = deps;
    this.knownEpochs = deps.cluster.epochs.copy();
  }

  static async start(name: string, deps: PartyDeps): Promise<NodeParty> {
    const { cluster, clock } = deps;
    const { context } = cluster;
    const data = await openDisk(name, cluster);
    const party = new NodeParty(data, deps);
    const layout = new SnapshotRangeTracker();
    const service = keyValueAndEtcdMachine();
    const machine = await openExecutor({
      database: data.state,
      digest: context.digest,
      machine: service,
      wallMs: () => clock.now().wallMs,
      onWrite: (key) => layout.written(key),
      queryLimit: undefined,
      recentChanges: { sizes: ROOMY_RECENT_CHANGES, monotonicMs: () => clock.now().monotonicMs },
    });
    const loaded = await openNodeLog(data, { machine, context });
    const links = party.#links();
    const isRaft = cluster.genesis.document.protocol === 'raft';
    const makeReplica = isRaft
      ? raftReplicaFactory(data, { random: new Random(VOTERS.indexOf(name)) })
      : tangaroaReplicaFactory(data, ed25519);
    const files = { context, makeReplica, machine, layout, loaded, knownEpochs: party.knownEpochs };
    const parts = { ...files, data, links, log: () => undefined, clock, ed25519 };
    const sizes = isRaft ? null : DEFAULT_SNAPSHOT_SIZES;
    const { host } = await createHost({
      ...parts,
      sizes,
      program: service,
      status: () => ({}),
    });
    party.host = host;
    party.host.start();
    await party.host.ready;
    for (const peer of links.peers().keys()) party.connected(peer);
    return party;
  }

  /** Links that never close, so that a node gets every message of an exchange, even after an invalid one. */
  #links(): Links {
    const { cluster, clock, send, downSinceMs } = this.#deps;
    const epochs = this.knownEpochs;
    const stateOf = (peer: NodeId) => ({
      connected: !downSinceMs.has(peer),
      lastHeardMs: downSinceMs.get(peer) ?? clock.now().monotonicMs,
    });
    return {
      sendToPeer: (peer, frame) => this.#trafficWith(peer).send(frame),
      sendToClient: (client, frame) => {
        send(nameOf(cluster, client), frame);
        return 1;
      },
      ...WITHOUT_SEND_QUEUES,
      isClientConnected: () => true,
      closePeer: () => undefined,
      closeClient: () => undefined,
      enter: (proof) => {
        if (proof.entry.header.epoch === epochs.configuration.epoch) epochs.add(proof);
      },
      peers: () => {
        const peers = epochs.configuration.members.filter(({ id }) => id !== this.data.self);
        return new Map(peers.map(({ id }) => [id, stateOf(id)]));
      },
    };
  }

  #trafficWith(peer: NodeId): PeerTraffic {
    const known = this.#traffic.get(peer);
    if (known !== undefined) return known;
    const { cluster, send } = this.#deps;
    const { context, hasLinkFrames = false } = cluster;
    const { self, keys } = this.data;
    const nonceOf = (a: string, b: string): string => context.digest(utf8(a + b));
    const session = {
      boundKey: null,
      ownNonce: nonceOf(self, peer),
      remoteNonce: nonceOf(peer, self),
    };
    const sign = (bytes: Uint8Array): Uint8Array => ed25519.sign(bytes, keys.present.secretKey);
    const deps = { context, epochs: this.knownEpochs, sign, verify: ed25519.verify };
    const connection: Pick<Connection, 'send'> = {
      send: (frame) => {
        send(peer, frame);
        return true;
      },
    };
    const link = hasLinkFrames ? new SignedLink({ self, peer, session }, deps) : BARE_LINK;
    const traffic = new PeerTraffic(connection as Connection, link, {
      frame: (frame) => this.host.peerFrame(peer, frame),
      announced: (announced) => this.#announcements.push(announced),
      namedMachine: () => undefined,
      malformed: () => undefined,
      charge: () => undefined,
    });
    this.#traffic.set(peer, traffic);
    return traffic;
  }

  connected(peer: string): void {
    this.host.peerConnected(peer as NodeId);
  }

  announceTo(peer: string): void {
    const { wallMs: timeMs } = this.#deps.clock.now();
    this.#trafficWith(peer as NodeId).announce({ kind: 'announcement', timeMs, adminPort: 1 });
  }

  receive(from: string, frame: Uint8Array): void {
    const { id } = participant(this.#deps.cluster, from);
    if (isNode(from)) this.#trafficWith(id as NodeId).onFrame(frame);
    else this.host.clientFrame(id as ClientId, frame);
  }

  /** What the node has concluded, apart from the frames that it has sent. */
  get conclusions(): object {
    const { core, snapshots } = this.host.status();
    const { epoch, term, role, leader, accepted, prepared, committed } = core;
    const announcements = [...this.#announcements];
    return { epoch, term, role, leader, accepted, prepared, committed, snapshots, announcements };
  }

  async copyDisk(): Promise<Disk> {
    const { log, state, mark } = this.data;
    return {
      log: await level(log).iterator().all(),
      state: await level(state).iterator().all(),
      writes: mark.writes,
    };
  }
}

function level(inMemory: object): MemoryLevel<Uint8Array, Uint8Array> {
  return inMemory as MemoryLevel<Uint8Array, Uint8Array>;
}

async function openDisk(name: string, cluster: Cluster): Promise<NodeStorage> {
  const { secretKey, disk } = participant(cluster, name);
  // Memory opens only for a key of the genesis, so the node's own name and key are set afterwards.
  const founder = participant(cluster, LEADER);
  const empty = await openInMemoryStorage({
    genesis: formatGenesis(cluster.genesis.document),
    secretKey: founder.replacedKey ?? founder.secretKey,
  });
  if (disk !== undefined) {
    const put = ([key, value]: Disk['log'][number]) => ({ type: 'put', key, value }) as const;
    await level(empty.log).batch(disk.log.map(put));
    await level(empty.state).batch(disk.state.map(put));
    await empty.mark.advance(disk.writes);
  }
  return {
    ...empty,
    self: name as NodeId,
    keys: NodeKeys.inMemory(name, deriveKeyPair(secretKey)),
  };
}
