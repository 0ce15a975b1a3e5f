/**
 * Tests the modes of `npm run sim`, and its runs with attack scripts.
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
  return command(...small, ...args);
}

function command(...args: readonly string[]) {
  return run(process.execPath, [path.join(root, 'scripts/sim.mjs'), ...args]);
}

test.for([
  ['--calm --terms 2', '--calm and --terms are different modes'],
  ['--load --rogues 1', '--load draws its own faults and features: omit --rogues'],
  ['--calm --protocol raft', '--calm runs only Tangaroa'],
  ['--catch-up --nodes 3', '--catch-up needs --nodes 4 or more, not 3'],
  ['--terms 2 --rogues 2', '--terms has at most 1 traitor'],
] as const)('%s is refused', async ([args, message]) => {
  const { status, output } = await command(...args.split(' '));
  expect([status, output]).toEqual([2, expect.stringContaining(message)]);
});

test.for([
  ['--catch-up', { mode: 'catch-up', catchUp: true }],
  ['--calm --protocol tangaroa --watches', { mode: 'calm', calm: true, watches: true }],
  ['--terms 2 --snapshots', { mode: 'terms', terms: 2 }],
] as const)('the JSON has the options %s', async ([args, options]) => {
  const { output } = await command(...args.split(' '), '--seeds=0', '--json');
  expect(JSON.parse(output)).toMatchObject({
    options: { calm: false, load: false, censorship: false, catchUp: false, ...options },
  });
});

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
