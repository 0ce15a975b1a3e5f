/** C5: the one place that decides whether a linearizable read polls the voters, waits, or is ordered in the log. */
import { quorumSize } from '../../consensus/model/quorum.ts';
import type { OrderedReadReason } from '../ports.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';

/** A call with at most this `timeoutMs` has no time for both a slow poll and the log. */
export const SHORT_TIMEOUT_MS = 500;

export type ReadRoute = 'poll' | 'wait' | OrderedReadReason;

export interface ReadFacts {
  /** The index that a voter must have applied; null for a read of the newest state. */
  readonly since: number | null;
  readonly wantsReceipt: boolean;
  /** C6: whether the caller may conclude from the result that an abandoned write is never applied. */
  readonly settlesWrites: boolean;
  /** Whether the voters agree on an error, which other reads of the round may have caused. */
  readonly hasError: boolean;
  /** The call's `timeoutMs` if it is short, otherwise null. */
  readonly shortTimeoutMs: number | null;
  /** From then on, the read awaits no overdue voter and no further round. The log gets the rest of its time. */
  readonly fallbackMs: number;
}

export interface ClientFacts {
  readonly nowMs: number;
  /** C6: whether no abandoned write of this client key can still take effect. */
  readonly isSettled: boolean;
  /** Until then, a further round would probably lack a quorum, like the last one. */
  readonly backoffUntilMs: number;
  /** How long a poll may take in a healthy cluster; Infinity if a recent one was too slow for a short timeout. */
  readonly pollMs: number;
  /** The number of voters whose link is up, and of those whose first dial is under way. */
  readonly connected: number;
  readonly connecting: number;
  readonly faults: number;
  readonly quorum: number;
}

export interface RoundFacts {
  /** When the client asks again, because the answers of a quorum did not suffice. */
  readonly retryAtMs: number;
  /** When the missing voters have taken twice as long as the first f+1, and as their distance explains. */
  readonly overdueMs: number;
  readonly endMs: number;
  readonly isLast: boolean;
}

/** `round` is the round in flight that has the read, if there is one. */
export function routeRead(read: ReadFacts, client: ClientFacts, round?: RoundFacts): ReadRoute {
  const { nowMs, connected, faults } = client;
  if (read.wantsReceipt) return 'receipt';
  if (read.hasError) return 'error-result';
  if (round !== undefined) {
    const isShortOfTime = nowMs >= read.fallbackMs;
    if (nowMs >= round.endMs || (isShortOfTime && nowMs >= round.overdueMs)) return 'timeout';
    if (nowMs < round.retryAtMs) return 'wait';
    if (round.isLast || isShortOfTime) return 'no-agreement';
  }
  if (read.settlesWrites && !client.isSettled) return 'unsettled-write';
  // Only a quorum shows what is committed. If the read names its index, f+1 voters suffice.
  const needsQuorum = read.since === null;
  if (connected + client.connecting < (needsQuorum ? client.quorum : faults + 1))
    return 'too-few-voters';
  if (needsQuorum && nowMs < client.backoffUntilMs) return 'backoff';
  if ((read.shortTimeoutMs ?? Infinity) < client.pollMs) return 'short-timeout';
  // The log needs f+1 voters, too. Voters that connect later join the round.
  return connected > faults ? 'poll' : 'wait';
}

/** When a read that is first sent at `nowMs` gives up a slow poll. Distant voters delay the log as much as the poll. */
export function fallbackMsOf(read: ReadFacts, nowMs: number, deadlineMs: number): number {
  return nowMs + (deadlineMs - nowMs) / (read.shortTimeoutMs === null ? 2 : 8);
}

export function clientFactsOf(
  { clock, identity, links }: Pick<ClientComponentDeps, 'clock' | 'identity' | 'links'>,
  isSettled: boolean,
  backoffUntilMs: number,
  pollMs: number,
): ClientFacts {
  const { voters } = identity.configuration;
  let [connected, connecting] = [0, 0];
  for (const link of links.all) {
    if (!voters.includes(link.id)) continue;
    if (link.isUp) connected++;
    else if (link.isConnecting) connecting++;
  }
  return {
    nowMs: clock.monotonicMs(),
    isSettled,
    backoffUntilMs,
    pollMs,
    connected,
    connecting,
    faults: identity.trust.faults(voters.length),
    quorum: identity.trust.verifies ? quorumSize(voters.length) : 1,
  };
}
