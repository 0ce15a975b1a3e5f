/** K6, D6: a host either has a replica or catches up. The replicas of these tests only start and end. */
import { expect, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import type { EpochProof } from '../../../src/consensus/model/certificate.ts';
import {
  ZERO_HASH,
  type ClientId,
  type Epoch,
  type NodeId,
} from '../../../src/consensus/model/ids.ts';
import { STATEMENT_CODE } from '../../../src/consensus/model/signing.ts';
import { ReplicaHostFailure } from '../../../src/replica/failure.ts';
import { ReplicaHost, type AnyReplica, type ReplicaHostDeps } from '../../../src/replica/host.ts';
import type { NextEpochStartState } from '../../../src/replica/replica.ts';
import type { SnapshotManager } from '../../../src/replica/snapshots/snapshots.ts';
import type { DownloadedSnapshot } from '../../../src/replica/snapshots/ports.ts';
import { encodeSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { epochsOf, proveNextEpoch } from '../../../scripts/lib/fixtures/epochs.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import { SteppedClock } from '../../../scripts/lib/fixtures/handshakes.ts';

const cluster = makeTestCluster();
const arrived = { manifest: {}, checkpoints: [] } as unknown as DownloadedSnapshot;
const recovered = { commit: null } as RecoveredState;

/** A replica that ends on request, with `successor` if there is one by then. */
class LazyReplica {
  successor: NextEpochStartState | null = null;
  isAlive = true;
  readonly stopped: Promise<NextEpochStartState | null>;
  end!: (error?: Error) => void;

  constructor() {
    this.stopped = new Promise((resolve, reject) => {
      this.end = (error) => (error === undefined ? resolve(this.successor) : reject(error));
    });
  }

  start = (): void => undefined;
  resign = (): void => undefined;
  announce = (): void => undefined;
  stop = (): Promise<NextEpochStartState | null> => {
    this.end();
    return this.stopped;
  };
}

function makeHost(own: Partial<ReplicaHostDeps> = {}) {
  const replicas: LazyReplica[] = [];
  const epochs = epochsOf(cluster.configuration);
  const secretOf = (id: NodeId): Uint8Array => cluster.secretKeys.get(id) as Uint8Array;
  const { clusterId, ed25519 } = cluster;
  const proof = proveNextEpoch(epochs, {}, { clusterId, ed25519, secretOf });
  /** The proofs of epochs that the links got. */
  const entered: EpochProof[] = [];
  /** Frames of clients that arrived without a replica. */
  const answered: Uint8Array[] = [];
  const snapshots = {
    start: vi.fn<() => void>(),
    stop: vi.fn<() => void>(),
    entered: vi.fn<() => void>(),
    peerFrame: vi.fn<() => void>(),
    settled: null as Epoch | null,
  };
  /** Ends the current catch-up with a result, or with null to wait for more. */
  let waiting: (result: RecoveredState | null) => void = () => undefined;
  const take = vi.fn<ReplicaHostDeps['catchUp']['take']>();
  const caughtUp = (result: RecoveredState | null): void => waiting(result);
  const catchUp = { hasArrived: false };
  const host = new ReplicaHost({
    catchUp: {
      get hasArrived() {
        return catchUp.hasArrived;
      },
      run: () => new Promise((resolve) => (waiting = resolve)),
      stop: () => waiting(null),
      take,
      peerFrame: () => false,
    },
    log: () => undefined,
    clock: new SteppedClock(),
    whyRemoved: (settled) => (settled() === 3 ? 'not listed any more' : null),
    onSettled: () => undefined,
    makeReplica: () => {
      const replica = new LazyReplica();
      replicas.push(replica);
      return replica as unknown as AnyReplica;
    },
    epochs,
    machine: { applied: { index: 1, hash: '' } },
    links: { peers: () => new Map(), enter: (each) => void entered.push(each) },
    snapshots: snapshots as unknown as SnapshotManager,
    knownEpochs: { isListedSince: () => true },
    removal: null,
    whileAbsent: (_, frame) => void answered.push(frame),
    ...own,
  });
  const successor: NextEpochStartState = { proof, recovered };
  const heard = { take, entered, answered };
  return { host, replicas, caughtUp, catchUp, snapshots, epochs, successor, ...heard };
}

/** Lets pending promises run. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A host with its first replica. */
async function running(): Promise<ReturnType<typeof makeHost>> {
  const made = makeHost();
  made.host.start();
  await settle();
  made.caughtUp(recovered);
  await made.host.ready;
  return made;
}

test('D6: a host is ready once it has caught up, and answers clients until then', async () => {
  const { host, replicas, caughtUp, answered } = makeHost();
  const frame = new Uint8Array(3);
  host.start();
  host.clientFrame('a client' as ClientId, frame);
  expect(answered).toEqual([frame]);
  await settle();
  expect(replicas).toEqual([]);
  caughtUp(recovered);
  await host.ready;
  expect(replicas).toHaveLength(1);
  await host.stop();
});

test('K6: a state that arrived after the log was read is installed before the first replica', async () => {
  const { host, replicas, caughtUp, catchUp } = makeHost();
  host.start();
  await settle();
  catchUp.hasArrived = true;
  caughtUp(recovered);
  await settle();
  expect(replicas).toEqual([]);
  catchUp.hasArrived = false;
  caughtUp(recovered);
  await host.ready;
  expect(replicas).toHaveLength(1);
  await host.stop();
});

test('a host that stops while it catches up never has a replica', async () => {
  const { host, replicas } = makeHost();
  host.start();
  await host.stop();
  await host.ready;
  expect(replicas).toEqual([]);
});

test.each([
  ['', 0],
  [', also where the epoch ends just then (G6)', 1],
])('K6: a state is installed between two replicas%s', async (_, epoch) => {
  const { host, replicas, caughtUp, take, successor, epochs } = await running();
  if (epoch === 1) replicas[0]!.successor = successor;
  host.replaceState(arrived);
  await settle();
  expect(epochs.configuration.epoch).toBe(epoch);
  expect(host.isCatchingUp).toBe(true);
  expect(take).toHaveBeenCalledExactlyOnceWith(arrived);
  caughtUp(recovered);
  await settle();
  expect(replicas).toHaveLength(2);
  await host.stop();
});

test('C3: links and clients learn of the epochs that came with a state', async () => {
  const { host, caughtUp, successor, epochs, entered } = await running();
  host.replaceState(arrived);
  await settle();
  epochs.add(successor.proof);
  caughtUp(recovered);
  await settle();
  expect(entered).toEqual([successor.proof]);
  await host.stop();
});

test('G8: a removed node that needs deleted entries stops when a quorum of the new epoch names its state', async () => {
  const { host, snapshots } = makeHost();
  const checkpoint = Uint8Array.of(1, STATEMENT_CODE.checkpoint);
  host.start();
  host.peerFrame('n01' as NodeId, checkpoint);
  expect(host.removed).toBeNull();
  snapshots.settled = 3 as Epoch;
  host.peerFrame('n01' as NodeId, checkpoint);
  expect(host.removed).toBe('not listed any more');
  await host.stopped;
});

test('G8: a node whose log does not show its removal leaves once peers prove it', async () => {
  let onRemoved: (reason: string) => void = () => undefined;
  const removal: ReplicaHostDeps['removal'] = {
    start: (told) => (onRemoved = told),
    stop: () => undefined,
    peerFrame: (from) => onRemoved(`${from} says so`),
  };
  const { host } = makeHost({ removal });
  host.start();
  expect(host.removed).toBeNull();
  host.peerFrame('n01' as NodeId, new Uint8Array(2));
  expect(host.removed).toBe('n01 says so');
  await host.stopped;
});

test('L1: a removed node gets no part of the state', () => {
  const { host, snapshots } = makeHost({
    knownEpochs: { isListedSince: (peer) => peer !== 'n77' },
  });
  const frame = encodeSnapshotFrame({ kind: 'want-part', digest: ZERO_HASH });
  for (const peer of ['n77', 'n01'] as NodeId[]) host.peerFrame(peer, frame);
  expect(snapshots.peerFrame).toHaveBeenCalledExactlyOnceWith('n01', frame);
});

test('L2: a host without a replica pauses a peer until its account has refilled', () => {
  const clock = new SteppedClock();
  const { host } = makeHost({ clock });
  expect(host.charge('peer', 'n01', 2 * limits.peerWasteUsMax)).toBeGreaterThan(0);
  expect(host.charge('peer', 'n02', limits.peerWasteUsMax / 2)).toBe(0);
  clock.jump(10_000);
  expect(host.charge('peer', 'n01', 0)).toBe(0);
});

test('a host that fails stops everything that it started', async () => {
  const { host, replicas, snapshots } = await running();
  replicas[0]!.end(new ReplicaHostFailure('store-failed', 'no space left on device'));
  await expect(host.stopped).rejects.toThrow('no space');
  expect(snapshots.stop).toHaveBeenCalled();
});
