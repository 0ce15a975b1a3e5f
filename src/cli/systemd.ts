/**
 * Notifies systemd that this process is ready, alive or stopping (`Type=notify`). It runs `systemd-notify`, because
 * Node cannot write to Unix datagram sockets.
 */
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { messageOf } from '../base/text.ts';
import type { Log } from '../replica/ports.ts';
import type { World } from './world.ts';

const run = promisify(execFile);
const PROGRAM = 'systemd-notify';
const TIMEOUT_MS = 10_000;

/** Without a `NOTIFY_SOCKET`, all functions do nothing. */
export function serviceManager(
  env: World['env'],
  log: Log,
): Readonly<Record<'ready' | 'stopping', () => void>> {
  if ((env['NOTIFY_SOCKET'] ?? '') === '')
    return { ready: () => undefined, stopping: () => undefined };
  let last = Promise.resolve();
  const tell = (state: string): void => {
    // The messages are sent one after another, so that they arrive in order.
    last = last.then(async () => {
      try {
        await run(PROGRAM, [state], { env, timeout: TIMEOUT_MS });
      } catch (error) {
        const reason = messageOf(error).trim();
        log('warn', 'systemd-not-told', `cannot send ${state} to systemd: ${reason}`);
      }
    });
  };
  // systemd restarts a process that sends nothing for `WATCHDOG_USEC`, so this one sends twice as often.
  const isForThis = Number(env['WATCHDOG_PID'] ?? process.pid) === process.pid;
  const everyMs = isForThis ? Number(env['WATCHDOG_USEC'] ?? 0) / 1_000 / 2 : 0;
  let watchdog: NodeJS.Timeout | undefined;
  return {
    ready: () => {
      tell('READY=1');
      if (everyMs > 0) watchdog = setInterval(tell, everyMs, 'WATCHDOG=1').unref();
    },
    // The watchdog ends here, because systemd applies its stop timeout from now on.
    stopping: () => {
      clearInterval(watchdog);
      tell('STOPPING=1');
    },
  };
}
