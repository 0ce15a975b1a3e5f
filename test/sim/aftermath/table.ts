/** The table of events: steady loads, what happens to them once, and the verdict. The first leader is n1. */
import { COST_NAMES, SteadyRun, type CallCosts, type SteadyLoad } from './steady-load.ts';

const put: SteadyLoad['call'] = (client, key) => client.put(key, 'value');
const mostlyGets: SteadyLoad['call'] = (client, key, turn) =>
  turn % 20 === 0 ? client.put(key, 'value') : client.get(key, { timeoutMs: 500 });
const mixed: SteadyLoad['call'] = (client, key, turn) =>
  turn % 2 === 0
    ? client.put(key, 'value')
    : client.get(key, { consistency: turn % 4 === 1 ? 'local' : 'linearizable' });

export const LOADS = {
  'one writer': { clients: 1, everyMs: 100, call: put },
  '16 busy writers': { clients: 16, everyMs: 0, call: put, responseMs: 80 },
  '64 busy writers': { clients: 64, everyMs: 0, call: put, responseMs: 100 },
  'mostly gets': { clients: 4, everyMs: 200, call: mostlyGets },
  '16 readers of a busy cluster': { clients: 16, everyMs: 150, call: mostlyGets, responseMs: 60 },
  'one program with mixed calls': { clients: 1, callers: 6, everyMs: 150, call: mixed },
  '12 near writers': { clients: 12, everyMs: 0, call: put, delaysMs: [10, 10, 10, 10] },
  'distant writers': { clients: 6, everyMs: 400, call: put, delaysMs: [70, 75, 85, 100] },
} as const satisfies Record<string, SteadyLoad>;

export interface PastEvent {
  /** Is called before the programs start. */
  readonly atStart?: (run: SteadyRun) => void;
  /** Is called after they have warmed up. The event is over when it returns. */
  readonly underLoad?: (run: SteadyRun) => Promise<void> | void;
}

const ALL_NODES = ['n1', 'n2', 'n3', 'n4'];
const EVENT_MS = 3_000;
/** By then a new client has sent its first status queries. */
const HANDSHAKE_MS = 11;

/** A round trip that rises is no row, because it does leave a trace (C11). */
export const EVENTS = {
  'a pause of all nodes': { underLoad: (run) => run.pauseNodes(ALL_NODES, EVENT_MS) },
  'a pause of the leader': { underLoad: (run) => run.pauseNodes(['n1'], EVENT_MS) },
  'a pause of a follower': { underLoad: (run) => run.pauseNodes(['n3'], EVENT_MS) },
  'a pause of the programs': {
    underLoad: (run) => {
      run.pausePrograms(EVENT_MS);
      return run.run(EVENT_MS);
    },
  },
  'a pause of the programs at their start': {
    atStart: (run) => run.timed.world.scheduler.after(HANDSHAKE_MS, () => run.pausePrograms(600)),
  },
  'a restart of all nodes': { underLoad: (run) => run.restartNodes(ALL_NODES, EVENT_MS) },
  'a failover': { underLoad: (run) => run.restartNodes(['n1'], EVENT_MS) },
  'a new epoch': {
    underLoad: async (run) => {
      const { clients, history } = run.timed.world;
      clients.administrator?.conclude(({ parameters }) => ({
        parameters: { ...parameters, clockDriftMs: parameters.clockDriftMs + 1 },
      }));
      await run.run(EVENT_MS);
      if (history.configuration.epoch === 0) throw new Error('the epoch has not changed');
    },
  },
  'a round trip that fell': {
    atStart: (run) => void (run.extraDelayMs = 300),
    underLoad: (run) => void (run.extraDelayMs = 0),
  },
} as const satisfies Record<string, PastEvent>;

/** The longest penalty, the pause of early replies (C7), lasts a minute. */
const RECOVERY_MS = 61_000;
/** Short windows find the end of the recovery. */
const SHORT_WINDOW_MS = 4_000;
/** A long one decides. Even without an event, busy callers fall out of step for seconds, and then share fewer signatures (C10). */
const LONG_WINDOW_MS = 12_000;
const TOLERANCE = 1.15;
/** Callers that happen to be in step share more entries, so equal runs differ by this much. */
const SLACK: CallCosts = { frames: 1, signatures: 0.5, entries: 0.05, ms: 1, failures: 0 };

const controls = new Map<SteadyLoad, CallCosts>();

async function costsWithoutEvent(load: SteadyLoad): Promise<CallCosts> {
  let costs = controls.get(load);
  costs ??= await (await new SteadyRun(load).start()).measure(LONG_WINDOW_MS);
  controls.set(load, costs);
  return costs;
}

/**
 * Returns the costs that the event has raised by more than the factor `tolerance`. The load has a minute to return to the
 * costs of its control. A later window must confirm the first match, because a client may leave a costly mode only briefly.
 */
export async function findTraces(
  load: SteadyLoad,
  event: PastEvent,
  tolerance: number = TOLERANCE,
): Promise<string[]> {
  const control = await costsWithoutEvent(load);
  const run = await new SteadyRun(load).start(event.atStart);
  await event.underLoad?.(run);
  const excessIn = async (windowMs: number): Promise<string[]> =>
    excessOf(await run.measure(windowMs), control, tolerance);
  const recoveredMs = run.timed.nowMs + RECOVERY_MS;
  while (run.timed.nowMs < recoveredMs) {
    const matches = (await excessIn(SHORT_WINDOW_MS)).length === 0;
    if (matches && (await excessIn(LONG_WINDOW_MS)).length === 0) return [];
  }
  return excessIn(LONG_WINDOW_MS);
}

function excessOf(costs: CallCosts, control: CallCosts, tolerance: number): string[] {
  return COST_NAMES.filter((name) => !(costs[name] <= tolerance * control[name] + SLACK[name])).map(
    (name) => `${name}: ${costs[name].toFixed(2)} instead of ${control[name].toFixed(2)}`,
  );
}
