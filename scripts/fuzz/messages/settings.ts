/** The simulated clusters in which a faulty member sends generated messages. */
import {
  buildRestoredClusterEntry,
  certifyRestoreProposal,
  signRestoreProposal,
} from '../../../src/backup/restore-proposal.ts';
import type { Random } from '../../../src/base/random.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClusterId,
  type NodeId,
  type ClientId,
} from '../../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import { openNodeLog } from '../../../src/storage/level-log.ts';
import { encodeManifest } from '../../../src/wire/snapshot.ts';
import { fakeEd25519 } from '../../lib/protocol/fake-ed25519.ts';
import { NODE_RUNTIME } from '../../sim/node-runtime.ts';
import {
  changeEpochFirstLeader,
  type ConfigurationChanger,
} from '../../sim/simulator/changes/next-change.ts';
import { addNodeAsStandby, replaceVoters } from '../../sim/simulator/changes/next-node-change.ts';
import { openClientInSimulator } from '../../sim/simulator/clients/library.ts';
import { SimCluster } from '../../sim/simulator/cluster.ts';
import {
  FREQUENT_SNAPSHOTS,
  reconfigurationPlanWith,
  withoutFaults,
} from '../../sim/simulator/faultless-plan.ts';
import { NO_PLAN_OVERRIDES, type SimPlan } from '../../sim/simulator/plan.ts';
import { randomSimPlan } from '../../sim/simulator/random-plan.ts';
import { decodeNodeMessage } from './generators.ts';
import { Knowledge } from './knowledge.ts';

export interface Setting {
  readonly voters?: number;
  /** The change that an administrator makes first. */
  readonly change?: ConfigurationChanger;
  readonly isStandbyFaulty?: boolean;
  /** Whether the administrator keeps making random changes. */
  readonly keepsChanging?: boolean;
  readonly replacesConvicted?: boolean;
  readonly hasSnapshots?: boolean;
  readonly isRestored?: boolean;
}

const STANDBY = 'p1' as NodeId;

const addStandby: ConfigurationChanger = (present, deps) => ({
  ...addNodeAsStandby(STANDBY)(present, deps),
  deadAfterMs: 120_000,
});

/** G8: the faulty voter keeps its key and its links. */
const replaceFaultyVoter: ConfigurationChanger = (present, deps) => {
  const faulty = deps.candidates.filter(({ isHonest }) => !isHonest).map(({ id }) => id);
  return replaceVoters(faulty, [STANDBY])(present, deps);
};

export const SETTINGS = {
  'first epoch': {},
  'later epoch': { change: changeEpochFirstLeader },
  standby: { change: addStandby },
  'faulty standby': { change: addStandby, isStandbyFaulty: true },
  'seven voters': { voters: 7 },
  snapshots: { hasSnapshots: true },
  changing: { keepsChanging: true, hasSnapshots: true },
  restored: { isRestored: true, hasSnapshots: true },
  'restored, with a new node': { isRestored: true, hasSnapshots: true, change: addStandby },
  'removed voter': { hasSnapshots: true, change: replaceFaultyVoter },
} satisfies Record<string, Setting>;

export type SettingName = keyof typeof SETTINGS;

function planOf(setting: Setting, faulty: number | null, random: Random): SimPlan {
  const { voters: nodes = 4, isStandbyFaulty = false } = setting;
  const traitors =
    faulty === null
      ? []
      : [{ node: isStandbyFaulty ? nodes : faulty, attacks: [], twin: false, rollsBack: false }];
  return {
    ...withoutFaults(randomSimPlan(1, { ...NO_PLAN_OVERRIDES, nodes, traitors: 0 })),
    traitors: isStandbyFaulty ? [] : traitors,
    // No program runs. Its key is the faulty member's, and gives this cluster another id than the one before a restore.
    programs: traitors.length,
    syncMsMax: random.pick([1, 1, 20]),
    thinkMsMax: 600,
    snapshots: setting.hasSnapshots === true ? FREQUENT_SNAPSHOTS : null,
    changes: {
      ...reconfigurationPlanWith(STANDBY),
      ...(setting.keepsChanging === true && { pauseMsMax: 1_500 }),
      traitors: isStandbyFaulty ? traitors : [],
      replacesConvicted: setting.replacesConvicted === true,
    },
  };
}

/** Lets simulated time pass, also if no event is due. */
export function pass(world: SimCluster, ms: number): Promise<void> {
  world.scheduler.after(ms, () => undefined);
  return world.run(world.scheduler.nowMs + ms);
}

/** Makes a cluster whose nodes have not started. `oldLog` is the log that a restored cluster continues. */
export async function makeCluster(
  setting: Setting,
  faulty: number,
  random: Random,
): Promise<{ readonly world: SimCluster; readonly oldLog: readonly Entry[] }> {
  // The simulator's checkers expect a log without a gap.
  const isChecked = setting.isRestored !== true;
  const world = new SimCluster(planOf(setting, faulty, random), random.fork(), NODE_RUNTIME, {
    isChecked,
  });
  if (isChecked) return { world, oldLog: [] };
  const oldLog = await recordOldLog(random);
  await Promise.all([restore(world, oldLog.at(-1) as Entry), passInSteps(world, 200)]);
  return { world, oldLog };
}

/** Lets the disks of stopped nodes finish their writes. */
async function passInSteps(world: SimCluster, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed++) await pass(world, 1);
}

export async function startCluster(
  world: SimCluster,
  { change, keepsChanging }: Setting,
): Promise<void> {
  for (const node of world.nodes) node.start();
  keepWriting(world);
  await pass(world, 400);
  if (keepsChanging === true || change === undefined) return;
  world.clients.administrator?.conclude(change);
  await pass(world, 1_200);
}

function keepWriting(world: SimCluster): void {
  // The simulator's own clients need its checkers.
  if (world.isChecked) return world.clients.resume();
  const client = openClientInSimulator(world.clients.honest[0]?.id as ClientId, world);
  const put = (): void => {
    // Nodes crash, so a put may time out. The episode's end judges whether they commit.
    client.put('key', 'x'.repeat(100)).catch(() => undefined);
    world.scheduler.after(world.plan.thinkMsMax / 2, put);
  };
  put();
}

/** Runs another cluster through epochs and terms that the restored one will have, too. */
async function recordOldLog(random: Random): Promise<readonly Entry[]> {
  const setting = { ...SETTINGS['later epoch'], hasSnapshots: true };
  const world = new SimCluster(planOf(setting, null, random), random.fork(), NODE_RUNTIME, {
    isChecked: false,
  });
  const knowledge = new Knowledge();
  world.network.tap = (_, __, frame) => knowledge.learn(decodeNodeMessage(frame, world.context));
  await startCluster(world, setting);
  for (let terms = random.below(3); terms > 0; terms--) {
    for (const node of world.nodes) node.resign();
    await pass(world, 100);
  }
  return knowledge.chainTo(knowledge.entries.at(-1) as Entry, Infinity);
}

/** B3: writes what `tangaroa restore` writes, with an empty state and the simulator's signatures. */
async function restore(world: SimCluster, last: Entry): Promise<void> {
  const { genesis, context } = world;
  const entry = buildRestoredClusterEntry(genesis, last, world.wallMs(), {
    type: 'restored',
    from: last.hash as string as ClusterId,
  });
  const manifest = encodeManifest({
    header: entry.header,
    stateDigest: ZERO_HASH,
    bytes: 0,
    parts: [],
  });
  const proposal = { genesis, entry, snapshot: context.digest(manifest) };
  const founders = genesis.configuration.voters.map((id) => world.node(id));
  const { proof, base } = certifyRestoreProposal(
    proposal,
    founders.map(({ id, keys }) =>
      signRestoreProposal(proposal, id, keys.present.secretKey, fakeEd25519),
    ),
  );
  world.history.note(proof);
  world.clients.administrator?.follow([proof]);
  for (const { id: self, keys, directory } of founders) {
    directory.parts.load(new Map([[proposal.snapshot, manifest]]));
    const log = directory.log.open();
    await log.open();
    const data = {
      self,
      genesis,
      keys,
      log,
      mark: directory.mark,
      damage: { log: null, state: null },
    };
    const { store } = await openNodeLog(data, { machine: { applied: NO_POSITION }, context });
    await store.compact(base, [proof]);
  }
}
