/** Cursors and values that could pass for something else. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BackupFixture } from '../backup/backup-fixture.ts';

let stage: BackupFixture;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const client = await stage.client('old');
  await Promise.all([client.put('a', 'absent'), client.put('b', '"absent"'), client.put('c', '1')]);
});
afterAll(() => stage[Symbol.asyncDispose]());

test.for([['--prefix=b'], ['--from=b', '--to=c']])(
  'no cursor leaves the range of %s',
  async (range) => {
    for (const [cursor, keys] of [
      ['', 'b\n'],
      ['61', 'b\n'],
      ['6200', ''],
      ['64', ''],
    ])
      expect(await stage.do('scan', '--keys-only', ...range, `--cursor=${cursor}`)).toBe(keys);
  },
);

test('txn tells a missing key from the value absent', async () => {
  const then = ['missing', 'a', 'b'].map((key) => ({ type: 'get', key }));
  writeFileSync(stage.path('txn'), JSON.stringify({ then }));
  expect(await stage.do('txn', stage.path('txn'))).toBe(
    'then\nget absent\nget "absent"\nget ""absent""\n',
  );
});
