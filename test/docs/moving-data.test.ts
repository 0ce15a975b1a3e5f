/**
 * Runs the manual's recipes that delete a prefix, and that restore one.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { BLOCKS } from './blocks.ts';

const recipe = (words: string): string => BLOCKS.find(({ text }) => text.includes(words))!.text;

function shellOf({ cwd }: RealCluster, profile: string): (script: string) => Promise<string> {
  return async (script) =>
    (await promisify(execFile)('bash', ['-ec', `${profile}\n${script}`], { cwd })).stdout;
}

test('a prefix is deleted, whatever its keys are', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  const type = shellOf(
    cluster,
    `tangaroa() { '${process.execPath}' '${CLI_MAIN_PATH}' "$@" --cluster '${cluster.directory}' --timeout 1m; }`,
  );
  const keys = [
    { key: 'fruits' },
    { keyHex: `${Buffer.from('fruit/').toString('hex')}ff00` },
    ...Array.from({ length: 300 }, (_, at) => ({ key: `fruit/${at} "%s\\\n` })),
  ];
  const lines = keys.map((key) => `${JSON.stringify({ ...key, value: '1' })}\n`);
  writeFileSync(path.join(cluster.cwd, 'records.jsonl'), lines.join(''));
  const shown = await type(`tangaroa import records.jsonl\n${recipe('delete --prefix')}`);
  expect(shown).toContain('fruit/299 ');
  expect(shown).not.toContain('fruits');
  expect(shown).toMatch(/\ndeleted 301 keys\n$/u);
  expect(await type('tangaroa export')).toBe(lines[0]);
});

test('the recipe that restores a prefix fails if its export does', async ({ skip }) => {
  skip(findTool('jq') === null, 'needs jq');
  const standIn = `tangaroa() { if [ $1 = export ]; then echo '{"key":"fruit/1"}'; return 6; fi; cat > /dev/null; }`;
  const typed = promisify(execFile)('bash', ['-c', `${standIn}\n${recipe('export --backup')}`]);
  await expect(typed).rejects.toMatchObject({ code: 6 });
});
