/** The five lessons, in their order. */
import { DEAD_LEADER_LESSON } from './dead-leader.ts';
import { DISRUPTIVE_FOLLOWER_LESSON } from './disruptive-follower.ts';
import { ELECTION_LESSON } from './election.ts';
import type { Lesson } from './lesson.ts';
import { LYING_LEADER_LESSON } from './lying-leader.ts';
import { EQUIVOCATION_LESSON } from './equivocation.ts';

export const LESSONS: readonly Lesson[] = [
  ELECTION_LESSON,
  DEAD_LEADER_LESSON,
  LYING_LEADER_LESSON,
  EQUIVOCATION_LESSON,
  DISRUPTIVE_FOLLOWER_LESSON,
];
