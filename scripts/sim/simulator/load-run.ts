/**
 * Load seeds (K1). A client writes steadily, until a log that was never truncated would be well beyond its bound.
 * Snapshots may be slower than the log grows, backups may be frequent, and the leader may be a traitor.
 */
import type { Random } from '../../../src/base/random.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { InvariantViolation } from './checkers/checker.ts';
import { LogSizeChecker } from './checkers/log-size.ts';
import { openClientInSimulator } from './clients/library.ts';
import type { SimCluster } from './cluster.ts';
import { NO_NETWORK_FAULTS } from './network.ts';
import type { SimPlan, SimLoadPlan } from './plan.ts';
import type { SimSnapshotPlan } from './snapshot-plan.ts';

/** The whole state fits into one part, so a snapshot takes two writes: that part, and the list of parts. */
const SNAPSHOTS: SimSnapshotPlan = {
  sizes: { spacingBytesMin: 512, spacingOfState: 0, partBytesMin: 65_536, partBytesMax: 131_072 },
  losesStates: false,
  damagesLogs: false,
  makesBackups: false,
  hasEnding: false,
  attacks: [],
  liesAlone: false,
};

const ATTACKS = [
  'old-checkpoint-entries',
  'no-checkpoint-entries',
  'no-checkpoints',
  'false-states',
];
const WRITE_INTERVAL_MS = 50;
/** The time of a snapshot beside its writes, and for its Checkpoints to arrive. */
const SNAPSHOT_MARGIN_MS = 50;
/** A run ends after so many windows, in which it should have written three times the bound. */
const WINDOWS_MAX = 48;

/** Turns a plan without traitors into that of a load seed. */
export function toLoadPlan(plan: SimPlan, random: Random): SimPlan {
  // K4: every traitor also pretends to download forever.
  const names = [random.pick(ATTACKS), 'part-flood'];
  const attacks = names.map((name) => ({ name, trigger: { type: 'always' } }) as const);
  const hasTraitor = random.chance(1, 2) && faultsTolerated(plan.nodes) > 0;
  return {
    ...plan,
    load: {
      parameters: { ...DEFAULT_PARAMETERS, requestTimeoutMs: 300 },
      partMsMax: random.pick([1, 300, 900]),
    },
    traitors: hasTraitor ? [{ node: 0, attacks, twin: false, rollsBack: false }] : [],
    snapshots: { ...SNAPSHOTS, makesBackups: random.chance(1, 3) },
    network: NO_NETWORK_FAULTS,
    syncMsMax: 1,
    skewMs: 0,
    driftPpm: 0,
    clients: 1,
    programs: 0,
    faultyClients: 0,
    changes: null,
    etcd: null,
    watches: null,
  };
}

/** Returns the number of answered writes. */
export async function runUnderLoad(
  world: SimCluster,
  { parameters, partMsMax }: SimLoadPlan,
): Promise<number> {
  const { scheduler, checkers, plan, random } = world;
  // The timeout doubles with each term that a traitor has led (S3).
  const timeoutsMs = (2 ** (plan.traitors.length + 1) - 1) * parameters.requestTimeoutMs;
  const windowMs = 2 * partMsMax + SNAPSHOT_MARGIN_MS + timeoutsMs;
  const logSize = new LogSizeChecker({ ...SNAPSHOTS, windowMs }, () => scheduler.nowMs);
  checkers.add(logSize);
  for (const node of world.nodes) {
    node.directory.parts.writeMs = () => random.between(Math.ceil(partMsMax / 2), partMsMax);
    node.start();
  }
  const client = openClientInSimulator(
    world.genesis.configuration.clients[0]?.id as ClientId,
    world,
  );
  let answered = 0;
  const write = (): void => {
    client.put('key', 'value').then(
      () => answered++,
      () => undefined,
    );
    scheduler.after(WRITE_INTERVAL_MS, write);
  };
  scheduler.after(2 * parameters.electionTimeoutMs, write);
  const isEnough = (): boolean => logSize.writtenBytes > 1.25 * logSize.boundBytes;
  await world.run(WINDOWS_MAX * windowMs, isEnough);
  if (!isEnough())
    throw new InvariantViolation('liveness', 'too little was written to test the bound');
  return answered;
}
