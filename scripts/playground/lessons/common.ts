/** The node names, actions and expected events that several lessons share. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { PlaygroundAction, ClientName, PlaygroundSetup } from '../run/setup.ts';
import { findLeaderView } from '../run/scene.ts';
import { findRequestView, type ExpectedLessonEvent, type LessonStep } from './lesson.ts';

/**
 * With this seed, n1 is the first leader in both protocols, and its equivocation produces evidence against it. If a
 * protocol change alters this outcome, test/playground/lessons.test.ts suggests other seeds.
 */
export const LESSON_SETUP: PlaygroundSetup = { seed: 41, nodes: 4 };

export const NODE_1: NodeId = 'n1' as NodeId;
export const NODE_2: NodeId = 'n2' as NodeId;
export const NODE_3: NodeId = 'n3' as NodeId;
export const NODE_4: NodeId = 'n4' as NodeId;

export function clientWriteAction(
  client: ClientName,
  key: string,
  value: string,
): PlaygroundAction {
  return { type: 'write', client, node: null, key, value };
}

export function clientReadAction(
  client: ClientName,
  key: string,
  node: NodeId | null = null,
): PlaygroundAction {
  return { type: 'read', client, node, key };
}

export const RAFT_LEADER_ELECTED: ExpectedLessonEvent = {
  text: 'Raft: n1 leads',
  isSeen: ({ raft }) => findLeaderView(raft)?.id === NODE_1,
};

export const TANGAROA_LEADER_ELECTED: ExpectedLessonEvent = {
  text: 'Tangaroa: n1 leads',
  isSeen: ({ tangaroa }) => findLeaderView(tangaroa)?.id === NODE_1,
};

export function expectClientAnswer(
  protocol: 'raft' | 'tangaroa',
  client: ClientName,
  request: string,
  answer: string,
  text: string,
): ExpectedLessonEvent {
  return {
    text,
    isSeen: (scenes) => findRequestView(scenes[protocol], client, request)?.answer === answer,
  };
}

export const FIRST_ELECTION_STEP: LessonStep = {
  title: 'Two clusters',
  preferredCluster: 'raft',
  text: 'One cluster runs plain Raft, the other Tangaroa. Both have four nodes, and in both n1 wins the first election.',
  expectedEvents: [RAFT_LEADER_ELECTED, TANGAROA_LEADER_ELECTED],
};
