/** Records what happened in a cluster, so that a picture of any moment can be drawn. */
import type { Flight } from '../../simulator/network.ts';
import type { Explained } from './message.ts';
import type { BrokenRule } from './referee.ts';
import type { Scene } from './scene.ts';

/** A frame that was sent, as a picture shows it. */
export interface SeenFlight extends Omit<Flight, 'frame'> {
  readonly number: number;
  readonly said: Explained;
  /** Whether the frame says something else than the last one to the same receiver. */
  readonly isNews: boolean;
  /** The rule that a lying node breaks with this frame. */
  readonly broken: BrokenRule | null;
}

interface Moment {
  readonly atMs: number;
  readonly scene: Scene;
}

export class Record {
  readonly #moments: Moment[] = [];
  readonly #flights: SeenFlight[] = [];
  /** The first frame with which each node broke each rule, by node and rule. */
  readonly #broken = new Map<string, SeenFlight>();
  /** The last frame between two places, by the kind of message. */
  readonly #said = new Map<string, string>();
  readonly #letters = new Map<string, Set<string>>();
  #longestMs = 0;

  get flights(): readonly SeenFlight[] {
    return this.#flights;
  }

  /** All meanings that each letter on a message has had so far. */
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
    const flight = { from, to, sentMs, arrivesMs, number, said, isNews, broken };
    this.#flights.push(flight);
    const name = `${broken?.node} ${broken?.rule}`;
    if (broken !== null && !this.#broken.has(name)) this.#broken.set(name, flight);
    this.#longestMs = Math.max(this.#longestMs, arrivesMs - sentMs);
  }

  /** The rules that nodes have broken up to this time, each listed once. */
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

  /** The frames that were under way at this time, in the order in which they were sent. */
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

/** The index of the last item for which `isSo` holds, if it holds for all items before; -1 if there is none. */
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
