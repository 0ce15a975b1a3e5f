/**
 * The jobs of the report `features` on real nodes: each passes its check, and fails it if its work is left out.
 *
 * @module-tag long
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterStartContext } from '../../bench/contract.ts';
import { CpuMeter } from '../../bench/features/meter.ts';
import { selectFeatureRows } from '../../bench/features/rows.ts';
import { JobRunner } from '../../bench/features/run.ts';
import { etcdApiTargetOf, keyValueTargetOf } from '../../bench/features/targets.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

test.for([
  [['command', 'library'], keyValueTargetOf(REPO_ROOT)],
  [['port', 'gateway'], etcdApiTargetOf(REPO_ROOT)],
] as const)('the jobs of %s check their results', { timeout: 240_000 }, async ([names, start]) => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-features-'));
  const { signal: stop } = new AbortController();
  const children = new ProcessSupervisor(stop);
  const context = { stop, children, clientKeys: 1 } as ClusterStartContext;
  const runner = new JobRunner(await start(directory, 1, context), directory);
  onTestFinished(async () => {
    await runner.close();
    await children.end();
    rmSync(directory, { recursive: true });
  });
  for (const row of selectFeatureRows(names)) {
    await runner.run(row, row.job, 2, (run) => run());
    const skipped = runner.run(row, row.job, 2, async () => undefined);
    await expect(skipped, row.id).rejects.toThrow(/wrong result|export --backup/u);
  }
});

test.runIf(process.platform === 'linux')('the meter counts work, and not waiting', async () => {
  const meter = await CpuMeter.open([]);
  const working = await meter.measure(async () => {
    for (const from = process.cpuUsage(); process.cpuUsage(from).user < 200_000;);
  });
  const waiting = await meter.measure(() => new Promise((resolve) => setTimeout(resolve, 400)));
  expect(working.cpuMs).toBeGreaterThan(180);
  expect(waiting.cpuMs).toBeLessThan(working.cpuMs / 2);
});
