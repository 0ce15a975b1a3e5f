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

test('a prefix is deleted, whatever its keys are', async ({ skip }) => {
  skip(findTool('jq') === null, 'needs jq');
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  const type = shellOf(
    cluster,
    `tangaroa() { '${process.execPath}' '${CLI_MAIN_PATH}' "$@" --cluster '${cluster.directory}' --timeout 1m; }`,
  );
  const keys = [
    { key: 'fruits' },
    { keyHex: `${Buffer.from('fruit/').toString('hex')}ff00` },
    ...Array.from({ length: 130 }, (_, at) => ({ key: `fruit/${at} "%s\\\n` })),
  ];
  const lines = keys.map((key) => `${JSON.stringify({ ...key, value: '1' })}\n`);
  writeFileSync(path.join(cluster.cwd, 'records.jsonl'), lines.join(''));
  await type(`tangaroa import records.jsonl\n${recipe('type: "delete", key')}`);
  expect(await type('tangaroa export')).toBe(lines[0]);
});

test.for([
  ['type: "delete", key', 'export'],
  ['type: "delete", key', 'txn'],
  ['export --backup', 'export'],
] as const)('the recipe with %s fails if its first %s does', async ([words, command], { skip }) => {
  skip(findTool('jq') === null, 'needs jq');
  const standIn = `tangaroa() {
    if [ $1 = export ]; then seq -f '{"key":"fruit/%g"}' 200; elif ! grep 'fruit/1"' > /dev/null; then return 0; fi
    [ $1 != ${command} ] || return 6
  }`;
  const typed = promisify(execFile)('bash', ['-c', `${standIn}\n${recipe(words)}`]);
  await expect(typed).rejects.toMatchObject({ code: 6 });
});
