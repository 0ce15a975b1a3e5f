/**
 * The inputs that determine a playground run: a seed, a number of nodes, and timed actions. The same inputs always give
 * the same run.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';

export interface PlaygroundSetup {
  readonly seed: number;
  /** The number of nodes with which each cluster begins. */
  readonly nodes: number;
}

export const NODE_COUNT_RANGE = { min: 3, max: 7, usual: 4 } as const;

/** How many nodes can be added later. Only the Tangaroa cluster supports that. */
export const SPARE_NODE_COUNT = 3;

export const CLIENT_NAMES = ['Ana', 'Ben'] as const;
export type ClientName = (typeof CLIENT_NAMES)[number];

/** The name of the attack to run in each protocol's cluster, or null if the node stays honest in that cluster. */
export type AttackNameByProtocol = Readonly<Record<ProtocolName, string | null>>;

export type PlaygroundAction =
  /** The client sends its request to `node`, or to the leader if `node` is null. */
  | {
      readonly type: 'write';
      readonly client: ClientName;
      readonly node: NodeId | null;
      readonly key: string;
      readonly value: string;
    }
  | {
      readonly type: 'read';
      readonly client: ClientName;
      readonly node: NodeId | null;
      readonly key: string;
    }
  | { readonly type: 'kill' | 'restart'; readonly node: NodeId }
  | { readonly type: 'cut' | 'mend' | 'slow'; readonly nodes: readonly [NodeId, NodeId] }
  /** Cuts all links between these nodes and the remaining ones. */
  | { readonly type: 'split'; readonly nodes: readonly NodeId[] }
  /** Restores all links. */
  | { readonly type: 'heal' }
  | { readonly type: 'lie'; readonly node: NodeId; readonly attacks: AttackNameByProtocol }
  /** Ends one attack of a node. */
  | { readonly type: 'end'; readonly node: NodeId; readonly attacks: AttackNameByProtocol }
  /** Ends all of them. */
  | { readonly type: 'honest'; readonly node: NodeId }
  | { readonly type: 'add'; readonly node: NodeId }
  /** Adds the node as a standby, which follows the log and replaces a voter that is convicted or silent. */
  | { readonly type: 'standby'; readonly node: NodeId }
  | { readonly type: 'remove'; readonly node: NodeId }
  | { readonly type: 'replace'; readonly nodes: readonly [NodeId, NodeId] };

export type StartAttackAction = Extract<PlaygroundAction, { type: 'lie' }>;

export interface TimedPlaygroundAction {
  readonly atMs: number;
  readonly action: PlaygroundAction;
}

/** The nodes with which a cluster began, and those that can be added later. */
export function allNodeNames({ nodes }: Pick<PlaygroundSetup, 'nodes'>): readonly NodeId[] {
  return Array.from({ length: nodes + SPARE_NODE_COUNT }, (_, i) => `n${i + 1}` as NodeId);
}

/** The longest key and value that the user may enter, so that they fit in the diagram. */
export const PLAYGROUND_INPUT_LIMITS = { keyMax: 12, valueMax: 24 } as const;
