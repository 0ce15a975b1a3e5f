/**
 * C4, C11: tells a queue on the client's own path from a leader that is slow. Voters answer a probe without the leader,
 * so it waits only behind the client's other frames. It has _passed_ when f+1 voters have answered. So faulty voters can
 * neither hasten nor hold it.
 */
import type { NodeId } from '../../consensus/model/ids.ts';
import { PROBE_QUERY, type ClientLink } from '../connection/link.ts';
import type { OpenQuery } from '../reads/open-queries.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';

/** A node may drop a probe or its answer (L2). */
const REPEAT = { minMs: 500, maxMs: 4_000 } as const;
/** The least time between two probes. */
const PACE_MS = 100;
/** A probe's time holds for so many answers to requests, which share its cost, but not for longer than this. */
const VALID = { answers: 16, ms: 10_000 } as const;

type PathProbeDeps = Pick<ClientComponentDeps, 'clock' | 'identity' | 'links' | 'queries'>;

interface OpenProbe {
  readonly query: OpenQuery;
  readonly answered: Set<NodeId>;
  readonly sentMs: number;
  repeatAtMs: number;
}

export class PathProbe {
  readonly #deps: PathProbeDeps;
  #open: OpenProbe | null = null;
  #last = { sentMs: -Infinity, tookMs: 0, answersLeft: 0 };

  constructor(deps: PathProbeDeps) {
    this.#deps = deps;
  }

  /** The latency that the path explains: twice the time of a recent probe, or of the open one; 0 if there is neither. */
  get explainedMs(): number {
    const nowMs = this.#deps.clock.monotonicMs();
    const { sentMs, tookMs, answersLeft } = this.#last;
    const isRecent = answersLeft > 0 && nowMs < sentMs + tookMs + VALID.ms;
    return 2 * Math.max(isRecent ? tookMs : 0, nowMs - (this.#open?.sentMs ?? nowMs));
  }

  /** Whether a probe has passed that was sent at `sentMs` or later. */
  hasPassedSince(sentMs: number): boolean {
    return this.#last.sentMs >= sentMs;
  }

  onRequestAnswered(tookMs: number): void {
    // A probe may have waited behind a copy for each voter. An even faster answer shows that the queue has drained.
    const hasDrained = tookMs * this.#deps.identity.configuration.voters.length < this.#last.tookMs;
    this.#last.answersLeft = hasDrained ? 0 : this.#last.answersLeft - 1;
  }

  /** Sends a probe, unless one is open or was just sent. */
  send(leader: ClientLink | null): void {
    const { clock, identity, links, queries } = this.#deps;
    const sentMs = clock.monotonicMs();
    if (this.#open !== null || sentMs < this.#last.sentMs + PACE_MS) return;
    const answered = new Set<NodeId>();
    const count = ({ id }: ClientLink): void => {
      if (!identity.isBlockingSet(answered.add(id))) return;
      query.close();
      this.#open = null;
      this.#last = { sentMs, tookMs: clock.monotonicMs() - sentMs, answersLeft: VALID.answers };
    };
    const query = queries.open(PROBE_QUERY, { signer: 'member', answered: count, refused: count });
    this.#open = { query, answered, sentMs, repeatAtMs: sentMs };
    // The leader is the busiest node, and the others suffice even if f of them are faulty.
    const others = links.all.filter((link) => link.isUp && link !== leader);
    this.#ask(this.#open, identity.isQuorum(others.map(({ id }) => id)) ? others : links.all);
  }

  tick(nowMs: number): void {
    if (this.#open !== null && nowMs >= this.#open.repeatAtMs)
      this.#ask(this.#open, this.#deps.links.all);
  }

  linkUp(link: ClientLink): void {
    this.#open?.query.sendTo(link);
  }

  #ask(probe: OpenProbe, links: readonly ClientLink[]): void {
    const { clock, identity } = this.#deps;
    probe.repeatAtMs =
      clock.monotonicMs() + Math.min(REPEAT.maxMs, REPEAT.minMs + this.explainedMs);
    for (const link of links)
      if (identity.configuration.voters.includes(link.id) && !probe.answered.has(link.id))
        probe.query.sendTo(link);
  }
}
