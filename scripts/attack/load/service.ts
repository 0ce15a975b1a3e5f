/** Measures how long clients waited during and after an attack, for the guarantees about progress. */
import { toleratedLatencyMs, type TimeLimits } from '../lab/targets.ts';
import type { CompletedOperation, LoadClient } from './client.ts';
import { longestGap, type RoundPhase, type TimeInterval } from './figures.ts';
import { netClock, type StallSample } from './stalls.ts';

export interface MeasuredTime {
  readonly ms: number;
  /** The same measurement without the time for which the machine stalled. */
  readonly netMs: number;
}

export interface ServiceFigures {
  /** The longest time in which no client got an answer. */
  readonly outage: MeasuredTime;
  /** The longest time that one operation waited, with those that replaced it after failures. */
  readonly wait: MeasuredTime & { readonly client: string };
  /** The longest time that a watch took to report a change; null if no change was watched. */
  readonly watch: MeasuredTime | null;
  /** The highest mean latency of writes in any window of the attack; null if no window was measured. */
  readonly slowest: MeasuredTime | null;
  /** The longest time in which no write took less than `beyondMs`. */
  readonly delay: MeasuredTime & { readonly beyondMs: number };
  /** The mean latency of writes before the attack. */
  readonly usualMs: number;
  /** The highest share of one second for which the machine stalled. */
  readonly stalledShare: number;
  /** How long it stalled in all, during and after the attack. */
  readonly stalledMs: number;
}

type Clock = (atMs: number) => number;
type Operations = Pick<LoadClient, 'name' | 'inFlight' | 'done'>;

const STEP_MS = 250;
const SECOND_MS = 1_000;
/** S5: a leader's debt grows at nearly its full rate only if the leader takes several times as long as it may. */
const DELAY_FACTOR = 3;

export function measureService(
  clients: readonly Operations[],
  watchWaits: readonly TimeInterval[],
  { before, during, after }: Readonly<Record<RoundPhase, TimeInterval>>,
  stalls: readonly StallSample[],
  limits: Pick<TimeLimits, 'slowMs' | 'slowForMs'>,
): ServiceFigures {
  const net = netClock(stalls);
  const measure = (by: (clock: Clock) => number): MeasuredTime => ({
    ms: by((atMs) => atMs),
    netMs: by(net),
  });
  const gapOf = (done: readonly CompletedOperation[]): MeasuredTime =>
    measure((clock) =>
      longestGap(
        done.map(({ atMs }) => clock(atMs)),
        { fromMs: clock(during.fromMs), toMs: clock(after.toMs) },
      ),
    );
  const all = clients.flatMap(({ done }) => done);
  const writes = all.filter(({ isWrite }) => isWrite);
  const waits = clients.flatMap((client) =>
    loopsOf(client).map((done) => ({ client: client.name, ...gapOf(done) })),
  );
  const longest = waits.reduce((a, b) => (b.ms > a.ms ? b : a));
  const windows = limits.slowForMs === null ? [] : windowsOf(during, limits.slowForMs);
  const usualMs = highestMean(writes, [before], (atMs) => atMs);
  const beyondMs = DELAY_FACTOR * toleratedLatencyMs(limits, usualMs);
  const seconds = windowsOf({ fromMs: during.fromMs, toMs: after.toMs }, SECOND_MS);
  const watched = watchWaits.filter(({ toMs }) => toMs > during.fromMs);
  const longestWatch = (clock: Clock): number =>
    watched.reduce((ms, { fromMs, toMs }) => Math.max(ms, clock(toMs) - clock(fromMs)), 0);
  return {
    outage: gapOf(all),
    wait: { ...longest, netMs: Math.max(...waits.map(({ netMs }) => netMs)) },
    watch: watchWaits.length === 0 ? null : measure(longestWatch),
    slowest: windows.length === 0 ? null : measure((clock) => highestMean(writes, windows, clock)),
    delay: { ...gapOf(writes.filter(({ tookMs }) => tookMs < beyondMs)), beyondMs },
    usualMs,
    stalledMs: after.toMs - during.fromMs - (net(after.toMs) - net(during.fromMs)),
    stalledShare: Math.max(
      0,
      ...seconds.map(({ fromMs, toMs }) => 1 - (net(toMs) - net(fromMs)) / SECOND_MS),
    ),
  };
}

function loopsOf({ inFlight, done }: Operations): readonly CompletedOperation[][] {
  const loops = Array.from({ length: inFlight }, (): CompletedOperation[] => []);
  for (const operation of done) loops[operation.loop]?.push(operation);
  return loops;
}

/** Overlapping windows that lie within an interval. */
function windowsOf({ fromMs, toMs }: TimeInterval, lengthMs: number): readonly TimeInterval[] {
  const count = Math.max(0, 1 + Math.floor((toMs - fromMs - lengthMs) / STEP_MS));
  return Array.from({ length: count }, (_, at) => ({
    fromMs: fromMs + at * STEP_MS,
    toMs: fromMs + at * STEP_MS + lengthMs,
  }));
}

/** The highest mean latency of the operations that ended in one of the windows, which are in order and equally long. */
function highestMean(
  done: readonly CompletedOperation[],
  windows: readonly TimeInterval[],
  clock: Clock,
): number {
  const sorted = done.toSorted((a, b) => a.atMs - b.atMs);
  const tookMs = sorted.map((one) => clock(one.atMs) - clock(one.atMs - one.tookMs));
  let [first, next, sumMs, highest] = [0, 0, 0, 0];
  for (const { fromMs, toMs } of windows) {
    while ((sorted[next]?.atMs ?? Infinity) < toMs) sumMs += tookMs[next++] as number;
    while ((sorted[first]?.atMs ?? Infinity) < fromMs) sumMs -= tookMs[first++] as number;
    if (next > first) highest = Math.max(highest, sumMs / (next - first));
  }
  return highest;
}
