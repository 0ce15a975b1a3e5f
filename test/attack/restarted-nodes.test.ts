/** The lab's figures must include the processes of nodes that an attack has restarted. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { cpuTimeAcrossRestartsUs } from '../../scripts/attack/lab/cpu-usage.ts';
import { PeakMemory } from '../../scripts/attack/lab/peak-memory.ts';
import { skipWithout } from '../support/capabilities.ts';

const [CPU_US, BYTES] = [200_000, 128 * 2 ** 20];
const WORK = `globalThis.held = Buffer.alloc(${BYTES}, 1); while (process.cpuUsage().user < ${CPU_US});`;

/** Resolves when a new process has run the code. */
async function start(code: string) {
  const idle = 'console.log(); setInterval(() => {}, 1_000);';
  const child = spawn(process.execPath, ['--eval', code + idle]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  return child;
}

test('a restart lowers neither the CPU time nor the peak memory', async ({ skip }) => {
  skipWithout(skip, 'the figures on I/O in /proc');
  const peak = new PeakMemory();
  const first = await start(WORK);
  const beforeUs = cpuTimeAcrossRestartsUs([first.pid]);
  peak.sample([first.pid!]);
  first.kill('SIGKILL');
  await once(first, 'exit');
  const second = await start('');
  peak.sample([second.pid!]);
  expect(beforeUs).toBeGreaterThan(CPU_US / 2);
  expect(cpuTimeAcrossRestartsUs([second.pid])).toBeGreaterThanOrEqual(beforeUs!);
  expect(peak.bytes).toBeGreaterThan(BYTES);
});

test('a node that does not run has no figures', () => {
  const peak = new PeakMemory();
  peak.sample([2 ** 22 + 1]);
  expect(peak.bytes).toBeNull();
  expect(cpuTimeAcrossRestartsUs([process.pid, undefined])).toBeNull();
});
