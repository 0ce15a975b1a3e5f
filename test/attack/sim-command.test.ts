/**
 * Tests `npm run sim` with attack scripts.
 *
 * @module-tag long
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { root, run } from '../../scripts/lib/run.mjs';

const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-sim-'));
afterAll(() => rmSync(directory, { recursive: true }));

function sim(...args: readonly string[]) {
  const small = ['--nodes', '4', '--storm', '1', '--without', 'changes,snapshots,etcd'];
  return run(process.execPath, [path.join(root, 'scripts/sim.mjs'), ...small, ...args]);
}

test('all seeds run, and the summary and the JSON say in how many the cluster fell', async () => {
  const json = path.join(directory, 'seeds.json');
  const twins = ['--attacks', 'examples/attacks/twins.js', '--rogues', '2'];
  // The twins break agreement in about a third of the seeds, and a change of the simulator changes which ones.
  const { status, output } = await sim(...twins, '--seeds', '15', '--json', json);
  const report = JSON.parse(readFileSync(json, 'utf8')) as Record<
    'seeds' | 'held' | 'fell',
    number
  > & { failures: unknown[] };
  expect([status, report.seeds, report.held + report.fell]).toEqual([1, 15, 15]);
  expect(report.failures).toHaveLength(report.fell);
  expect(report.failures).toContainEqual(expect.objectContaining({ checker: 'agreement' }));
  expect(output).toContain(`A guarantee was broken in ${report.fell} of 15 seeds`);
});

test.for([
  ['--seeds', 'export default { name: "spin", onSend() { for (;;); } };', 'onSend'],
  ['--seed', 'for (;;);', 'the code outside the hooks'],
] as const)('an endless loop ends a run with %s', async ([flag, text, where]) => {
  const file = path.join(directory, 'spin.mjs');
  writeFileSync(file, text);
  const { status, output } = await sim('--attacks', file, flag, '3');
  expect([status, output]).toEqual([
    2,
    expect.stringContaining(`${file}: ${where} did not return`),
  ]);
});
