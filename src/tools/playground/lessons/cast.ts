/** The node names, actions and expected events that several lessons share. */
import type { NodeId } from '../../../consensus/model/ids.ts';
import type { Action, ClientName, Setup } from '../run/setup.ts';
import { leaderIn } from '../run/scene.ts';
import type { Sight, Step } from './lesson.ts';
import { requestIn } from './lesson.ts';

/**
 * With this seed, n1 is the first leader in both protocols, and its equivocation produces evidence against it. If a
 * protocol change alters this outcome, test/tools/playground/lessons.test.ts suggests other seeds.
 */
export const SETUP: Setup = { seed: 41, nodes: 4 };

export const N1: NodeId = 'n1' as NodeId;
export const N2: NodeId = 'n2' as NodeId;
export const N3: NodeId = 'n3' as NodeId;
export const N4: NodeId = 'n4' as NodeId;

export function write(client: ClientName, key: string, value: string): Action {
  return { type: 'write', client, node: null, key, value };
}

export function read(client: ClientName, key: string, node: NodeId | null = null): Action {
  return { type: 'read', client, node, key };
}

export const RAFT_LED: Sight = {
  text: 'Raft: n1 leads',
  isSeen: ({ raft }) => leaderIn(raft)?.id === N1,
};

export const TANGAROA_LED: Sight = {
  text: 'Tangaroa: n1 leads',
  isSeen: ({ tangaroa }) => leaderIn(tangaroa)?.id === N1,
};

export function answered(
  protocol: 'raft' | 'tangaroa',
  client: ClientName,
  request: string,
  answer: string,
  text: string,
): Sight {
  return {
    text,
    isSeen: (scenes) => requestIn(scenes[protocol], client, request)?.answer === answer,
  };
}

export const BOTH_LED: Step = {
  title: 'Two clusters',
  look: 'raft',
  text: 'One cluster runs plain Raft, the other Tangaroa. Both have four nodes, and in both n1 wins the first election.',
  sights: [RAFT_LED, TANGAROA_LED],
};
