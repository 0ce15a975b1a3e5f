/** B2: tests backups during which the nodes delete the snapshot. */
import { expect, test, vi } from 'vitest';
import { openBackup } from '../../src/backup/backup-directory.ts';
import { SnapshotPartFetcher } from '../../src/backup/part-fetcher.ts';
import { BackupFixture } from './backup-fixture.ts';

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
