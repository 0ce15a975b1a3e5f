import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { createSystemdNotifier } from '../../src/cli/systemd.ts';
import type { Logger } from '../../src/replica/ports.ts';
import { skipWithout } from '../support/capabilities.ts';

let directory: string;
beforeEach(() => (directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-systemd-'))));
afterEach(() => {
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

const told = (): string => readFileSync(path.join(directory, 'told'), 'utf8');

/** An environment like that of systemd, with a `systemd-notify` that records its arguments. */
function environment(more: Readonly<Record<string, string>> = {}) {
  const script = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> "${directory}/told"\n`;
  writeFileSync(path.join(directory, 'systemd-notify'), script, { mode: 0o755 });
  return { PATH: directory, NOTIFY_SOCKET: '/run/systemd/notify', ...more };
}

test('systemd is notified that a node is ready, that it is alive, and that it stops', async () => {
  // `waitFor` advances these timers.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const log = vi.fn<Logger>();
  const env = environment({ WATCHDOG_USEC: '40000', WATCHDOG_PID: String(process.pid) });
  const manager = createSystemdNotifier(env, log);
  manager.ready();
  await vi.waitFor(() => expect(told()).toContain('WATCHDOG=1'), 60_000);
  manager.stopping();
  expect(vi.getTimerCount()).toBe(0);
  await vi.waitFor(() => expect(told()).toContain('STOPPING=1'), 60_000);
  expect(told()).toMatch(
    /^\S+\/notify READY=1\n(?:\S+\/notify WATCHDOG=1\n)+\S+\/notify STOPPING=1\n/u,
  );
  expect(log).not.toHaveBeenCalled();
});

test('a watchdog of a year does not overflow the timer, which would then fire every millisecond', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  const WATCHDOG_USEC = String(365 * 86_400e6);
  const env = { PATH: directory, NOTIFY_SOCKET: '/run/systemd/notify', WATCHDOG_USEC };
  createSystemdNotifier(env, () => undefined).ready();
  const beginMs = Date.now();
  vi.advanceTimersToNextTimer();
  expect(Date.now() - beginMs).toBeGreaterThan(86_400_000);
});

test('the watchdog of another process gets no messages, and without a service manager there are none', async () => {
  const log = vi.fn<Logger>();
  const env = environment({ WATCHDOG_USEC: '2000', WATCHDOG_PID: '1' });
  createSystemdNotifier({ ...env, NOTIFY_SOCKET: undefined }, log).ready();
  const manager = createSystemdNotifier(env, log);
  manager.ready();
  manager.stopping();
  await vi.waitFor(() => expect(told()).toContain('STOPPING=1'), 60_000);
  expect(told().split('\n')).toHaveLength(3);
});

test('a node continues if systemd-notify is missing, and logs this', async () => {
  const log = vi.fn<Logger>();
  createSystemdNotifier({ PATH: directory, NOTIFY_SOCKET: '/run/systemd/notify' }, log).ready();
  await vi.waitFor(() => expect(log).toHaveBeenCalled(), 60_000);
  expect(log).toHaveBeenCalledWith(
    'warn',
    'systemd-not-told',
    'cannot send READY=1 to systemd: spawn systemd-notify ENOENT',
  );
});

const analyze = (...args: readonly string[]) =>
  spawnSync('systemd-analyze', args, { encoding: 'utf8' });

test('systemd accepts the unit of the examples, and considers it confined', ({ skip }) => {
  skipWithout(skip, 'systemd-analyze 250 or newer');
  const unit = readFileSync(path.join(REPO_ROOT, 'examples/deploy/tangaroa.service'), 'utf8');
  const file = path.join(directory, 'tangaroa.service');
  writeFileSync(file, unit.replace('/usr/bin/node', process.execPath));
  // Otherwise it would also report the faults of this machine's own units.
  expect(analyze('verify', '--recursive-errors=no', file)).toMatchObject({ status: 0, stderr: '' });
  // The threshold is in tenths. An unconfined service has 96.
  const judged = analyze('security', '--offline=true', '--threshold=20', file);
  expect(judged.status, judged.stdout).toBe(0);
});
