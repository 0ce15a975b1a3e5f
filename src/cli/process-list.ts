/** Reads the system's list of processes: from `/proc` on Linux, and from `ps` elsewhere. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';

export interface LiveProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Null under `ps`, which does not report it on macOS. */
  readonly session: number | null;
  /** Distinguishes the process from a later one with the same id. */
  readonly started: string;
  readonly ignoresHangup: boolean;
}

/** Null if the process has ended, or hides the file from this user. */
function readProcFile(pid: number | 'self', name: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return null;
  }
}

/** The `/proc` of an outer PID namespace has other ids. It lists several of them for this process. */
function hasOwnProc(): boolean {
  const status = process.platform === 'linux' ? readProcFile('self', 'status') : null;
  return status !== null && !/^NSpid:\s+\d+\s+\d/mu.test(status);
}

/** Omits zombies, which nobody may ever collect. A process whose first thread has ended also shows as one. */
function readStat(pid: number): LiveProcess | null {
  const stat = readProcFile(pid, 'stat');
  // The fields of proc_pid_stat(5), from the third on. The name before them may contain any character.
  const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ');
  if (fields === undefined || (fields[0] === 'Z' && Number(fields[17]) <= 1)) return null;
  const [, parent = 0, group = 0, session = 0] = fields.map(Number);
  const ignoresHangup = Number(fields[30]) % 2 === 1;
  return { pid, parent, group, session, started: fields[19] ?? '', ignoresHangup };
}

/** Null if the process has ended, or the system has no `/proc` of its own. */
export function describeProcess(pid: number): LiveProcess | null {
  return hasOwnProc() ? readStat(pid) : null;
}

/** Whether the process began with this `NAME=value` in its environment. */
export function hasVariable(pid: number, variable: string): boolean {
  return readProcFile(pid, 'environ')?.split('\0').includes(variable) ?? false;
}

export function listWithPs(): LiveProcess[] | null {
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  const options = { encoding: 'utf8', env: {}, maxBuffer: Infinity } as const;
  const { status, stdout } = spawnSync('/bin/ps', ['-A', ...columns], options);
  if (status !== 0) return null;
  return [...stdout.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.+)$/gmu)].map((row) => {
    const [, pid = 0, parent = 0, group = 0] = row.map(Number);
    return { pid, parent, group, session: null, started: row[4] ?? '', ignoresHangup: false };
  });
}

/**
 * Null if the system gives no list. The list may omit the processes in `skipped`, and this removes those that have
 * ended from that set.
 */
export function listProcesses(skipped: Set<number>): LiveProcess[] | null {
  if (process.platform !== 'linux') return listWithPs();
  if (!hasOwnProc()) return null;
  const pids = new Set(readdirSync('/proc').map(Number).filter(Number.isInteger));
  for (const pid of skipped) if (!pids.delete(pid)) skipped.delete(pid);
  return [...pids].flatMap((pid) => readStat(pid) ?? []);
}

/** Returns false if the process belongs to another user, or has ended. */
export function signalProcess(
  { pid, session, started }: LiveProcess,
  signal: NodeJS.Signals,
): boolean {
  // The id may have been reused since the list was read.
  if (session !== null && readStat(pid)?.started !== started) return false;
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
