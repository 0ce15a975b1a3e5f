/** A1, B4: a node and a restore under changed code. Without its folder `state`, a node replays as after a kill. */
import { existsSync, rmSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { restore } from '../../src/library/index.ts';
import { Rejected, type Machine } from '../../src/machine/api.ts';
import { BackupFixture, COUNTER_MACHINE } from '../backup/backup-fixture.ts';

const CHANGED: Machine = {
  ...COUNTER_MACHINE,
  apply: () => {
    throw new Rejected('invalid');
  },
};
let stage: BackupFixture;

const start = async (machine: Machine, cluster = 'old') =>
  (await stage.start(cluster, ['node1'], { machine }))[0]!;

async function count(cluster = 'old'): Promise<string> {
  await using client = await stage.client(cluster);
  return (await client.propose('a')).text();
}

beforeEach(async () => {
  stage = await BackupFixture.make(1);
  await start(COUNTER_MACHINE);
  await count();
  await stage.stop('old');
  return () => stage[Symbol.asyncDispose]();
});

/** The newest entries are replayed only after the start, when they are committed again. */
async function failureOf(machine: Machine): Promise<unknown> {
  return start(machine)
    .then(({ failed }) => failed)
    .catch((error: unknown) => error);
}

test('A1: changed code stops at a replay, and the earlier code then has all writes', async () => {
  rmSync(stage.path('old/node1/state'), { recursive: true });
  expect(await failureOf(CHANGED)).toMatchObject({
    code: 'replay-differs',
    message: expect.stringMatching(/executed: .*use the earlier code.*delete this file/u) as string,
  });
  await start(COUNTER_MACHINE);
  expect(await count()).toBe('2');
});

test('A1: deleting the file accepts the new state', async () => {
  for (const name of ['state', 'executed'])
    rmSync(stage.path('old/node1', name), { recursive: true });
  await start(CHANGED);
  await expect(count()).rejects.toMatchObject({ code: 'rejected' });
});

test('B4: a restore under changed code fails before it erases a key', async () => {
  const options = { to: stage.path('new'), cluster: stage.path('old') };
  const run = (machine: Machine) => restore([stage.path('old/node1')], { ...options, machine });
  await expect(run(CHANGED)).rejects.toMatchObject({ code: 'replay-differs' });
  expect(['old/node1/node.key', 'new'].map((name) => existsSync(stage.path(name)))).toEqual([
    true,
    false,
  ]);
  await run(COUNTER_MACHINE);
  await start(COUNTER_MACHINE, 'new');
  expect(await count('new')).toBe('2');
});
