/**
 * B2: tests backups during which the nodes delete the snapshot, or do not agree on it.
 *
 * @module-tag long
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { openBackup } from '../../src/backup/backup-directory.ts';
import { SnapshotPartFetcher } from '../../src/backup/part-fetcher.ts';
import { takeBackup } from '../../src/backup/take-backup.ts';
import { clientError } from '../../src/client/error-messages.ts';
import type { Machine } from '../../src/machine/api.ts';
import { FileSnapshotPartStore } from '../../src/storage/part-files.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { BackupFixture, NODE_NAMES } from './backup-fixture.ts';

test('B2: a backup tries again, and if it fails, the earlier one stays', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const command = ['backup', stage.path('kv'), '--key', 'admin'];
  const read = vi.spyOn(SnapshotPartFetcher.prototype, 'read').mockResolvedValueOnce(null);
  await stage.do(...command);
  // The download window sets each timeout.
  expect(read).toHaveBeenLastCalledWith(expect.any(String), 10_000);
  const { last } = await openBackup(stage.path('kv'));

  await stage.do('put', 'greeting', 'kia ora');
  read.mockResolvedValue(null);
  expect((await stage.run(...command)).err).toContain('the nodes deleted the snapshot');
  expect((await openBackup(stage.path('kv'))).last).toEqual(last);
  await stage.do('audit', stage.path('kv'));
});

test('B2: the parts of a failed run are deleted before the next run writes, but none of the earlier backup', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const command = ['backup', stage.path('kv'), '--key', 'admin'];
  await stage.do('put', 'greeting', 'hello');
  await stage.do(...command);
  const unused = stage.path('kv/snapshots', 'ab'.repeat(32));
  const write = Object.getOwnPropertyDescriptor(FileSnapshotPartStore.prototype, 'write')!
    .value as FileSnapshotPartStore['write'];
  // Only the node's own store has space.
  vi.spyOn(FileSnapshotPartStore.prototype, 'write').mockImplementation(function (
    this: FileSnapshotPartStore,
    ...part
  ) {
    if (!existsSync(stage.path('old/node1/snapshots', part[0]))) return write.apply(this, part);
    return Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' }));
  });
  const failOnce = async (value: string): Promise<void> => {
    writeFileSync(unused, 'a part of a failed run');
    await stage.do('put', 'greeting', value);
    await stage.fail(8, ...command);
  };
  await failOnce('kia ora');
  expect(existsSync(unused)).toBe(false);
  await stage.do('audit', stage.path('kv'));

  // Nothing shows which parts a damaged backup needs.
  writeFileSync(stage.path('kv/backup'), 'damaged');
  await failOnce('talofa');
  expect(existsSync(unused)).toBe(true);
  rmSync(stage.path('kv/backup'));
  await failOnce('bula');
  expect(existsSync(unused)).toBe(false);
});

test.for([
  ['say that they took no snapshot', true],
  ['do not answer', false],
] as const)(
  'B2: a liar and a node that is cut off do not hold up a backup, if the others %s',
  async ([, isAnswered]) => {
    await using stage = await BackupFixture.make();
    const about = (node: string) => {
      const isDue = node === 'node3' || node === 'node4';
      if (!isDue && !isAnswered) return Promise.reject(clientError('unreachable', 'no answer'));
      const applied = node === 'node3' ? 2 : 9;
      return Promise.resolve({ machine: 'key-value', isDue, bytes: 0, checkpoints: [], applied });
    };
    const genesis = await readGenesis(stage.path('old/genesis.json'));
    const snapshots = { order: () => Promise.resolve(9), about };
    const client = { known: genesis.configuration, epochs: [], missing: [], snapshots };
    mkdirSync(stage.path('kv'));
    const options = { timeoutMs: 300, signal: AbortSignal.timeout(60_000), check: () => undefined };
    await expect(
      takeBackup(client as never, genesis, stage.path('kv'), options),
    ).rejects.toMatchObject({ code: 'no-snapshot' });
  },
);

test.each([
  ['two against two', [0, 0, 1, 1]],
  ['all different', [0, 1, 2, 3]],
])('B2: nodes whose states are %s make no backup, and the error says so', async (_, groups) => {
  await using stage = await BackupFixture.make();
  for (const [at, id] of NODE_NAMES.entries()) {
    const machine: Machine = {
      name: 'varying-1',
      apply: (command, { state }) => state.put(command, `${groups[at]}`),
    };
    await stage.start('old', [id], { machine });
  }
  const command = ['backup', stage.path('kv'), '--key', 'admin'];
  await stage.do(...command);
  const { last } = await openBackup(stage.path('kv'));
  await (await stage.client('old')).propose('key');
  expect(await stage.fail(10, ...command)).toMatch(/no quorum has the same state .* against /u);
  expect((await openBackup(stage.path('kv'))).last).toEqual(last);
});

test('B2: a voter that never signs delays a backup only briefly, while another is down', async () => {
  await using stage = await BackupFixture.make();
  await stage.start('old', NODE_NAMES.slice(0, 3));
  const client = await stage.client('old', 'admin');
  const about = client.snapshots.about.bind(client.snapshots);
  vi.spyOn(client.snapshots, 'about').mockImplementation(async (node, ...rest) => {
    const info = await about(node, ...rest);
    const checkpoints = info.checkpoints.filter(({ signer }) => signer !== 'node3');
    return { ...info, checkpoints, isDue: info.isDue || node === 'node3' };
  });
  mkdirSync(stage.path('kv'));
  const options = {
    timeoutMs: 60_000,
    signal: AbortSignal.timeout(60_000),
    check: () => undefined,
  };
  await takeBackup(
    client,
    await readGenesis(stage.path('old/genesis.json')),
    stage.path('kv'),
    options,
  );
  expect((await openBackup(stage.path('kv'))).checkpoints).toHaveLength(2);
});
