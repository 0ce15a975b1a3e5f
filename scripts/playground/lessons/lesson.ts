/**
 * A lesson is a list of steps. Each step shows a text and applies actions to the clusters. The simulation then runs
 * until all expected events of the step have occurred.
 */
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { PlaygroundRun } from '../run/run.ts';
import type { ClientView, NodeView, ClientRequestView, ClusterDiagramState } from '../run/scene.ts';
import type { PlaygroundAction, ClientName, PlaygroundSetup } from '../run/setup.ts';

export type DiagramStateByProtocol = Readonly<Record<ProtocolName, ClusterDiagramState>>;

export interface ExpectedLessonEvent {
  readonly text: string;
  readonly isSeen: (scenes: DiagramStateByProtocol) => boolean;
}

export interface LessonStep {
  readonly title: string;
  readonly text: string;
  readonly actions?: readonly PlaygroundAction[];
  /** The cluster to show if only one fits on the screen. */
  readonly preferredCluster: ProtocolName;
  readonly expectedEvents: readonly ExpectedLessonEvent[];
}

export interface Lesson {
  readonly name: string;
  readonly title: string;
  readonly setup: PlaygroundSetup;
  readonly protocols: readonly ProtocolName[];
  readonly steps: readonly LessonStep[];
}

/** No step of a lesson takes longer. */
const STEP_MS_MAX = 20_000;

const EMPTY_SCENE: ClusterDiagramState = { nodes: [], quorum: 0, clients: [], cut: [], slow: [] };

export function currentDiagramStates(run: PlaygroundRun): DiagramStateByProtocol {
  const sceneOf = (protocol: ProtocolName): ClusterDiagramState =>
    run.clusters
      .find((cluster) => cluster.protocol === protocol)
      ?.recorder.record.sceneAt(run.nowMs) ?? EMPTY_SCENE;
  return { raft: sceneOf('raft'), tangaroa: sceneOf('tangaroa') };
}

export class LessonProgress {
  readonly lesson: Lesson;
  readonly #run: PlaygroundRun;
  #seen: ReadonlySet<ExpectedLessonEvent> = new Set();
  /** The start time of each step, up to the current one. */
  readonly #beganMs: number[] = [0];

  constructor(lesson: Lesson, run: PlaygroundRun) {
    this.lesson = lesson;
    this.#run = run;
  }

  get stepIndex(): number {
    return this.#beganMs.length - 1;
  }

  get step(): LessonStep {
    return this.lesson.steps[this.stepIndex] as LessonStep;
  }

  stepIndexAt(ms: number): number {
    return this.#beganMs.findLastIndex((beganMs) => beganMs <= ms);
  }

  stepStartMs(index: number): number {
    return this.#beganMs[index] ?? 0;
  }

  hasSeen(event: ExpectedLessonEvent): boolean {
    return this.#seen.has(event);
  }

  /** Whether all expected events of the step have occurred. The simulation then pauses until the user continues. */
  get isDone(): boolean {
    return this.step.expectedEvents.every((event) => this.#seen.has(event));
  }

  get isLast(): boolean {
    return this.stepIndex === this.lesson.steps.length - 1;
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
    if (!this.isDone) await this.#run.advance(toMs, () => this.#detectEvents());
  }

  finishStep(): Promise<void> {
    return this.advance(this.#run.nowMs + STEP_MS_MAX);
  }

  #detectEvents(): boolean {
    const scenes = currentDiagramStates(this.#run);
    const more = this.step.expectedEvents.filter(
      (event) => !this.#seen.has(event) && event.isSeen(scenes),
    );
    if (more.length > 0) this.#seen = new Set([...this.#seen, ...more]);
    return this.isDone;
  }
}

export function lessonActions({ steps }: Lesson): readonly PlaygroundAction[] {
  return steps.flatMap(({ actions = [] }) => actions);
}

export function findNodeView({ nodes }: ClusterDiagramState, id: string): NodeView | undefined {
  return nodes.find((node) => node.id === id);
}

/** Finds the client's newest request whose description is `text`. */
export function findRequestView(
  { clients }: ClusterDiagramState,
  name: ClientName,
  text: string,
): ClientRequestView | undefined {
  const client: ClientView | undefined = clients.find((each) => each.name === name);
  return client?.requests.findLast((request) => request.text === text);
}
