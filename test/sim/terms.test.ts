/** Schedules by term. `npm run check` searches them, and the mutant `epoch-proof-keeps-term` shows that this finds faults. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { formatReplayCommand, runSeed } from '../../scripts/sim/simulator/run.ts';
import {
  formatSchedule,
  parseSchedule,
  searchSchedules,
} from '../../scripts/sim/simulator/terms/schedule.ts';

const withSchedule = (text: string) => ({
  ...NO_PLAN_OVERRIDES,
  mode: { name: 'terms', terms: parseSchedule(text)! } as const,
});

test('the search extends only the schedules that reach a new state, and each has a replay', async () => {
  const played: string[] = [];
  await searchSchedules(3, (schedule) => {
    const text = formatSchedule(schedule);
    expect(parseSchedule(text)).toEqual(schedule);
    played.push(text);
    return Promise.resolve(text.endsWith('accept/prepare'));
  });
  expect(played).toContain('accept/prepare,accept/prepare,commit/deaf/late');
  expect(played.filter((text) => text.startsWith('accept/accept'))).toEqual(['accept/accept']);
  expect(parseSchedule('vote/commit')).toBeNull();
});

test('a schedule repeats frame for frame', { tags: 'long' }, async () => {
  const text = 'accept/prepare,vote/accept/midway,commit/deaf';
  const run = () => runSeed(1, NODE_RUNTIME, withSchedule(text));
  expect(await run()).toEqual(await run());
  expect(formatReplayCommand(1, withSchedule(text))).toBe(
    `npm run sim -- --seed 1 --terms ${text}`,
  );
});

test('N2: a twin that leads makes the minority switch chains', async () => {
  const { faults } = await runSeed(27, NODE_RUNTIME, withSchedule('commit/commit'));
  expect(faults['switches of chains']).toBeGreaterThan(0);
});

test(
  'V1: a node need not remember what a twin said before the node installed a snapshot',
  { tags: 'long' },
  async () => {
    const schedule = withSchedule('accept/prepare,commit/vote/midway');
    const { tallies } = await runSeed(201, NODE_RUNTIME, schedule);
    expect(tallies['states fetched']).toBeGreaterThan(0);
  },
);
