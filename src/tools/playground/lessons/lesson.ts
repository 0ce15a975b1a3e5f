/**
 * A lesson is a list of steps. Each step shows a text and applies actions to the clusters. The simulation then runs
 * until all expected events of the step have occurred.
 */
import type { ProtocolName } from '../../../wire/protocol.ts';
import type { Run } from '../run/run.ts';
import type { ClientView, NodeView, RequestView, Scene } from '../run/scene.ts';
import type { Action, ClientName, Setup } from '../run/setup.ts';

export type Scenes = Readonly<Record<ProtocolName, Scene>>;

/** An event that a lesson step waits for, with a predicate that detects it. */
export interface Sight {
  readonly text: string;
  readonly isSeen: (scenes: Scenes) => boolean;
}

export interface Step {
  readonly title: string;
  readonly text: string;
  readonly actions?: readonly Action[];
  /** The cluster to show if only one fits on the screen. */
  readonly look: ProtocolName;
  readonly sights: readonly Sight[];
}

export interface Lesson {
  readonly name: string;
  readonly title: string;
  readonly setup: Setup;
  readonly protocols: readonly ProtocolName[];
  readonly steps: readonly Step[];
}

const NOTHING: Scene = { nodes: [], clients: [], cut: [], slow: [] };

export function scenesOf(run: Run): Scenes {
  const sceneOf = (protocol: ProtocolName): Scene =>
    run.clusters
      .find((cluster) => cluster.protocol === protocol)
      ?.watcher.record.sceneAt(run.nowMs) ?? NOTHING;
  return { raft: sceneOf('raft'), tangaroa: sceneOf('tangaroa') };
}

/** Tracks the current step of a lesson, and advances its run. */
export class Tour {
  readonly lesson: Lesson;
  readonly #run: Run;
  #seen: ReadonlySet<Sight> = new Set();
  /** The start time of each step, up to the current one. */
  readonly #beganMs: number[] = [0];

  constructor(lesson: Lesson, run: Run) {
    this.lesson = lesson;
    this.#run = run;
  }

  /** The zero-based index of the current step. */
  get number(): number {
    return this.#beganMs.length - 1;
  }

  get step(): Step {
    return this.lesson.steps[this.number] as Step;
  }

  /** The index of the step that was running at this time. */
  numberAt(ms: number): number {
    return this.#beganMs.findLastIndex((beganMs) => beganMs <= ms);
  }

  /** The start time of the current step or an earlier one. */
  beganMs(number: number): number {
    return this.#beganMs[number] ?? 0;
  }

  hasSeen(sight: Sight): boolean {
    return this.#seen.has(sight);
  }

  /** Whether all expected events of the step have occurred. The simulation then pauses until the reader continues. */
  get isDone(): boolean {
    return this.step.sights.every((sight) => this.#seen.has(sight));
  }

  get isLast(): boolean {
    return this.number === this.lesson.steps.length - 1;
  }

  begin(): Promise<void> {
    return this.#act();
  }

  next(): Promise<void> {
    this.#seen = new Set();
    this.#beganMs.push(this.#run.nowMs);
    return this.#act();
  }

  async #act(): Promise<void> {
    for (const action of this.step.actions ?? []) await this.#run.act(action);
  }

  /** Simulates up to `toMs`, or until the step is done. */
  async advance(toMs: number): Promise<void> {
    if (!this.isDone) await this.#run.advance(toMs, () => this.#look());
  }

  #look(): boolean {
    const scenes = scenesOf(this.#run);
    const more = this.step.sights.filter((sight) => !this.#seen.has(sight) && sight.isSeen(scenes));
    if (more.length > 0) this.#seen = new Set([...this.#seen, ...more]);
    return this.isDone;
  }
}

export function actionsOf({ steps }: Lesson): readonly Action[] {
  return steps.flatMap(({ actions = [] }) => actions);
}

export function nodeIn({ nodes }: Scene, id: string): NodeView | undefined {
  return nodes.find((node) => node.id === id);
}

/** The newest request of a client with this text. */
export function requestIn(
  { clients }: Scene,
  name: ClientName,
  text: string,
): RequestView | undefined {
  const client: ClientView | undefined = clients.find((each) => each.name === name);
  return client?.requests.findLast((request) => request.text === text);
}
