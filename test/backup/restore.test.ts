/** B1 to B3: tests backup and restore with real nodes. */
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { revisionIndex } from '../../src/client/answers.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { until } from '../support/wait.ts';
import { COUNTER_MACHINE, BackupFixture } from './backup-fixture.ts';

const text = (value: unknown): string => Buffer.from(value as Uint8Array).toString();

/** Puts each of its own keys once until it is stopped. Returns the index of each acknowledged put. */
async function write(
  client: TangaroaClient,
  worker: number,
  goesOn: () => boolean,
): Promise<ReadonlyMap<string, number>> {
  const written = new Map<string, number>();
  for (let i = 0; goesOn(); i++) {
    const key = `key/${worker}/${i}`;
    const { revision } = await client.put(key, 'x'.repeat(100));
    written.set(key, Number(revisionIndex(revision)));
  }
  return written;
}

test(
  'B1, B2, B3: a backup under load, with a change of leader, contains exactly the writes up to its entry',
  { tags: 'long' },
  async () => {
    await using stage = await BackupFixture.make();
    const nodes = await stage.start('old');
    const client = await stage.client('old');
    let goesOn = true;
    const load = Promise.all(
      Array.from({ length: 8 }, (_, worker) => write(client, worker, () => goesOn)),
    );
    await client.put('first', 'write');
    const leader = nodes.find((node) => node.status().core.role === 'leader');
    const [out] = await Promise.all([
      stage.do('backup', stage.path('kv'), '--key', 'admin', '--json'),
      leader?.stop(),
    ]);
    await client.put('last', 'write');
    goesOn = false;
    const acknowledged = new Map((await load).flatMap((written) => [...written]));
    const { index } = JSON.parse(out) as { index: string };
    expect([...acknowledged.values()].some((entry) => entry > Number(index))).toBe(true);

    expect(await stage.restore('kv')).toMatchObject({ code: 0 });
    const restored = await stage.start('new');
    const heir = await stage.client('new');
    const found = new Set<string>();
    for await (const { key } of heir.scan({ prefix: 'key/' })) found.add(text(key));
    const missing = [...acknowledged].filter(
      ([key, entry]) => entry <= Number(index) && !found.has(key),
    );
    const tooNew = [...acknowledged].filter(
      ([key, entry]) => entry > Number(index) && found.has(key),
    );
    expect([missing, tooNew]).toEqual([[], []]);
    expect((await heir.get('first')).value).not.toBeNull();
    expect((await heir.get('last')).value).toBeNull();
    // Revisions continue, and all states are equal.
    const { revision } = await heir.put('after', 'all');
    expect(Number(revisionIndex(revision))).toBeGreaterThan(Number(index) + 1);
    const after = Number(revisionIndex(revision));
    // Another entry can follow the put, and digests are comparable only at one index.
    const applied = () => restored.map((node) => node.status().applied.index);
    await until(() => Math.min(...applied()) >= Math.max(after, ...applied()));
    expect(new Set(restored.map((node) => node.status().stateDigest)).size).toBe(1);
  },
);

test("B2, B3: the state of the user's own state machine is copied once, and restored like any other", async () => {
  const machine = COUNTER_MACHINE;
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1'], { machine });
  const client = await stage.client('old');
  for (const count of ['1', '2']) expect(text((await client.propose('visits')).result)).toBe(count);
  const backup = async (): Promise<{ readonly index: string; readonly newBytes: number }> => {
    const out = await stage.do('backup', stage.path('kv'), '--key', 'admin', '--json');
    return JSON.parse(out) as Awaited<ReturnType<typeof backup>>;
  };
  const first = await backup();
  expect(first.newBytes).toBeGreaterThan(0);
  expect(await backup()).toMatchObject({ index: first.index, newBytes: 0 });
  const [port] = await findFreePorts('127.0.0.1', 1);
  const to = ['--to', stage.path('new'), '--key', 'admin', '--port', `${port}`];
  await stage.do('client', 'remove', 'reader', '--key', 'admin');
  const { code, err } = await stage.run('restore', stage.path('kv'), ...to);
  expect(code).toBe(0);
  expect(err).toMatch(/were revoked after the source: reader$/mu);
  await expect(stage.start('new', ['node1'])).rejects.toMatchObject({ code: 'other-machine' });
  await stage.start('new', ['node1'], { machine });
  const heir = await stage.client('new');
  expect(text((await heir.propose('visits')).result)).toBe('3');
  await stage.do('backup', stage.path('kv2'), '--key', 'admin', '--cluster', stage.path('new'));
  rmSync(stage.path('kv2/epochs.json'));
  expect(await stage.fail(3, 'audit', stage.path('kv2'))).toContain('epochs.json: is missing');
});
