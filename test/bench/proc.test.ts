/** @module-tag long */
import { spawn } from 'node:child_process';
import { constants, getPriority } from 'node:os';
import process from 'node:process';
import { expect, test } from 'vitest';
import {
  parseEndedChildrenCpuUs,
  parseMachineCpuUs,
  parseProcessCpuUs,
  parseProcessIo,
  parseProcessMemory,
  parseResidentMemory,
  sampleMachineCpu,
  sampleProcess,
  setLowestPriority,
} from '../../scripts/lib/host/proc.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';

const STAT =
  '42 (a) b (c) S 1 42 42 0 -1 4194304 101 0 0 0 350 27 9 9 20 0 11 0 1149638 3133440 418';

test('CPU time is user and system time of the process itself, whatever its name', () => {
  expect(parseProcessCpuUs(STAT)).toBe(3_770_000);
  expect(() => parseProcessCpuUs('42 (node) S 1')).toThrow();
});

test('the CPU time of ended children is separate', () => {
  expect(parseEndedChildrenCpuUs(STAT)).toBe(180_000);
  expect(() => parseEndedChildrenCpuUs('42 (node) S 1')).toThrow();
});

test('bytes written and bytes that reached the disk', () => {
  const io = 'rchar: 1\nwchar: 323934931\nsyscr: 2\nread_bytes: 3\nwrite_bytes: 323932160\n';
  expect(parseProcessIo(io)).toEqual({ writtenBytes: 323_934_931, diskBytes: 323_932_160 });
  expect(() => parseProcessIo('rchar: 1\n')).toThrow(/wchar/u);
});

test('memory comes in KiB', () => {
  const status = 'Name:\tnode\nVmPeak:\t  9 kB\nVmHWM:\t   2048 kB\nVmRSS:\t   1024 kB\n';
  expect(parseProcessMemory(status)).toEqual({ rssBytes: 1_048_576, peakBytes: 2_097_152 });
});

test("a program's own memory and its mapped files are separate", () => {
  const status = 'VmRSS:\t   3072 kB\nRssAnon:\t   2048 kB\nRssFile:\t   1024 kB\n';
  expect(parseResidentMemory(status)).toEqual({ ownBytes: 2_097_152, mappedBytes: 1_048_576 });
});

test("the machine's CPU time includes busy and stolen time, but no idle time", () => {
  const stat = 'cpu  100 20 3 99999 50 7 8 4 0 0\ncpu0 1 1 1 1\n';
  expect(parseMachineCpuUs(stat)).toEqual({ busyUs: 1_230_000, stealUs: 40_000 });
  expect(() => parseMachineCpuUs('')).toThrow();
});

test('a process that has ended has no figures', () => {
  expect(sampleProcess(2 ** 30)).toBeNull();
});

test('the parsers can read the files of this Linux', ({ skip }) => {
  skipWithout(skip, 'the figures on I/O in /proc');
  expect(sampleProcess(process.pid)?.rssBytes).toBeGreaterThan(1_000_000);
  expect(sampleMachineCpu()?.busyUs).toBeGreaterThan(0);
});

test('setLowestPriority lowers the priority of a process', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  const child = spawn(process.execPath, ['--eval', 'setInterval(() => {}, 1_000)']);
  try {
    await once(child, 'spawn');
    setLowestPriority(child.pid ?? -1);
    expect(getPriority(child.pid)).toBe(constants.priority.PRIORITY_LOW);
    expect(() => setLowestPriority(2 ** 30)).not.toThrow();
  } finally {
    child.kill();
    await once(child, 'exit');
  }
});
