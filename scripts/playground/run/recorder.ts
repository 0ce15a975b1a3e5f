/** Watches a simulated cluster, and records what a picture needs. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { quorumSize } from '../../../src/consensus/model/quorum.ts';
import { faultModelOf } from '../../../src/wire/protocol.ts';
import type { SimNode } from '../../sim/simulator/node/node.ts';
import type { CoreOfEitherProtocol } from '../../sim/simulator/protocol.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import type { EntryDescription } from './entry-text.ts';
import { explainFrame } from './message.ts';
import { buildCoreView, LogView, type ConsensusCoreView } from './node-view.ts';
import { ClusterRecording } from './record.ts';
import { RuleViolationDetector } from './violation-detector.ts';
import type { ClientView, NodeView, ClusterDiagramState } from './scene.ts';

/** Supplies what the recorder cannot read from the nodes: display names, clients, traitors and the state of links. */
export interface ClusterRecorderDeps {
  readonly nameOf: (clientOrNode: string) => string;
  readonly clients: () => readonly ClientView[];
  /** The names of the attacks that a node runs now. */
  readonly attacksOf: (node: NodeId) => readonly string[];
  readonly hasLied: (node: NodeId) => boolean;
  readonly links: () => Pick<ClusterDiagramState, 'cut' | 'slow'>;
}

const UNKNOWN: ConsensusCoreView = {
  role: 'follower',
  term: 0,
  leader: null,
  log: [],
  tally: null,
  timer: null,
  convicted: [],
};
interface CachedNodeView {
  readonly steps: number;
  readonly core: CoreOfEitherProtocol | null;
  readonly log: LogView;
  readonly view: NodeView;
}

const STOPPED = { role: 'follower', tally: null, timer: null } as const;

export class ClusterRecorder {
  readonly record: ClusterRecording = new ClusterRecording();
  readonly #world: SimCluster;
  readonly #deps: ClusterRecorderDeps;
  /** The descriptions of entries by their hashes. */
  readonly #texts = new Map<string, EntryDescription>();
  readonly #seen = new Map<NodeId, CachedNodeView>();
  #scene: ClusterDiagramState | null = null;

  constructor(world: SimCluster, deps: ClusterRecorderDeps) {
    this.#world = world;
    this.#deps = deps;
    const { nameOf } = deps;
    const { protocol } = world.plan;
    const detector =
      protocol === 'tangaroa'
        ? new RuleViolationDetector(world, (node) => deps.attacksOf(node).length > 0)
        : null;
    world.network.watch = ({ from, to, ...flight }) => {
      const named = { ...flight, from: nameOf(from), to: nameOf(to) };
      const violation = detector?.check(flight) ?? null;
      this.record.addFlight(named, explainFrame(named, protocol, world.context), violation);
    };
    world.watch = () => this.capture();
    this.capture();
  }

  /** Records the present moment if anything visible has changed. */
  capture(): void {
    const before = this.#scene;
    const scene = this.scene();
    if (before !== null && isEqual(before, scene)) return;
    this.#scene = scene;
    this.record.addMoment(this.#world.scheduler.nowMs, scene);
  }

  scene(): ClusterDiagramState {
    const { voters, members } = this.#world.history.configuration;
    const nodes = this.#world.candidates.filter(
      ({ id, up }) => up || members.some((one) => one.id === id),
    );
    return {
      nodes: nodes.map((node) => this.#view(node, voters.includes(node.id))),
      quorum: quorumSize(voters.length, faultModelOf(this.#world.plan.protocol)),
      clients: this.#deps.clients(),
      ...this.#deps.links(),
    };
  }

  /** Returns the cached view of a node, unless the node took a step or an action affected it. */
  #view(node: SimNode, votes: boolean): NodeView {
    const { id, up: isUp, isHalted, steps, core } = node;
    const attacks = [...new Set(this.#deps.attacksOf(id))];
    const seen = this.#seen.get(id);
    const now = {
      isUp,
      isHalted,
      votes,
      attacks,
      isLying: attacks.length > 0,
      hasLied: this.#deps.hasLied(id),
    };
    if (seen?.steps === steps && seen.core === core && areEqual(seen.view, now)) return seen.view;
    const log = seen?.log ?? new LogView();
    const viewed = core === null ? null : buildCoreView(core, log.update(core, this.#texts));
    const known = viewed ?? seen?.view ?? UNKNOWN;
    const made: NodeView = { ...known, ...(isUp ? {} : STOPPED), ...now, id };
    // Reuse the old view object if nothing visible changed, which is true of most steps.
    const view = seen !== undefined && areEqual(seen.view, made) ? seen.view : made;
    this.#seen.set(id, { steps, core, log, view });
    return view;
  }
}

/**
 * Whether `view` already has the field values in `part`. Logs are compared by reference, because a log's array is
 * replaced only when it changes.
 */
function areEqual(view: NodeView, part: Partial<NodeView>): boolean {
  for (const name of Object.keys(part) as (keyof NodeView)[]) {
    const [a, b] = [view[name], part[name]];
    if (a === b) continue;
    if (name === 'log' || typeof a !== 'object' || typeof b !== 'object') return false;
    if (JSON.stringify(a) !== JSON.stringify(b)) return false;
  }
  return true;
}

function isEqual(a: ClusterDiagramState, b: ClusterDiagramState): boolean {
  return (
    a.nodes.length === b.nodes.length &&
    a.nodes.every((node, i) => node === b.nodes[i]) &&
    a.clients.every(({ requests }, i) => requests === b.clients[i]?.requests) &&
    a.cut.join() === b.cut.join() &&
    a.slow.join() === b.slow.join()
  );
}
