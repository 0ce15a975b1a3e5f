/** Q4: an export and an import keep each value as it was put, and secret, even if it looks sealed. */
import { renameSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isSealed } from '../../src/base/sealed-value.ts';
import { openClient, readCluster } from '../../src/library/index.ts';
import { createSealingKeyFile } from '../../src/storage/sealing-files.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';
import { run } from './fake-world.ts';

const LOOKALIKE = 'sealed1:00000000:the secret';
const VALUES = [
  Buffer.from('the secret'),
  Buffer.from(LOOKALIKE.padEnd(89, '.')),
  Buffer.from(LOOKALIKE.padEnd(89, '\xff'), 'latin1'),
];

test('Q4: values survive exports, imports and resealing, with and without their sealing key', async () => {
  expect(VALUES.map(isSealed)).toEqual([false, true, true]);
  await using stage = await BackupFixture.make(1);
  const directory = stage.path('c');
  await stage.do('init', directory, ...(await freeAddressFlags(1)));
  await stage.start('c', ['node1']);
  await createSealingKeyFile(directory, 'a/');
  const options = await readCluster(directory, 'admin');
  await using outsider = openClient({ ...options, sealer: undefined });
  await using owner = openClient(options);
  const cli = async (...words: string[]) => {
    const result = await run([...words, '-c', directory, '--key', 'writer', '--timeout', '1m']);
    expect(result).toMatchObject({ code: 0 });
    return result;
  };
  const importAll = async (records: string) => {
    for (const at of VALUES.keys()) await outsider.delete(`a/${at}`);
    writeFileSync(stage.path('records'), records);
    await cli('import', stage.path('records'));
  };
  const expectSecrets = async () => {
    for (const [at, value] of VALUES.entries()) {
      expect(Buffer.from((await owner.get(`a/${at}`)).value as Uint8Array)).toEqual(value);
      expect(
        Buffer.from((await outsider.get(`a/${at}`)).value as Uint8Array).includes('secret'),
      ).toBe(false);
    }
  };
  for (const [at, value] of VALUES.entries()) await owner.put(`a/${at}`, value);
  await expectSecrets();
  await cli('seal', 'values', 'a/');

  const opened = await cli('export');
  expect(opened.err).toBe('exported 3 records\n');
  await importAll(opened.out);
  await expectSecrets();

  // This machine now has another key for the prefix.
  renameSync(`${directory}/sealing`, stage.path('right'));
  await createSealingKeyFile(directory, 'a/');
  const sealed = await cli('export');
  expect(sealed.err).toContain('missing here');
  await importAll(sealed.out);
  renameSync(`${directory}/sealing`, stage.path('other'));
  renameSync(stage.path('right'), `${directory}/sealing`);
  await expectSecrets();
  await importAll(sealed.out);
  await expectSecrets();
});
