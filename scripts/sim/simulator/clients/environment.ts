/** What simulated clients see of their cluster. */
import type { ClientId, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { CommonCheckerSet } from '../checkers/checkers.ts';
import type { SimNodeEnvironment } from '../node/environment.ts';
import type { SimNode } from '../node/node.ts';
import type { SimClientKind } from './client-keys.ts';
import type { HonestSimClient, SimClientDeps } from './client.ts';

/** The client's end of its connections to the nodes. */
export interface SimClientEndpoint {
  received(from: NodeId, frame: Uint8Array): void;
  /** L2: the node has closed the connection. */
  closed(by: NodeId): void;
}

export interface SimClientEnvironment extends SimNodeEnvironment {
  readonly checkers: CommonCheckerSet;
  readonly nodes: readonly SimNode[];
  /** All possible members, each listed once. */
  readonly candidates: readonly SimNode[];
  readonly makeClient: (id: ClientId, deps: SimClientDeps) => HonestSimClient;
  readonly clients: {
    send(client: ClientId, to: NodeId, frame: Uint8Array): void;
    receiveFor(client: ClientId, endpoint: SimClientEndpoint): void;
  };
  node(id: NodeId): SimNode;
  kindOf(client: ClientId): SimClientKind;
}
