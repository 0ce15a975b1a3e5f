/** B2: tests backups during which the nodes delete the snapshot, or do not agree on it. */
import { mkdirSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { openBackup } from '../../src/backup/backup-directory.ts';
import { SnapshotPartFetcher } from '../../src/backup/part-fetcher.ts';
import { takeBackup } from '../../src/backup/take-backup.ts';
import type { Machine } from '../../src/machine/api.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { BackupFixture, NODE_NAMES } from './backup-fixture.ts';

test('B2: a backup tries again, and if it fails, the earlier one stays', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const command = ['backup', stage.path('kv'), '--key', 'admin'];
  const read = vi.spyOn(SnapshotPartFetcher.prototype, 'read').mockResolvedValueOnce(null);
  await stage.do(...command);
  const { last } = await openBackup(stage.path('kv'));

  await stage.do('put', 'greeting', 'kia ora');
  read.mockResolvedValue(null);
  expect((await stage.run(...command)).err).toContain('the nodes deleted the snapshot');
  expect((await openBackup(stage.path('kv'))).last).toEqual(last);
  await stage.do('audit', stage.path('kv'));
});

test.each([
  ['two against two', [0, 0, 1, 1]],
  ['all different', [0, 1, 2, 3]],
])(
  'B2: nodes whose states are %s make no backup, and the error says so',
  { tags: 'long' },
  async (_, groups) => {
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
  },
);

test(
  'B2: a voter that never signs delays a backup only briefly, while another is down',
  { tags: 'long' },
  async () => {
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
  },
);
