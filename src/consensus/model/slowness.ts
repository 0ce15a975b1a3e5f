/** S5: why a voter found its leader slow. */
import type { NodeId } from './ids.ts';

export const SLOW_LEADER_CAUSES = ['ping', 'disk', 'ordering'] as const;
export type SlowLeaderCause = (typeof SLOW_LEADER_CAUSES)[number];

export interface SlowLeaderReport {
  readonly leader: NodeId;
  readonly term: number;
  readonly cause: SlowLeaderCause;
  /** `tookMs` is how long the voter had waited when it found the leader slow, and `allowedMs` was its limit. */
  readonly tookMs: number;
  readonly allowedMs: number;
}

const TEXTS: Readonly<Record<SlowLeaderCause, readonly [subject: string, advice: string]>> = {
  ping: ['its answers', 'Check its processor and its network link'],
  disk: ['writes to its log', 'Check its disk'],
  ordering: ['ordering requests', 'It answered pings in time, so it may delay requests on purpose'],
};

export function describeSlowLeader({ cause, tookMs, allowedMs }: SlowLeaderReport): string {
  const [subject, advice] = TEXTS[cause];
  return `${subject} took ${tookMs} ms or more, and the limit was ${allowedMs} ms. ${advice}`;
}
