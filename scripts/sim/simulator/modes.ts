/** The simulator's modes. Each has a flag of its name, except `storm`, which is the default. */
import type { Random } from '../../../src/base/random.ts';
import { toCalmPlan } from './calm/plan.ts';
import { runCalmCluster } from './calm/run.ts';
import { toCatchUpPlan } from './catch-up/plan.ts';
import { runCatchUp } from './catch-up/run.ts';
import { toCensorshipPlan } from './censorship/plan.ts';
import { runCensorship } from './censorship/run.ts';
import { drawCovertPlan } from './covert/plan.ts';
import { runCovert } from './covert/run.ts';
import { runUnderLoad, toLoadPlan } from './load-run.ts';
import { drawLockPlan, runLockContenders } from './locks/run.ts';
import type {
  SimCatchUpPlan,
  SimCensorshipPlan,
  SimLoadPlan,
  SimMode,
  SimPlan,
  SimPlanOverrides,
  SimProgressPlan,
} from './plan.ts';
import type { SeedContext } from './runtime.ts';
import { runStorm } from './storm-run.ts';
import { toTermsPlan } from './terms/plan.ts';
import { runSchedules } from './terms/search.ts';
import { drawProgressPlan } from './progress/plan.ts';
import { runProgress } from './progress/run.ts';
import { drawVersionsPlan, runVersions } from './versions/run.ts';

/** The options of the command that some mode refuses. Without `protocol`, a mode runs only Tangaroa. */
export const MODE_OPTIONS = [
  'protocol',
  'traitors',
  'attacks',
  'storm',
  'delay',
  'changes',
  'snapshots',
  'etcd',
  'watches',
  'feeds',
  'without',
  'shrink',
] as const;

interface PlanSource {
  readonly seed: number;
  readonly fixed: SimPlanOverrides;
  /** The seed's generator for one part of the plan. */
  readonly generator: (part: string) => Random;
  /** Draws the seed's ordinary plan, with further overrides. */
  readonly storm: (more?: Partial<SimPlanOverrides>) => SimPlan;
}

interface SimModeDefinition {
  /** Its line in `--help` and `--list`. */
  readonly what: string;
  readonly options: readonly (typeof MODE_OPTIONS)[number][];
  readonly nodesMin: number;
  readonly plan: (source: PlanSource) => SimPlan;
  readonly run: (context: SeedContext) => Promise<void>;
}

function honestPlan({ fixed, storm }: PlanSource): SimPlan {
  return storm({ nodes: fixed.nodes ?? 4, traitors: 0 });
}

export const SIM_MODES: Readonly<Record<SimMode['name'], SimModeDefinition>> = {
  storm: {
    what: 'every seed has a storm of faults, after which the cluster must answer all requests and converge',
    options: MODE_OPTIONS,
    nodesMin: 1,
    plan: ({ storm }) => storm(),
    run: ({ play, seed, runtime }) =>
      play((world) => runStorm(world, seed, runtime.openPrograms(world))),
  },
  calm: {
    what: 'every seed has only honest nodes and a good network, and fails at the first election or stall',
    options: ['changes', 'snapshots', 'watches', 'without', 'shrink'],
    nodesMin: 1,
    plan: ({ storm, generator }) =>
      toCalmPlan(storm({ traitors: 0, changes: true, healedDelayMs: 1 }), generator('parameters')),
    run: ({ play }) =>
      play(async (world) => ({ faults: await runCalmCluster(world, world.random.fork()) })),
  },
  load: {
    what: 'every seed writes enough to exceed the bound on the log, with slow snapshots, backups or a traitor',
    options: ['snapshots', 'without', 'shrink'],
    nodesMin: 1,
    plan: (source) => toLoadPlan(honestPlan(source), source.generator('load')),
    run: ({ play, plan }) =>
      play(async (world) => ({ answered: await runUnderLoad(world, plan.load as SimLoadPlan) })),
  },
  censorship: {
    what: 'in every seed, the leader and several faulty clients work together against one honest client',
    options: ['without', 'shrink'],
    nodesMin: 4,
    plan: (source) => toCensorshipPlan(honestPlan(source), source.generator('censorship')),
    run: ({ play, plan }) =>
      play((world) => runCensorship(world, plan.censorship as SimCensorshipPlan)),
  },
  'catch-up': {
    what: 'in every seed, a node returns over a narrow link while writes use much of it',
    options: [],
    nodesMin: 4,
    plan: (source) => toCatchUpPlan(honestPlan(source), source.generator('catch-up')),
    run: ({ play, plan }) => play((world) => runCatchUp(world, plan.catchUp as SimCatchUpPlan)),
  },
  progress: {
    what: 'every seed has traitors on a timely network, often after a storm, and checks each step of the argument for progress',
    options: ['traitors', 'attacks', 'storm', 'snapshots', 'without', 'shrink'],
    nodesMin: 4,
    plan: ({ storm, fixed, generator }) => drawProgressPlan(storm, fixed, generator('progress')),
    run: ({ play, plan }) => play((world) => runProgress(world, plan.progress as SimProgressPlan)),
  },
  covert: {
    what: 'in every seed, traitors withhold their help, or lie to ordinary programs, often without other faults',
    options: ['traitors', 'attacks', 'storm', 'without', 'shrink'],
    nodesMin: 4,
    plan: ({ storm, fixed, generator }) => drawCovertPlan(storm, fixed, generator),
    run: ({ play, seed, runtime }) => play((world) => runCovert(world, seed, runtime)),
  },
  locks: {
    what: 'in every seed, programs compete for a lock during a storm, and its holders are paused or crash',
    options: ['traitors', 'attacks', 'storm', 'changes', 'snapshots', 'without', 'shrink'],
    nodesMin: 1,
    plan: ({ storm, fixed, generator }) => drawLockPlan(storm, fixed, generator('locks')),
    run: ({ play, seed }) => play((world) => runLockContenders(world, seed)),
  },
  versions: {
    what: 'every seed switches between versions of a custom state machine, while programs are rolled back, and traitors lie about theirs',
    options: ['traitors', 'attacks', 'storm', 'snapshots', 'without', 'shrink'],
    nodesMin: 1,
    plan: ({ storm, fixed, generator }) => drawVersionsPlan(storm, fixed, generator('versions')),
    run: ({ play }) => play(runVersions),
  },
  terms: {
    what: 'every seed draws a pending operation, and searches the losses of messages in up to N terms (try 3)',
    options: ['traitors', 'snapshots'],
    nodesMin: 4,
    plan: ({ storm, seed, fixed, generator }) =>
      toTermsPlan(storm(), seed, fixed, generator('terms')),
    run: runSchedules,
  },
};
