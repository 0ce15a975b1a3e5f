/** Runs one seed in its mode, and reports its result or its failure. */
import { Random } from '../../../src/base/random.ts';
import { failOnBugs } from '../../lib/protocol/bugs.ts';
import { shellQuote } from '../../../src/base/text.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from './protocol-profiles.ts';
import { withScriptTwins } from '../../adversary/script-network.ts';
import { InvariantViolation } from './checkers/checker.ts';
import { SIM_MODES } from './modes.ts';
import { NO_PLAN_OVERRIDES, type SimMode, type SimPlanOverrides, type SimPlan } from './plan.ts';
import { randomSimPlan } from './random-plan.ts';
import type { ClusterOutcome, SeedContext, SimRuntime } from './runtime.ts';
import { SimCluster } from './cluster.ts';
import { formatSchedule } from './terms/schedule.ts';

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
  feeds,
  mode,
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
    feeds ? ' --feeds' : '',
    formatMode(mode),
    without.length === 0 ? '' : ` --without ${without.join(',')}`,
  ];
  return options.join('');
}

function formatMode(mode: SimMode): string {
  if (mode.name === 'storm') return '';
  if (mode.name !== 'terms') return ` --${mode.name}`;
  return ` --terms ${typeof mode.terms === 'number' ? mode.terms : formatSchedule(mode.terms)}`;
}

export async function runSeed(
  seed: number,
  runtime: SimRuntime,
  fixed: SimPlanOverrides = NO_PLAN_OVERRIDES,
  watch: (world: SimCluster) => void = () => undefined,
): Promise<SimRunResult> {
  const hasScript = fixed.attacks?.some((name) => runtime.scripts?.has(name)) === true;
  const plan = withScriptTwins(randomSimPlan(seed, fixed, hasScript), runtime);
  const results: SimRunResult[] = [];
  const play: SeedContext['play'] = async (run, variant) => {
    const world = variant?.world ?? new SimCluster(plan, new Random(seed), runtime);
    watch(world);
    try {
      results.push(resultOf(world, seed, await failOnBugs(() => run(world))));
    } catch (error) {
      throw new SimFailure(seed, { ...fixed, mode: variant?.mode ?? fixed.mode }, error, world);
    }
  };
  await SIM_MODES[fixed.mode.name].run({ seed, mode: fixed.mode, plan, runtime, play });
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

function resultOf(
  world: SimCluster,
  seed: number,
  { faults = new Map<string, number>(), answered = 0, healedMs = 0, boundMs = 0 }: ClusterOutcome,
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
