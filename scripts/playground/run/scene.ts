/**
 * The state of a cluster at one moment, with everything that its picture needs. It holds no references to live nodes.
 */
import type { RaftRole } from '../../../src/consensus/core.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { ClientName } from './setup.ts';

export type EntryPhase = 'accepted' | 'prepared' | 'committed';

export interface LogEntryView {
  readonly index: number;
  readonly term: number;
  readonly text: string;
  /**
   * The name by which nodes identify the entry: in Tangaroa a hash of the entry and everything below it, in Raft its
   * index and term.
   */
  readonly name: string;
  /** A fingerprint of the entry's content. It tells apart entries that have the same `name`. */
  readonly content: string;
  readonly requests: readonly { readonly digest: string; readonly text: string }[];
  readonly phase: EntryPhase;
}

/** The voters that a node has counted towards a quorum, and the size of that quorum. */
export interface QuorumProgress {
  readonly what: 'vote' | 'suspect' | 'accepted' | 'prepared' | 'held';
  /** The term or the index for which the voters are counted. */
  readonly of: number;
  readonly from: readonly NodeId[];
  readonly needed: number;
}

/** A node's election timer: when the node last heard from the leader, and how long it waits from then. */
export interface ElectionTimerView {
  readonly sinceMs: number;
  readonly lastsMs: number;
}

export interface NodeView {
  readonly id: NodeId;
  readonly isUp: boolean;
  /** Whether it has stopped permanently, because others contradict what it has committed. */
  readonly isHalted: boolean;
  /** Whether the node votes in the newest configuration. */
  readonly votes: boolean;
  readonly isLying: boolean;
  /** The names of the attacks that the node runs. */
  readonly attacks: readonly string[];
  /** Whether it lies, or has lied earlier. */
  readonly hasLied: boolean;
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: NodeId | null;
  /** The newest entries, ascending. */
  readonly log: readonly LogEntryView[];
  readonly tally: QuorumProgress | null;
  readonly timer: ElectionTimerView | null;
  /** The nodes against which this node holds evidence. */
  readonly convicted: readonly NodeId[];
}

export interface NodeReplyView {
  readonly node: NodeId;
  readonly text: string;
}

export interface ClientRequestView {
  readonly digest: string;
  readonly text: string;
  readonly key: string;
  /** Null for a read. */
  readonly value: string | null;
  readonly askedMs: number;
  /** Infinity while the client waits. */
  readonly answeredMs: number;
  readonly replies: readonly NodeReplyView[];
  /** How many equal replies the client needs to accept them. */
  readonly needed: number;
  /** The accepted answer; null while the client waits. */
  readonly answer: string | null;
}

export interface ClientView {
  readonly name: ClientName;
  /** The requests, the oldest first. */
  readonly requests: readonly ClientRequestView[];
}

export interface ClusterDiagramState {
  /** All nodes that are members or running. */
  readonly nodes: readonly NodeView[];
  /** How many voters a leader needs. */
  readonly quorum: number;
  readonly clients: readonly ClientView[];
  /** The links that are cut. Each is written as `n1-n2`, with the lower name first. */
  readonly cut: readonly string[];
  readonly slow: readonly string[];
}

/** The leader of the highest term among the running nodes, or null. */
export function findLeaderView({ nodes }: ClusterDiagramState): NodeView | null {
  const leaders = nodes.filter(({ role, isUp }) => role === 'leader' && isUp);
  return leaders.sort((a, b) => b.term - a.term)[0] ?? null;
}

/** The indexes at which two of these nodes have committed different entries. */
export function findDivergedIndexes({
  nodes,
}: Pick<ClusterDiagramState, 'nodes'>): readonly number[] {
  const contents = new Map<number, string>();
  const splits = new Set<number>();
  for (const { log } of nodes) {
    for (const { index, content, phase } of log) {
      if (phase !== 'committed') continue;
      const known = contents.get(index) ?? content;
      if (known !== content) splits.add(index);
      contents.set(index, known);
    }
  }
  return [...splits].sort((a, b) => a - b);
}

export function haveHonestLogsDiverged({ nodes }: ClusterDiagramState): boolean {
  return findDivergedIndexes({ nodes: nodes.filter(({ hasLied }) => !hasLied) }).length > 0;
}

/** The name of a link, with the lower node name first. */
export function formatLinkName([a, b]: readonly [NodeId, NodeId]): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

export function hasCommittedEntry(node: NodeView | undefined, text: string): boolean {
  const log = node?.log ?? [];
  return log.some((block) => block.phase === 'committed' && block.text === text);
}
