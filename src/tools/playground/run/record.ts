/** Records what happened in a cluster, so that a picture of any moment can be drawn. */
import type { Flight } from '../../simulator/network.ts';
import type { Explained } from './message.ts';
import type { BrokenRule } from './referee.ts';
import type { Scene } from './scene.ts';

export interface SeenFlight extends Omit<Flight, 'frame'> {
  readonly number: number;
  readonly said: Explained;
  /**
   * Whether the content differs from that of the previous frame of this kind on the same link. False for heartbeats.
   */
  readonly isNews: boolean;
  /** The rule that a faulty node violates with this frame. */
  readonly broken: BrokenRule | null;
}

interface Moment {
  readonly atMs: number;
  readonly scene: Scene;
}

export class Record {
  readonly #moments: Moment[] = [];
  readonly #flights: SeenFlight[] = [];
  /** The first frame with which each node violated each rule, by node and rule. */
  readonly #broken = new Map<string, SeenFlight>();
  /** The content of the last frame, by link and kind of message. */
  readonly #said = new Map<string, string>();
  readonly #letters = new Map<string, Set<string>>();
  #longestMs = 0;

  get flights(): readonly SeenFlight[] {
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
    { from, to, sentMs, arrivesMs }: Omit<Flight, 'frame'>,
    said: Explained,
    broken: BrokenRule | null,
  ): void {
    const key = `${from}>${to} ${said.name}`;
    const isNews = said.isHeartbeat !== true && this.#said.get(key) !== said.says;
    this.#said.set(key, said.says);
    this.#letters.set(said.letters, (this.#letters.get(said.letters) ?? new Set()).add(said.name));
    const number = this.#flights.length;
    const flight: SeenFlight = { from, to, sentMs, arrivesMs, number, said, isNews, broken };
    this.#flights.push(flight);
    const name = `${broken?.node} ${broken?.rule}`;
    if (broken !== null && !this.#broken.has(name)) this.#broken.set(name, flight);
    this.#longestMs = Math.max(this.#longestMs, arrivesMs - sentMs);
  }

  /** The rules that nodes have violated up to this time, each listed once. */
  brokenAt(ms: number): readonly BrokenRule[] {
    return [...this.#broken.values()].flatMap(({ sentMs, broken }) =>
      broken !== null && sentMs <= ms ? [broken] : [],
    );
  }

  addMoment(atMs: number, scene: Scene): void {
    if (this.#moments.at(-1)?.atMs === atMs) this.#moments.pop();
    this.#moments.push({ atMs, scene });
  }

  sceneAt(ms: number): Scene {
    const index = lastUpTo(this.#moments, (moment) => moment.atMs <= ms);
    return (this.#moments[Math.max(0, index)] as Moment).scene;
  }

  /** The frames that were in flight at this time, in the order in which they were sent. */
  flightsAt(ms: number): readonly SeenFlight[] {
    const last = lastUpTo(this.#flights, ({ sentMs }) => sentMs <= ms);
    const flying: SeenFlight[] = [];
    for (let i = last; i >= 0; i--) {
      const flight = this.#flights[i] as SeenFlight;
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
function lastUpTo<T>(items: readonly T[], isSo: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isSo(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
