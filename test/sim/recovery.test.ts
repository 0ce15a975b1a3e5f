/**
 * B4: tests a cluster that permanently loses all but a few nodes during random faults. The chain that the remaining
 * logs prove must contain every acknowledged write, if an honest one of these nodes knows that a quorum had it.
 */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { auditLog } from '../../src/backup/audit-log.ts';
import { BackupError } from '../../src/backup/backup-error.ts';
import { chooseRecoveryChain, type RecoveryChain } from '../../src/backup/recovery-chain.ts';
import {
  readStoppedNodeLog,
  type StoppedNodeLogCopy,
  type StoppedNodeLog,
} from '../../src/backup/offline-log.ts';
import { certifiedPosition, type EpochProof } from '../../src/consensus/model/certificate.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { LostEntriesError } from '../../src/storage/log-errors.ts';
import { fakeEd25519 } from '../../scripts/lib/protocol/fake-ed25519.ts';
import { FaultInjector } from '../../scripts/sim/simulator/faults.ts';
import type { DiskImage } from '../../scripts/sim/simulator/node/disk.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { memoryDatabase } from '../../scripts/lib/fixtures/machine.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

const SEEDS = 6;
const STORM_MS = 4_000;

/** All choices of one or two elements. */
function* pairsOf<T>(items: readonly T[]): Generator<readonly T[]> {
  for (const [i, item] of items.entries()) {
    yield [item];
    for (const other of items.slice(i + 1)) yield [item, other];
  }
}

async function copyOf(
  path: string,
  image: DiskImage,
  proofs: readonly EpochProof[] = [],
): Promise<StoppedNodeLogCopy> {
  const database = memoryDatabase();
  await database.open();
  await database.batch(image.map(([key, value]) => ({ type: 'put', key, value })));
  return { path, database, damage: null, proofs };
}

function hashAt({ log, tail }: RecoveryChain, index: number): string | undefined {
  return [...log.recovered.recent, ...tail].find(({ header }) => header.index === index)?.hash;
}

/** The highest index that the node itself knows a quorum to have accepted. */
function knownTo({ recovered: { committed, prepared } }: StoppedNodeLog): number {
  return Math.max(committed.index, prepared === null ? 0 : certifiedPosition(prepared).index);
}

test(
  'B4: whichever nodes remain, no entry is lost that a quorum had, if they know of it',
  { tags: 'long' },
  async () => {
    let kept = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = new Random(seed);
      const without = ['changes', 'snapshots', 'etcd'];
      const plan = randomSimPlan(seed, {
        ...NO_PLAN_OVERRIDES,
        nodes: 4,
        stormMs: STORM_MS,
        without,
      });
      const world = new SimCluster(plan, random, NODE_RUNTIME);
      for (const node of world.nodes) node.start();
      world.clients.resume();
      new FaultInjector(world, random.fork(), STORM_MS);
      await world.run(STORM_MS);
      const { context, genesis, checkers } = world;
      const judge = { genesis: genesis.entry, context, ed25519: fakeEd25519 };
      const images = new Map<string, DiskImage>();
      for (const { id, directory } of world.candidates) images.set(id, await directory.log.image());
      for (const ids of pairsOf([...images.keys()])) {
        const copies = await Promise.all(ids.map((id) => copyOf(id, images.get(id) ?? [])));
        const logs: StoppedNodeLog[] = [];
        for (const copy of copies) logs.push(await readStoppedNodeLog(copy, copies, judge));
        const choice = await chooseRecoveryChain(logs, judge);
        for (const log of logs.filter(({ node }) => world.isHonest(node))) {
          let index = Math.min(knownTo(log), checkers.agreement.highest);
          while (checkers.agreement.hashAt(index) === null) index--;
          expect(hashAt(choice, index), `seed ${seed}, ${ids.join(' and ')}, entry ${index}`).toBe(
            checkers.agreement.hashAt(index),
          );
          kept++;
        }
      }
    }
    expect(kept).toBeGreaterThan(SEEDS * 10);
  },
);

/**
 * Whether the error is about entries that a disk has lost, and that no remaining log has. Such an error accuses no
 * node.
 */
function isLoss(error: unknown): boolean {
  return (
    error instanceof LostEntriesError ||
    (error instanceof BackupError && error.code === 'unreadable')
  );
}

test(
  'B4, B5: the log of an honest node is never accused, whatever happened to the node',
  { tags: 'long' },
  async () => {
    let [judged, cut] = [0, 0];
    for (const seed of [502, 503, 506, 507, 509, 510, 511, 512]) {
      const random = new Random(seed);
      const fixed = {
        ...NO_PLAN_OVERRIDES,
        stormMs: STORM_MS,
        changes: true,
        snapshots: true,
        without: ['etcd'],
      };
      const world = new SimCluster(randomSimPlan(seed, fixed), random, NODE_RUNTIME);
      for (const node of world.nodes) node.start();
      world.clients.resume();
      new FaultInjector(world, random.fork(), STORM_MS);
      await world.run(STORM_MS);
      const { context, genesis, history } = world;
      const judge = { genesis: genesis.entry, context, ed25519: fakeEd25519 };
      const proofs = history.proofsAfter(0 as Epoch);
      const images: (readonly [string, DiskImage])[] = [];
      for (const { id, directory } of world.candidates)
        if (world.isHonest(id)) images.push([id, await directory.log.image()]);
      const begun = images.filter(([, image]) => image.length > 1);
      for (const some of pairsOf(begun))
        try {
          const copies = await Promise.all(some.map(([id, image]) => copyOf(id, image, proofs)));
          const others = copies.length === 1 ? null : copies;
          const logs: StoppedNodeLog[] = [];
          for (const copy of copies) logs.push(await readStoppedNodeLog(copy, others, judge));
          await chooseRecoveryChain(logs, judge);
          for (const log of logs) await auditLog(log, judge, () => undefined);
          judged++;
          if (logs.some(({ base }) => base !== null)) cut++;
        } catch (error) {
          if (!isLoss(error))
            throw new Error(`seed ${seed}, ${some.map(([id]) => id).join(' and ')}`, {
              cause: error,
            });
        }
    }
    expect(judged).toBeGreaterThan(30);
    expect(cut).toBeGreaterThan(10);
  },
);
