/** @module-tag long */
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { delayBeforeKillMs, killsPerRound, runFailovers } from '../../bench/run/failovers.ts';
import { parseSubject } from '../../bench/cluster/subjects.ts';
import { closedLoopWorkload } from '../../bench/workloads.ts';

const [a, b] = [parseSubject('raft:3'), parseSubject('tangaroa:4')];

test('more operations in flight than the session window of a key need more keys', () => {
  expect(
    [1, 256, 257, 1_000].map((inFlight) => closedLoopWorkload('put', inFlight, 200).clients),
  ).toEqual([1, 1, 2, 4]);
});

test('killsPerRound distributes all kills over the rounds', () => {
  expect(killsPerRound(30, 3)).toEqual([10, 10, 10]);
  expect(killsPerRound(7, 3)).toEqual([2, 2, 3]);
  expect(killsPerRound(1, 3)).toEqual([0, 0, 1]);
});

test('kills fall at different moments of the time between heartbeats', () => {
  const moments = Array.from({ length: 30 }, (_, at) => delayBeforeKillMs(at));
  expect(new Set(moments.map((ms) => Math.floor(ms / 10))).size).toBeGreaterThan(15);
});

test('every other round of failovers reverses the order of subjects, too', async () => {
  const failing = [a, b].map((subject) => ({
    ...subject,
    start: () => Promise.reject(new Error(subject.id)),
  }));
  const stop = new AbortController().signal;
  const ignore = () => undefined;
  const { failures } = await runFailovers(
    failing,
    { rounds: 2, kills: 2, seconds: 1, warmUpSeconds: 0, valueBytes: 200 },
    {
      stop,
      children: new ProcessSupervisor(stop),
      directory: tmpdir(),
      isLate: () => false,
      msLeft: () => Infinity,
      note: ignore,
      log: ignore,
    },
  );
  expect(failures.map(({ message }) => message)).toEqual([a.id, b.id, b.id, a.id]);
});
