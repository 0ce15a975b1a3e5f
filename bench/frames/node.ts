/** A whole node behind its links, with its data in memory and a clock that the caller moves. */
import { setImmediate } from 'node:timers/promises';
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import { deriveKeyPair } from '../../src/platform/native-crypto.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import { RECENT_CHANGES_SIZES } from '../../src/machine/recent-changes/table.ts';
import type { ReplicaHost } from '../../src/replica/host.ts';
import type { Clock, Links } from '../../src/replica/ports.ts';
import {
  DEFAULT_SNAPSHOT_SIZES,
  type SnapshotPartStore,
} from '../../src/replica/snapshots/ports.ts';
import { SnapshotRangeTracker } from '../../src/replica/snapshots/snapshot-layout.ts';
import { createHost } from '../../src/server/create-host.ts';
import { tangaroaReplicaFactory } from '../../src/server/protocols.ts';
import { openNodeLog } from '../../src/storage/level-log.ts';
import { LostEntriesError } from '../../src/storage/log-errors.ts';
import { NodeKeys } from '../../src/storage/node-keys.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/wire/peer.ts';
import { memoryDatabase } from '../../scripts/lib/fixtures/machine.ts';
import { WITHOUT_SEND_QUEUES } from '../../scripts/lib/protocol/links.ts';
import { cluster, GENESIS, positionAt } from './cluster.ts';
import type { FrameMeter } from './meter.ts';

const TICK_MS = 25;
const ignore = (): void => undefined;
const done = (): Promise<void> => Promise.resolve();

const NO_PARTS: SnapshotPartStore = {
  has: () => false,
  read: () => Promise.resolve(null),
  write: done,
  keep: done,
};

class ManualClock implements Clock {
  #ms = 0;
  readonly #deferred: (() => void)[] = [];
  readonly #timers = new Map<() => void, number>();

  readonly now: Clock['now'] = () => ({ monotonicMs: this.#ms, wallMs: 1_000 + this.#ms });
  readonly defer: Clock['defer'] = (callback) => void this.#deferred.push(callback);
  readonly every: Clock['every'] = (intervalMs, callback) => {
    this.#timers.set(callback, intervalMs);
    return () => this.#timers.delete(callback);
  };

  turn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }

  tick(): void {
    this.#ms += TICK_MS;
    for (const [callback, intervalMs] of [...this.#timers])
      if (this.#ms % intervalMs < TICK_MS) callback();
  }
}

export interface MeteredNode {
  readonly host: ReplicaHost;
  /** The kind and the addressee of each message to a peer. */
  readonly sent: readonly string[];
  /** Runs one turn of the event loop. */
  turn(): void;
  receive(from: NodeId, message: PeerMessage): void;
  /** Lets time pass until `isDone` holds. @throws AssertionError after ten seconds */
  until(what: string, isDone: () => boolean): Promise<void>;
  stop(): Promise<void>;
}

/** The node is not started yet. With `hasLostEntries`, it will wait for peers to repair its log (D6). */
export async function createNode(
  self: NodeId,
  { context, ed25519 }: FrameMeter,
  hasLostEntries: boolean,
): Promise<MeteredNode> {
  const [log, state] = [memoryDatabase(), memoryDatabase()];
  await log.open();
  const clock = new ManualClock();
  const service = keyValueMachine();
  const machine = await openExecutor({
    database: state,
    digest: context.digest,
    machine: service,
    queryLimit: undefined,
    recentChanges: { sizes: RECENT_CHANGES_SIZES, monotonicMs: () => clock.now().monotonicMs },
  });
  const keys = NodeKeys.inMemory(self, deriveKeyPair(cluster.secretKeys.get(self) as Uint8Array));
  const data = {
    self,
    genesis: GENESIS,
    keys,
    log,
    state,
    mark: { writes: 0, advance: ignore },
    damage: { log: null, state: null },
    forgetDamage: done,
    saveEpochs: done,
    openParts: () => Promise.resolve(NO_PARTS),
  };
  const loaded = await openNodeLog(data, { machine, context });
  const lost = (): Promise<never> =>
    Promise.reject(new LostEntriesError(2, positionAt(2_000), 'is missing'));
  const sent: string[] = [];
  const { host } = await createHost({
    data,
    machine,
    program: service,
    layout: new SnapshotRangeTracker(),
    loaded: hasLostEntries ? { ...loaded, recover: lost } : loaded,
    knownEpochs: loaded.epochs.copy(),
    links: recordingLinks(self, sent),
    sizes: DEFAULT_SNAPSHOT_SIZES,
    context,
    clock,
    log: ignore,
    ed25519,
    status: () => ({}),
    makeReplica: tangaroaReplicaFactory({ self, keys }, ed25519, undefined, false),
  });
  const until: MeteredNode['until'] = async (what, isDone) => {
    for (let ticks = 0; !isDone(); ticks++) {
      assert(ticks < 10_000 / TICK_MS, `the node ${what}`);
      clock.turn();
      await setImmediate();
      clock.tick();
    }
  };
  return {
    host,
    sent,
    until,
    turn: () => clock.turn(),
    receive: (from, message) => host.peerFrame(from, encodePeerMessage(message)),
    stop: async () => {
      let isStopped = false;
      const stopped = host.stop().finally(() => (isStopped = true));
      await Promise.all([stopped, until('stops', () => isStopped)]);
    },
  };
}

function recordingLinks(self: NodeId, sent: string[]): Links {
  const others = cluster.nodes.filter((id) => id !== self);
  return {
    ...WITHOUT_SEND_QUEUES,
    sendToPeer: (peer, frame) => {
      const decoded = decodePeerMessage(frame, cluster.context);
      if (decoded.ok) sent.push(`${decoded.value.kind} ${peer}`);
      return true;
    },
    sendToClient: () => 1,
    isClientConnected: () => true,
    closePeer: ignore,
    closeClient: ignore,
    enter: ignore,
    peers: () => new Map(others.map((id) => [id, { connected: true, lastHeardMs: null }])),
  };
}
