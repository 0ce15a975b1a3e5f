/**
 * Reads Linux's figures about processes and the whole machine (proc(5)). Other systems have none, and reports leave
 * them out.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';

/** USER_HZ, which is 100 on every architecture that Node supports. */
const TICK_US = 10_000;

/**
 * User and system time of all threads.
 *
 * @param text of /proc/PID/stat
 * @returns microseconds, in steps of a hundredth of a second
 */
export function parseCpuUs(text: string): number {
  // The second field is the program's name in parentheses, and may hold spaces and parentheses itself.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [user, system] = [Number(fields[11]), Number(fields[12])];
  if (!Number.isInteger(user) || !Number.isInteger(system)) throw new Error('not a stat of /proc');
  return (user + system) * TICK_US;
}

/**
 * The CPU time of ended child processes and their children, in microseconds.
 *
 * @param text of /proc/PID/stat
 */
export function parseEndedUs(text: string): number {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [user, system] = [Number(fields[13]), Number(fields[14])];
  if (!Number.isInteger(user) || !Number.isInteger(system)) throw new Error('not a stat of /proc');
  return (user + system) * TICK_US;
}

/** @param text of /proc/PID/io */
export function parseIo(text: string): { writtenBytes: number; diskBytes: number } {
  return { writtenBytes: lineOf(text, 'wchar'), diskBytes: lineOf(text, 'write_bytes') };
}

/** @param text of /proc/PID/status, in KiB there */
export function parseMemory(text: string): { rssBytes: number; peakBytes: number } {
  return { rssBytes: lineOf(text, 'VmRSS') * 1024, peakBytes: lineOf(text, 'VmHWM') * 1024 };
}

/**
 * The two kinds of resident memory. The kernel takes back mapped files when other programs need the memory.
 *
 * @param text of /proc/PID/status
 */
export function parseResident(text: string): Resident {
  return { ownBytes: lineOf(text, 'RssAnon') * 1024, mappedBytes: lineOf(text, 'RssFile') * 1024 };
}

/**
 * The CPU time of all cores: what programs used, and what the hypervisor withheld.
 *
 * @param text of /proc/stat
 */
export function parseMachineCpuUs(text: string): { busyUs: number; stealUs: number } {
  const [, user, nice, system, , , , , steal] = (text.split('\n', 1)[0] ?? '')
    .split(/\s+/u)
    .map(Number);
  const busy = [user, nice, system].map((ticks) => ticks ?? NaN);
  const ticks = busy.reduce((a, b) => a + b, 0);
  if (Number.isNaN(ticks)) throw new Error('not the stat of a machine');
  return { busyUs: ticks * TICK_US, stealUs: (steal ?? 0) * TICK_US };
}

function lineOf(text: string, name: string): number {
  const found = new RegExp(`^${name}:\\s+(\\d+)`, 'mu').exec(text);
  if (found === null) throw new Error(`/proc does not tell ${name}`);
  return Number(found[1]);
}

export interface Resident {
  ownBytes: number;
  mappedBytes: number;
}

/** @returns null where the process has ended, or this is not Linux */
export function sampleResident(pid: number): Resident | null {
  try {
    return parseResident(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return null;
  }
}

export interface ProcSample {
  cpuUs: number;
  writtenBytes: number;
  diskBytes: number;
  rssBytes: number;
  peakBytes: number;
}

/** @returns null where the process has ended, or this is not Linux */
export function sampleProcess(pid: number): ProcSample | null {
  try {
    const read = (name: string) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
    return {
      cpuUs: parseCpuUs(read('stat')),
      ...parseIo(read('io')),
      ...parseMemory(read('status')),
    };
  } catch {
    return null;
  }
}

/** The CPU time that ended children of this process used, in microseconds. */
export function sampleEnded(): number | null {
  try {
    return parseEndedUs(readFileSync('/proc/self/stat', 'utf8'));
  } catch {
    return null;
  }
}

export function sampleMachine(): { busyUs: number; stealUs: number } | null {
  try {
    return parseMachineCpuUs(readFileSync('/proc/stat', 'utf8'));
  } catch {
    return null;
  }
}

/** Resets VmHWM, the highest memory use (proc(5), clear_refs). */
export function resetPeak(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
  } catch {
    // Other systems and some kernels cannot do this. Then the peak covers the time since the process started.
  }
}

/** Gives a process the lowest priority, so that it uses only cores that others do not need. */
export function giveWay(pid: number): void {
  try {
    // In Linux, each thread has its own priority, and a new one inherits that of its creator.
    for (const thread of readdirSync(`/proc/${pid}/task`))
      setPriority(Number(thread), constants.priority.PRIORITY_LOW);
  } catch {
    // The system is not Linux, or the process has ended. Then it keeps its priority, and the lab deducts the CPU time
    // that it used.
  }
}
