/**
 * B4, B5: follows "Logs from before 0.10.0" in docs/upgrading.md.
 *
 * The archive has the directories of three honest nodes of 0.9.0, without keys. Their leader, node1, made them commit
 * two unsigned puts of `owner` in entry 5. It then halted all three with a forged election for term 1000.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { BackupFixture } from './backup-fixture.ts';

const VICTIMS = ['old/node2', 'old/node3', 'old/node4'];
let stage: BackupFixture;

beforeAll(() => {
  stage = new BackupFixture();
  mkdirSync(stage.path('old'));
  const archive = path.join(REPO_ROOT, 'test/fixtures/releases/635fc30-attacked.tgz');
  execFileSync('tar', ['-xzf', archive, '--strip-components=1', '-C', stage.path('old')]);
});
afterAll(() => stage[Symbol.asyncDispose]());

test.for(VICTIMS)(
  'an audit of %s names the forgeries, and does not blame the node',
  async (node) => {
    const { code, out, err } = await stage.run('audit', stage.path(node));
    expect(code).toBe(13);
    expect(out).toBe(
      'forged: entry 5, in the name of writer, committed under the leader node1\n' +
        'forged: entry 5, in the name of admin, committed under the leader node1\n',
    );
    expect(err).toContain('a forged election for term 1000. Forged requests in entries 2 to 5: 2.');
    expect(err).toContain('which a restore can use');
    expect(err).not.toContain('This node is faulty');
  },
);

test('an audit lists the forged requests for scripts', async () => {
  const { out } = await stage.run('audit', stage.path('old/node2'), '--json');
  const forged = ['writer', 'admin'].map((client) => ({ index: '5', client, leader: 'node1' }));
  expect(JSON.parse(out)).toEqual({ forged, forgedCount: 2 });
});

test('the cluster comes back with its data, in which the revision shows the forged value', async () => {
  const { code, err } = await stage.restore(...VICTIMS, '--client=admin:admin');
  expect([code, err]).toEqual([0, expect.stringContaining('node2: the node halted (forked)')]);
  await stage.start('new');
  const flags = ['--cluster', stage.path('new'), '--key', 'admin'];
  const lines = (await stage.do('scan', '--json', ...flags)).trim().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { key: 'greeting', value: 'kia ora', revision: '3.0' },
    { key: 'owner', value: 'forged', revision: '5.1' },
  ]);
  await stage.do('put', 'owner', 'genuine', ...flags);
});
