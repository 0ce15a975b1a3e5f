/** Describes the machine and the date, which every figure depends on. */
import { execFileSync } from 'node:child_process';
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os';
import process from 'node:process';
import { REPO_ROOT } from '../repository.ts';

export interface HostInfo {
  cpu: string;
  cores: number;
  memoryGib: number;
  system: string;
  node: string;
  /** The commit of the working tree, followed by `+` if it has uncommitted changes. */
  commit: string;
  /** The start of the run, in ISO 8601. */
  date: string;
  /** The one-minute load average. */
  loadAtStart: number;
}

/** Above this load per core, other programs affect all figures. */
const BUSY_PER_CORE = 0.3;

function git(cwd: string | URL, args: readonly string[]): string {
  return execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** The commit of a clone, followed by `+` if it has uncommitted changes. */
export function commitOf(clone: string | URL): string {
  try {
    const changed = git(clone, ['status', '--porcelain', '--untracked-files=no']) !== '';
    return git(clone, ['rev-parse', '--short=10', 'HEAD']) + (changed ? '+' : '');
  } catch {
    return 'no git';
  }
}

export function readHostInfo(): HostInfo {
  return {
    cpu: cpus()[0]?.model.trim() ?? 'unknown processor',
    cores: availableParallelism(),
    memoryGib: Math.round(totalmem() / 2 ** 30),
    system: `${process.platform} ${process.arch}`,
    node: process.versions.node,
    commit: commitOf(REPO_ROOT),
    date: new Date().toISOString(),
    loadAtStart: readLoadAverage(),
  };
}

export function readLoadAverage(): number {
  return loadavg()[0] ?? 0;
}

export function busyHostWarning({ loadAtStart, cores }: HostInfo): string | null {
  if (loadAtStart <= BUSY_PER_CORE * cores) return null;
  return `the machine was busy before the run (load average ${loadAtStart.toFixed(2)} on ${cores} cores): figures are worse than on an idle machine`;
}

export function formatHostInfo(machine: HostInfo, loadAtEnd: number): string {
  const { cpu, cores, memoryGib, system, node, date } = machine;
  const load = `load average ${machine.loadAtStart.toFixed(2)} at the start, ${loadAtEnd.toFixed(2)} at the end`;
  return `${cpu}, ${cores} cores, ${memoryGib} GiB, ${system}, Node ${node}, commit ${machine.commit}, ${date.slice(0, 16).replace('T', ' ')} UTC, ${load}`;
}
