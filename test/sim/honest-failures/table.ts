/** The table of honest failures: who is away, what it misses, and who else stops. */
import { expect } from 'vitest';
import { MISSED_EVENTS, runOutage, type MissedEvent, type Outage } from './outage.ts';

type Circumstances = Pick<Outage, 'absence' | 'stopping' | 'time' | 'isGraceful'>;

/** Only a leader does anything when it stops gracefully. */
const STOPS = [
  { stopping: 'the leader and its successors', isGraceful: true },
  { stopping: 'the leader and its successors', isGraceful: false },
  { stopping: 'the last candidates', isGraceful: false },
] as const;

const CIRCUMSTANCES: readonly Circumstances[] = (['stopped', 'cut off'] as const).flatMap(
  (absence) =>
    (['before', 'after'] as const).flatMap((time) =>
      STOPS.map((stop) => ({ absence, time, ...stop })),
    ),
);

const EVENTS = Object.keys(MISSED_EVENTS) as MissedEvent[];
const PAIRS = EVENTS.flatMap((first, at) => EVENTS.slice(at + 1).map((second) => [first, second]));

/**
 * Each event meets each place and all circumstances. Each pair of events meets each place, and takes both of its orders
 * and the circumstances in turn, because all combinations would take hours.
 */
export function outagesOf(voters: number): readonly Outage[] {
  return Array.from({ length: voters }, (_, place) => [
    ...EVENTS.flatMap((event) =>
      CIRCUMSTANCES.map((circumstances) => ({ voters, place, missed: [event], ...circumstances })),
    ),
    ...PAIRS.map((pair, at) => ({
      voters,
      place,
      missed: place % 2 === 0 ? pair : pair.toReversed(),
      ...CIRCUMSTANCES[(at + 5 * (voters + place)) % CIRCUMSTANCES.length]!,
    })),
  ]).flat();
}

export function titled(outages: readonly Outage[]): [string, Outage][] {
  return outages.map((outage) => {
    const { voters, place, absence, missed, stopping, time, isGraceful } = outage;
    const away = `place ${place} of ${voters} is ${absence} during ${missed.join(' and ')}`;
    return [`${away}; ${stopping} ${isGraceful ? 'stop' : 'die'} ${time} its return`, outage];
  });
}

/** The fault model: "writes resume within 3 election timeouts". */
const FAILOVER_TIMEOUTS = 3;

export async function expectTimelyFailover([, outage]: [string, Outage]): Promise<void> {
  const { pauseMs, electionTimeoutMs } = await runOutage(outage);
  expect(pauseMs).toBeLessThanOrEqual(FAILOVER_TIMEOUTS * electionTimeoutMs);
}
