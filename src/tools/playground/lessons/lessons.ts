/** The five lessons, in their order. */
import { DEAD_LEADER } from './dead-leader.ts';
import { DISRUPTIVE_FOLLOWER } from './disruptive-follower.ts';
import { ELECTION } from './election.ts';
import type { Lesson } from './lesson.ts';
import { LYING_LEADER } from './lying-leader.ts';
import { SAME_LIE } from './same-lie.ts';

export const LESSONS: readonly Lesson[] = [
  ELECTION,
  DEAD_LEADER,
  LYING_LEADER,
  SAME_LIE,
  DISRUPTIVE_FOLLOWER,
];
