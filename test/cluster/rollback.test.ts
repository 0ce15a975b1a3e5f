/** B6 with real nodes: tests a directory that was replaced by an old copy. */
import { cpSync, renameSync } from 'node:fs';
import { expect, test } from 'vitest';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { until } from '../support/wait.ts';

test(
  'B6: a node whose directory is an old copy stops, and never starts again',
  { tags: 'long' },
  async () => {
    await using stage = await BackupFixture.make();
    const [other] = await stage.start('old');
    const client = await stage.client('old');
    const { index: newestInCopy } = await client.put('greeting', 'hello');
    await stage.stop('old', ['node4']);
    const [now, copy] = [stage.path('old/node4'), stage.path('copy')];
    cpSync(now, copy, { recursive: true });
    const heard = (): number =>
      other?.status().core.progress.find(({ node }) => node === 'node4')?.accepted ?? 0;
    await stage.start('old', ['node4']);
    // Waits until another node has received a newer signed statement from this one.
    await until(
      async () => {
        await client.put('greeting', 'kia ora');
        return heard() > newestInCopy;
      },
      { intervalMs: 200 },
    );
    await stage.stop('old', ['node4']);
    renameSync(now, stage.path('away'));
    renameSync(copy, now);
    const [node] = await stage.start('old', ['node4']);
    const halted = {
      code: 'halted',
      message: expect.stringMatching(/restored-copy.*new key/su) as string,
    };
    await expect(node?.stopped).rejects.toMatchObject(halted);
    await expect(stage.start('old', ['node4'])).rejects.toMatchObject(halted);
  },
);
