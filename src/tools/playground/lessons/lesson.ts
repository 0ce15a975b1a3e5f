/**
 * A lesson is a list of steps. Each step explains something and does something to the clusters. It then lets time pass
 * until the reader has seen everything that the step names.
 */
import type { ProtocolName } from '../../../wire/protocol.ts';
import type { Run } from '../run/run.ts';
import type { ClientView, NodeView, RequestView, Scene } from '../run/scene.ts';
import type { Action, ClientName, Setup } from '../run/setup.ts';

/** The present state of both clusters. */
export type Scenes = Readonly<Record<ProtocolName, Scene>>;

/** An event that the reader should see, and how to recognise it. */
export interface Sight {
  readonly text: string;
  readonly isSeen: (scenes: Scenes) => boolean;
}

export interface Step {
  readonly title: string;
  readonly text: string;
  readonly actions?: readonly Action[];
  /** The cluster to show if the screen has room for only one. */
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

/** Leads through the steps of a lesson in a run. */
export class Tour {
  readonly lesson: Lesson;
  readonly #run: Run;
  #seen: ReadonlySet<Sight> = new Set();
  /** The time at which each step began, up to the present one. */
  readonly #beganMs: number[] = [0];

  constructor(lesson: Lesson, run: Run) {
    this.lesson = lesson;
    this.#run = run;
  }

  /** The number of the present step, from 0 on. */
  get number(): number {
    return this.#beganMs.length - 1;
  }

  get step(): Step {
    return this.lesson.steps[this.number] as Step;
  }

  /** The number of the step that was under way at this moment. */
  numberAt(ms: number): number {
    return this.#beganMs.findLastIndex((beganMs) => beganMs <= ms);
  }

  /** The time at which a step began. It must be the present step or an earlier one. */
  beganMs(number: number): number {
    return this.#beganMs[number] ?? 0;
  }

  hasSeen(sight: Sight): boolean {
    return this.#seen.has(sight);
  }

  /** Whether everything that the step names has been seen. Time then stops until the reader continues. */
  get isDone(): boolean {
    return this.step.sights.every((sight) => this.#seen.has(sight));
  }

  get isLast(): boolean {
    return this.number === this.lesson.steps.length - 1;
  }

  /** Begins the first step. */
  begin(): Promise<void> {
    return this.#act();
  }

  /** Begins the next step. */
  next(): Promise<void> {
    this.#seen = new Set();
    this.#beganMs.push(this.#run.nowMs);
    return this.#act();
  }

  async #act(): Promise<void> {
    for (const action of this.step.actions ?? []) await this.#run.act(action);
  }

  /** Lets time pass up to `toMs`, or until the step is done. */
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

/** Everything that a lesson does to its clusters, from the first step to the last. */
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
