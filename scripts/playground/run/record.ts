/** Records what happened in a cluster, so that a picture of any moment can be drawn. */
import type { FrameInFlight } from '../../sim/simulator/network.ts';
import { CommitHistory } from './commits.ts';
import type { MessageExplanation } from './explanation.ts';
import { findHarms, type Harm } from './harms.ts';
import { leadershipAfter, NO_LEADERSHIP, type Leadership } from './leadership.ts';
import type { RuleViolation } from './violation-detector.ts';
import type { ClusterDiagramState } from './scene.ts';

export interface RecordedFrame extends Omit<FrameInFlight, 'frame'> {
  readonly number: number;
  readonly explanation: MessageExplanation;
  /**
   * Whether the content differs from that of the previous frame of this kind on the same link. False for heartbeats.
   */
  readonly isNew: boolean;
  /** The rule that a faulty node violates with this frame. */
  readonly violation: RuleViolation | null;
}

interface Moment {
  readonly atMs: number;
  readonly scene: ClusterDiagramState;
  readonly leadership: Leadership;
}

export class ClusterRecording {
  readonly commits: CommitHistory = new CommitHistory();
  /** What ended a simulator seed. */
  failure: (Harm & { readonly atMs: number }) | null = null;
  readonly #moments: Moment[] = [];
  readonly #flights: RecordedFrame[] = [];
  /** For each node and rule, the first frame with which that node violated that rule. */
  readonly #firstViolations = new Map<string, RecordedFrame>();
  /** The content of the last frame, by link and kind of message. */
  readonly #lastContent = new Map<string, string>();
  readonly #letters = new Map<string, Set<string>>();
  #longestMs = 0;

  get flights(): readonly RecordedFrame[] {
    return this.#flights;
  }

  /** The message names that each abbreviation has stood for so far. */
  get letters(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#letters;
  }

  get moments(): readonly Moment[] {
    return this.#moments;
  }

  addFlight(
    { from, to, sentMs, arrivesMs }: Omit<FrameInFlight, 'frame'>,
    explanation: MessageExplanation,
    violation: RuleViolation | null,
  ): void {
    const key = `${from}>${to} ${explanation.name}`;
    const isNew =
      explanation.isHeartbeat !== true && this.#lastContent.get(key) !== explanation.says;
    this.#lastContent.set(key, explanation.says);
    this.#letters.set(
      explanation.letters,
      (this.#letters.get(explanation.letters) ?? new Set()).add(explanation.name),
    );
    const number = this.#flights.length;
    const flight: RecordedFrame = {
      from,
      to,
      sentMs,
      arrivesMs,
      number,
      explanation,
      isNew,
      violation,
    };
    this.#flights.push(flight);
    const name = `${violation?.node} ${violation?.rule}`;
    if (violation !== null && !this.#firstViolations.has(name))
      this.#firstViolations.set(name, flight);
    this.#longestMs = Math.max(this.#longestMs, arrivesMs - sentMs);
  }

  /** The rules that nodes have violated up to this time, each listed once. */
  violationsAt(ms: number): readonly RuleViolation[] {
    return [...this.#firstViolations.values()].flatMap(({ sentMs, violation }) =>
      violation !== null && sentMs <= ms ? [violation] : [],
    );
  }

  addMoment(atMs: number, scene: ClusterDiagramState): void {
    const leadership = leadershipAfter(
      this.#moments.at(-1)?.leadership ?? NO_LEADERSHIP,
      scene,
      atMs,
    );
    if (this.#moments.at(-1)?.atMs === atMs) this.#moments.pop();
    this.#moments.push({ atMs, scene, leadership });
    for (const node of scene.nodes) this.commits.addShown(atMs, node);
  }

  harmsAt(ms: number): readonly Harm[] {
    const { failure, commits } = this;
    const harms = findHarms(this.sceneAt(ms), commits, ms);
    return failure !== null && failure.atMs <= ms ? [...harms, failure] : harms;
  }

  momentAt(ms: number): Moment {
    const index = lastUpTo(this.#moments, (moment) => moment.atMs <= ms);
    return this.#moments[Math.max(0, index)] as Moment;
  }

  sceneAt(ms: number): ClusterDiagramState {
    return this.momentAt(ms).scene;
  }

  /** The frames that were in flight at this time, in the order in which they were sent. */
  flightsAt(ms: number): readonly RecordedFrame[] {
    const last = lastUpTo(this.#flights, ({ sentMs }) => sentMs <= ms);
    const flying: RecordedFrame[] = [];
    for (let i = last; i >= 0; i--) {
      const flight = this.#flights[i] as RecordedFrame;
      if (flight.sentMs < ms - this.#longestMs) break;
      if (flight.arrivesMs > ms) flying.push(flight);
    }
    return flying.reverse();
  }
}

/**
 * Binary search: the index of the last item that satisfies `predicate`, or -1. The items that satisfy it must come
 * first.
 */
function lastUpTo<T>(items: readonly T[], predicate: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (predicate(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
