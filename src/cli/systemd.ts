/**
 * Notifies systemd that this process is ready, alive or stopping (`Type=notify`). It runs `systemd-notify`, because
 * Node cannot write to Unix datagram sockets.
 */
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { errorText } from '../base/text.ts';
import { TIMER_DELAY_MS_MAX } from '../base/durations.ts';
import type { Logger } from '../replica/ports.ts';
import type { CliRuntime } from './runtime.ts';

const run = promisify(execFile);
const PROGRAM = 'systemd-notify';
const TIMEOUT_MS = 10_000;

/** Without a `NOTIFY_SOCKET`, all functions do nothing. */
export function createSystemdNotifier(
  env: CliRuntime['env'],
  log: Logger,
): Readonly<Record<'ready' | 'stopping', () => void>> {
  if ((env['NOTIFY_SOCKET'] ?? '') === '')
    return { ready: () => undefined, stopping: () => undefined };
  let last = Promise.resolve();
  const notify = (state: string): void => {
    // The messages are sent one after another, so that they arrive in order.
    last = last.then(async () => {
      try {
        await run(PROGRAM, [state], { env, timeout: TIMEOUT_MS });
      } catch (error) {
        const reason = errorText(error).trim();
        log('warn', 'systemd-not-told', `cannot send ${state} to systemd: ${reason}`);
      }
    });
  };
  // systemd restarts a process that sends nothing for `WATCHDOG_USEC`, so this process sends a keep-alive at half that
  // interval.
  const isForThis = Number(env['WATCHDOG_PID'] ?? process.pid) === process.pid;
  const watchdogMs = isForThis ? Number(env['WATCHDOG_USEC'] ?? 0) / 1_000 : 0;
  const everyMs = Math.min(watchdogMs / 2, TIMER_DELAY_MS_MAX);
  let watchdog: NodeJS.Timeout | undefined;
  return {
    ready: () => {
      notify('READY=1');
      if (everyMs > 0) watchdog = setInterval(notify, everyMs, 'WATCHDOG=1').unref();
    },
    // The watchdog ends here, because systemd applies its stop timeout from now on.
    stopping: () => {
      clearInterval(watchdog);
      notify('STOPPING=1');
    },
  };
}
