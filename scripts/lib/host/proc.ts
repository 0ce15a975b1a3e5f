/**
 * Reads Linux's figures about processes and the whole machine (proc(5)). Other systems have none, and reports leave
 * them out.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';

/** USER_HZ, which is 100 on every architecture that Node supports. */
const TICK_US = 10_000;

/** Adds a user time and the system time that follows it. Their resolution is a hundredth of a second. */
function parseCpuFields(text: string, first: number): number {
  // The second field is the program's name in parentheses, and may hold spaces and parentheses itself.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [user, system] = [Number(fields[first]), Number(fields[first + 1])];
  if (!Number.isInteger(user) || !Number.isInteger(system)) throw new Error('not a stat of /proc');
  return (user + system) * TICK_US;
}

/** Parses /proc/PID/stat: the CPU time of all threads. In /proc/PID/task/TID/stat, it is that of one thread. */
export const parseProcessCpuUs = (text: string): number => parseCpuFields(text, 11);

/** Parses /proc/PID/stat: the CPU time of child processes that have ended, and of their children. */
export const parseEndedChildrenCpuUs = (text: string): number => parseCpuFields(text, 13);

/** Parses /proc/PID/io. */
export function parseProcessIo(text: string): { writtenBytes: number; diskBytes: number } {
  return { writtenBytes: readField(text, 'wchar'), diskBytes: readField(text, 'write_bytes') };
}

/** Parses /proc/PID/status, whose sizes are in KiB. */
export function parseProcessMemory(text: string): { rssBytes: number; peakBytes: number } {
  return { rssBytes: readField(text, 'VmRSS') * 1024, peakBytes: readField(text, 'VmHWM') * 1024 };
}

/** Parses /proc/PID/status. Mapped files count separately, because the kernel reclaims them under memory pressure. */
export function parseResidentMemory(text: string): ResidentMemory {
  return {
    ownBytes: readField(text, 'RssAnon') * 1024,
    mappedBytes: readField(text, 'RssFile') * 1024,
  };
}

/** Parses /proc/stat: the CPU time that programs used on all cores, and the time that the hypervisor withheld. */
export function parseMachineCpuUs(text: string): { busyUs: number; stealUs: number } {
  const [, user, nice, system, , , , , steal] = (text.split('\n', 1)[0] ?? '')
    .split(/\s+/u)
    .map(Number);
  const busy = [user, nice, system].map((ticks) => ticks ?? NaN);
  const ticks = busy.reduce((a, b) => a + b, 0);
  if (Number.isNaN(ticks)) throw new Error('not the stat of a machine');
  return { busyUs: ticks * TICK_US, stealUs: (steal ?? 0) * TICK_US };
}

function readField(text: string, name: string): number {
  const found = new RegExp(`^${name}:\\s+(\\d+)`, 'mu').exec(text);
  if (found === null) throw new Error(`/proc has no field ${name}`);
  return Number(found[1]);
}

export interface ResidentMemory {
  ownBytes: number;
  mappedBytes: number;
}

/** Returns null if the process has ended, or if the system is not Linux. */
function sample<T>(file: string, parse: (text: string) => T): T | null {
  try {
    return parse(readFileSync(`/proc/${file}`, 'utf8'));
  } catch {
    return null;
  }
}

export const sampleResidentMemory = (pid: number) => sample(`${pid}/status`, parseResidentMemory);
/** The main thread has the id of its process. */
export const sampleMainThreadCpuUs = (pid: number) =>
  sample(`${pid}/task/${pid}/stat`, parseProcessCpuUs);
export const sampleEndedChildrenCpuUs = () => sample('self/stat', parseEndedChildrenCpuUs);
export const sampleMachineCpu = () => sample('stat', parseMachineCpuUs);

export interface ProcessSample {
  cpuUs: number;
  writtenBytes: number;
  diskBytes: number;
  rssBytes: number;
  peakBytes: number;
}

export function sampleProcess(pid: number): ProcessSample | null {
  const cpuUs = sample(`${pid}/stat`, parseProcessCpuUs);
  const io = sample(`${pid}/io`, parseProcessIo);
  const memory = sample(`${pid}/status`, parseProcessMemory);
  return cpuUs === null || io === null || memory === null ? null : { cpuUs, ...io, ...memory };
}

/** Resets VmHWM, the highest memory use (proc(5), clear_refs). */
export function resetPeakMemory(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
  } catch {
    // Other systems and some kernels cannot do this. Then the peak covers the time since the process started.
  }
}

/** With the lowest priority, a process uses only cores that other processes do not need. */
export function setLowestPriority(pid: number): void {
  try {
    // In Linux, each thread has its own priority, and a new one inherits that of its creator.
    for (const thread of readdirSync(`/proc/${pid}/task`))
      setPriority(Number(thread), constants.priority.PRIORITY_LOW);
  } catch {
    // The system is not Linux, or the process has ended. Then it keeps its priority, and the lab deducts the CPU time
    // that it used.
  }
}

/** The CPU time of a process's living threads. Unlike its `stat`, their scheduler statistics resolve far less than 10 ms. */
export function sampleThreadsCpuUs(pid: number): number | null {
  try {
    const usOf = (thread: string) =>
      sample(`${pid}/task/${thread}/schedstat`, (text) => Number.parseInt(text) / 1_000) ?? 0;
    const us = readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + usOf(thread), 0);
    return us > 0 ? us : null;
  } catch {
    return null;
  }
}
