/**
 * Runs one seed: a fault phase, after which the healed cluster must answer every request and converge. Some seeds then
 * run the lagging-voter scenario. At the end, all honest nodes restart.
 */
import { Random } from '../../../src/base/random.ts';
import { failOnBugs } from '../../lib/protocol/bugs.ts';
import { shellQuote } from '../../../src/base/text.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from './protocol-profiles.ts';
import { withScriptTwins } from '../../adversary/script-network.ts';
import { catchUpCheck, catchUpUnderLoad } from './catch-up-bound.ts';
import { InvariantViolation } from './checkers/checker.ts';
import { runLaggingVoterScenario } from './lagging-voter-scenario.ts';
import { assertEqualStates } from './equal-states.ts';
import { healAllFaults, FaultInjector } from './faults.ts';
import { assertNoStuckVoters } from './checkers/stuck-voters.ts';
import { assertEtcdLiveness, convergeOrThrow } from './liveness.ts';
import { NO_PLAN_OVERRIDES, type SimPlanOverrides, type SimPlan } from './plan.ts';
import { randomSimPlan } from './random-plan.ts';
import type { SimRuntime, EtcdWorkload } from './runtime.ts';
import { SimCluster } from './cluster.ts';
import { runCalmCluster } from './calm/run.ts';
import { runCatchUp } from './catch-up/run.ts';
import { runCensorship } from './censorship/run.ts';
import { runUnderLoad } from './load-run.ts';
import { runOnSlowDisks } from './raft/slow-disks.ts';
import { truncateAndRestart } from './final-restart.ts';
import { createTermsCluster, ScheduleRun } from './terms/run.ts';
import { formatSchedule, searchSchedules, type Schedule } from './terms/schedule.ts';

/** The wait for verdicts of `stuck` is as long as the rest of a run, so only some seeds end with it. */
const IDLE_SEEDS_ONE_IN = 4;

export interface SimRunResult {
  readonly seed: number;
  readonly plan: SimPlan;
  /** How often each fault and each attack happened. */
  readonly faults: Readonly<Record<string, number>>;
  readonly attacks: Readonly<Record<string, number>>;
  readonly answered: number;
  /**
   * The highest term of an honest node, the number of terms that elected a leader, and the number of terms that did
   * not.
   */
  readonly terms: number;
  readonly elections: number;
  readonly viewLosses: number;
  readonly entries: number;
  /** Counts of what the checkers have checked. */
  readonly tallies: Readonly<Record<string, number>>;
  /** How many virtual milliseconds the cluster took to converge after the faults ended, and the bound for that time. */
  readonly healedMs: number;
  readonly boundMs: number;
  readonly simulatedMs: number;
  /** How many events the scheduler ran. */
  readonly steps: number;
  /** A hash of the order in which frames were delivered, to tell whether two runs were identical. */
  readonly schedule: number;
}

/**
 * The error of a failed run. Its message has the violation, the command that replays the run, and the end of the trace.
 */
export class SimFailure extends Error {
  override readonly name = 'SimFailure';
  /** The checker that found the violation; `error` for any other exception. */
  readonly checker: string;
  /** The violation's message, or the stack trace of any other exception. */
  readonly broken: string;
  readonly replay: string;
  readonly steps: number;
  /** The whole trace, oldest first. */
  readonly trace: readonly string[];

  readonly protocol: ProtocolName;

  constructor(seed: number, fixed: SimPlanOverrides, thrown: unknown, world: SimCluster) {
    // A node or client that catches a checker's violation reports it as the cause of a bug.
    const inner = thrown instanceof Error ? thrown.cause : undefined;
    const cause = inner instanceof InvariantViolation ? inner : thrown;
    const replay = formatReplayCommand(seed, fixed);
    const isViolation = cause instanceof InvariantViolation;
    const stack = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    const broken = isViolation ? cause.message : stack;
    super(
      `${describeExcessFaults(world)}${broken}\n\nreplay: ${replay}\n\n${world.trace.toString()}`,
    );
    this.checker = isViolation ? cause.checker : 'error';
    this.broken = broken;
    this.protocol = fixed.protocol;
    this.replay = replay;
    this.steps = world.scheduler.steps;
    this.trace = world.trace.lines;
  }
}

/**
 * If more nodes are faulty than the protocol tolerates, returns a preamble that states the limit and lists their
 * attacks.
 */
function describeExcessFaults({ plan, nodeIds, hasTooManyTraitors, scripts }: SimCluster): string {
  if (!hasTooManyTraitors) return '';
  const { title, toleratedFaults, catalogue } = SIM_SETTINGS_BY_PROTOCOL[plan.protocol];
  const triesOf = (name: string): string =>
    (scripts?.get(name)?.[plan.protocol] ?? catalogue.attacks.find((kind) => kind.name === name))
      ?.tries ?? '';
  const lies = plan.traitors.map(({ node, attacks }) => {
    const tried = attacks.map(({ name }) => `  ${name}: ${triesOf(name)}\n`);
    return `${nodeIds[node]} is one:\n${tried.join('')}`;
  });
  const count = toleratedFaults(plan.nodes);
  const limit = count === 0 ? 'no traitor' : count === 1 ? '1 traitor' : `${count} traitors`;
  return `${title} tolerates ${limit} among ${plan.nodes} nodes. ${lies.join('')}What breaks:\n`;
}

export function formatReplayCommand(seed: number, fixed: SimPlanOverrides): string {
  return `npm run sim -- --seed ${seed}${formatOptions(fixed)}`;
}

function formatOptions({
  protocol,
  nodes,
  traitors,
  attacks,
  stormMs,
  healedDelayMs,
  changes,
  snapshots,
  etcd,
  watches,
  calm,
  load,
  censorship,
  catchUp,
  terms,
  without,
}: SimPlanOverrides): string {
  const options = [
    protocol === 'tangaroa' ? '' : ` --protocol ${protocol}`,
    nodes === null ? '' : ` --nodes ${nodes}`,
    traitors === null ? '' : ` --traitors ${traitors}`,
    attacks === null ? '' : ` --attacks ${shellQuote(attacks.join(','))}`,
    stormMs === null ? '' : ` --storm ${stormMs / 1000}`,
    healedDelayMs === null ? '' : ` --delay ${healedDelayMs}`,
    changes ? ' --changes' : '',
    snapshots ? ' --snapshots' : '',
    etcd ? ' --etcd' : '',
    watches ? ' --watches' : '',
    calm ? ' --calm' : '',
    load ? ' --load' : '',
    censorship ? ' --censorship' : '',
    catchUp ? ' --catch-up' : '',
    terms === undefined
      ? ''
      : ` --terms ${typeof terms === 'number' ? terms : formatSchedule(terms)}`,
    without.length === 0 ? '' : ` --without ${without.join(',')}`,
  ];
  return options.join('');
}

export async function runSeed(
  seed: number,
  runtime: SimRuntime,
  fixed: SimPlanOverrides = NO_PLAN_OVERRIDES,
  watch: (world: SimCluster) => void = () => undefined,
): Promise<SimRunResult> {
  const plan = withScriptTwins(randomSimPlan(seed, fixed), runtime);
  if (fixed.terms !== undefined)
    return runSchedules(seed, plan, runtime, { ...fixed, terms: fixed.terms });
  const world = new SimCluster(plan, new Random(seed), runtime);
  watch(world);
  const run = async (): Promise<SimRunResult> => {
    const { calm, load, censorship, catchUp } = world.plan;
    const unhealed = { answered: 0, healedMs: 0, boundMs: 0 };
    if (calm)
      return resultOf(world, seed, await runCalmCluster(world, world.random.fork()), unhealed);
    if (load)
      return resultOf(world, seed, new Map(), {
        ...unhealed,
        answered: await runUnderLoad(world, load),
      });
    if (censorship) return resultOf(world, seed, new Map(), await runCensorship(world, censorship));
    if (catchUp) return resultOf(world, seed, new Map(), await runCatchUp(world, catchUp));
    return runWorld(world, seed, runtime.openPrograms(world));
  };
  try {
    return await failOnBugs(run);
  } catch (error) {
    throw new SimFailure(seed, fixed, error, world);
  }
}

/** Plays each schedule in a new cluster. Only one that has led to a new state of the logs is healed, and extended. */
async function runSchedules(
  seed: number,
  plan: SimPlan,
  runtime: SimRuntime,
  fixed: Required<SimPlanOverrides>,
): Promise<SimRunResult> {
  const states = new Set<string>();
  const results: SimRunResult[] = [];
  const play = async (schedule: Schedule): Promise<boolean> => {
    const world = createTermsCluster(plan, seed, runtime);
    try {
      const run = new ScheduleRun(world, schedule);
      const state = await failOnBugs(() => run.playTerms());
      const isNew = !states.has(state);
      states.add(state);
      if (isNew) await failOnBugs(() => run.recover(new Random(seed ^ world.network.schedule)));
      const faults = new Map([
        ['schedules', 1],
        ['schedules with a new state', Number(isNew)],
        ['switches of chains', run.switches],
      ]);
      results.push(resultOf(world, seed, faults, { answered: 0, healedMs: 0, boundMs: 0 }));
      return isNew;
    } catch (error) {
      throw new SimFailure(seed, { ...fixed, terms: schedule }, error, world);
    }
  };
  const { terms } = fixed;
  await (typeof terms === 'number' ? searchSchedules(terms, play) : play(terms));
  return results.reduce(addResults);
}

function addResults(a: SimRunResult, b: SimRunResult): SimRunResult {
  const sum = { ...a };
  const counts = [
    'answered',
    'terms',
    'elections',
    'viewLosses',
    'entries',
    'simulatedMs',
    'steps',
  ] as const;
  for (const name of counts) sum[name] += b[name];
  for (const table of ['faults', 'tallies'] as const)
    for (const [name, count] of Object.entries(b[table]))
      sum[table] = { ...sum[table], [name]: (sum[table][name] ?? 0) + count };
  return sum;
}

async function runWorld(
  world: SimCluster,
  seed: number,
  programs: EtcdWorkload | null,
): Promise<SimRunResult> {
  const { plan, scheduler, clients, checkers } = world;
  for (const node of world.nodes) node.start();
  clients.resume();
  programs?.resume();
  const storm = new FaultInjector(world, world.random.fork(), plan.stormMs);
  await world.run(plan.stormMs);
  healAllFaults(world);
  const healedAtMs = scheduler.nowMs;
  const checkCatchUp = catchUpCheck(world);
  // After the faults end, keep the load until all honest members have caught up. Then stop the clients: all their
  // requests must be answered, and all nodes must reach the same state.
  await world.run(healedAtMs + (programs === null ? 1_500 : 3_000));
  await catchUpUnderLoad(world, checkCatchUp);
  clients.pause();
  programs?.pause();
  clients.administrator?.conclude();
  const boundMs = await convergeOrThrow(world, checkCatchUp);
  const healedMs = scheduler.nowMs - healedAtMs;
  if (programs !== null) await assertEtcdLiveness(world, programs);
  if (plan.snapshots !== null) await assertEqualStates(world);
  checkers.finished();
  const { splits } = world.network;
  const hasEnding = plan.snapshots?.hasEnding === true && plan.changes !== null;
  if (hasEnding && (await runLaggingVoterScenario(world, world.random.fork())))
    storm.exercised.set('directed endings', 1);
  if (!hasEnding && seed % IDLE_SEEDS_ONE_IN === 0) await assertNoStuckVoters(world);
  if (!world.hasTooManyTraitors) {
    world.network.splits = splits;
    healAllFaults(world);
    await truncateAndRestart(world);
    if (plan.protocol === 'raft' && plan.slowDisks) await runOnSlowDisks(world);
  }
  const answered = programs?.answered ?? 0;
  return resultOf(world, seed, storm.exercised, { answered, healedMs, boundMs });
}

/** `answered` counts the calls of clients other than `world.clients`. */
function resultOf(
  world: SimCluster,
  seed: number,
  faults: ReadonlyMap<string, number>,
  { answered, healedMs, boundMs }: Pick<SimRunResult, 'answered' | 'healedMs' | 'boundMs'>,
): SimRunResult {
  const { plan, scheduler, clients, checkers } = world;
  const terms = Math.max(...world.honestNodes.map((node) => node.status.term));
  return {
    seed,
    plan,
    faults: Object.fromEntries([...faults, ...world.tamperer.exercised]),
    attacks: Object.fromEntries([...world.protocol.adversary.exercised, ...clients.exercised]),
    answered: clients.honest.reduce((sum, client) => sum + client.answered, answered),
    terms,
    elections: world.elections.size,
    viewLosses: Math.max(0, terms - world.elections.size),
    entries: checkers.agreement.highest,
    tallies: { ...checkers.tallies, ...clients.tallies },
    healedMs,
    boundMs,
    simulatedMs: scheduler.nowMs,
    steps: scheduler.steps,
    schedule: world.network.schedule,
  };
}
