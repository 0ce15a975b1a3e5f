/** What some tests need from the system, and what not every system has. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import process from 'node:process';
import { HAS_LOOPBACK_NETWORK } from '../../scripts/lib/host/loopback.ts';
import { findTool } from '../../scripts/test/tools.mjs';

/** The flags of `unshare` with which any user can mount file systems that no other process sees. */
export const PRIVATE_MOUNTS: readonly string[] = ['--user', '--map-root-user', '--mount'];

const { pid } = process;

/** Each name completes the sentence "the test needs …". */
const CAPABILITIES = {
  'loopback addresses besides 127.0.0.1': () => HAS_LOOPBACK_NETWORK,
  "Linux's /proc": () => existsSync('/proc/self/status'),
  'the figures on I/O in /proc': () => existsSync('/proc/self/io'),
  'the lists of child processes in /proc': () => existsSync(`/proc/${pid}/task/${pid}/children`),
  'the right to mount in a user namespace': () =>
    spawnSync('unshare', [...PRIVATE_MOUNTS, 'mount', '-t', 'tmpfs', 'none', tmpdir()]).status ===
    0,
  'the right to make a PID namespace': () =>
    spawnSync('unshare', ['--pid', '--fork', '--mount-proc', 'true']).status === 0,
  'a POSIX system': () => process.platform !== 'win32',
  root: () => process.geteuid?.() === 0,
  'a user other than root': () => (process.geteuid?.() ?? 0) !== 0,
  bash: () => findTool('bash') !== null,
  'Linux and a C compiler': () => process.platform === 'linux' && findTool('cc') !== null,
  'systemd-analyze 250 or newer': () => findTool('systemd-analyze') !== null,
  'a Git clone': () => spawnSync('git', ['ls-files', '--error-unmatch', 'README.md']).status === 0,
} satisfies Record<string, () => boolean>;

export type Capability = keyof typeof CAPABILITIES;

/** The function `skip` of a test's context. */
export type Skip = (condition: boolean, note: string) => void;

export function hasCapability(capability: Capability): boolean {
  return CAPABILITIES[capability]();
}

/** Skips the running test if the system lacks the capability. `npm test` prints the reason. */
export function skipWithout(skip: Skip, capability: Capability): void {
  skip(!hasCapability(capability), `needs ${capability}`);
}
