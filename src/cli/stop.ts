/**
 * Detects when this process has to stop: on a signal, when its terminal closes, and when the npm that started it exits.
 */
import { once, setMaxListeners } from 'node:events';
import { constants } from 'node:os';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';

/**
 * npm forwards signals that the terminal has already sent to every process. A second signal within this time is
 * ignored.
 */
const DUPLICATE_SIGNAL_MS = 500;
const PARENT_POLL_MS = 1_000;
/** If a hangup has reached this process, npm ends within this time. */
const HANGUP_MS = 5_000;
/**
 * The npm scripts under which this process stops when npm's shell exits: `npm start` and npx. Other scripts may start a
 * cluster for later scripts.
 */
const ENDS_WITH_SHELL: readonly string[] = ['start', 'npx'];

export function isUnderNpm(): boolean {
  return process.env['npm_command'] !== undefined;
}

/**
 * Watches for signals. The first signal aborts `stop`, and the second one exits at once. After `stopWithNpm()`, the end
 * of `npm start` or npx also stops this process.
 */
export function stopOnSignals(): { readonly stop: AbortSignal; stopWithNpm(): void } {
  const controller = new AbortController();
  const stop = controller.signal;
  const parent = process.ppid;
  let stoppedMs = 0;
  let hungUpMs = -Infinity;
  // Each write in flight adds a listener, and an import has many.
  setMaxListeners(0, stop);
  const onSignal = (name: NodeJS.Signals): void => {
    if (!stop.aborted) {
      stoppedMs = performance.now();
      controller.abort(name);
    } else if (!isUnderNpm() || performance.now() - stoppedMs > DUPLICATE_SIGNAL_MS)
      process.exit(128 + constants.signals[name]);
  };
  process.on('SIGINT', onSignal);
  process.on('SIGTERM', onSignal);
  // Without a listener, Node would open its debugger, through which every local user could read this process's keys.
  process.on('SIGUSR1', () => undefined);
  // Node receives SIGHUP even under nohup. But nohup detaches standard input from the terminal, so SIGHUP is only
  // obeyed if the input is a terminal.
  const hasTerminal = isatty(0);
  process.on('SIGHUP', () => {
    hungUpMs = performance.now();
    // The kernel and the shell may both send SIGHUP when the terminal closes.
    if (hasTerminal && !stop.aborted) controller.abort('SIGHUP');
  });
  const stopWithNpm = (): void => {
    if (!ENDS_WITH_SHELL.includes(process.env['npm_lifecycle_event'] ?? '')) return;
    // When npm ends, its shell ends, too, but many shells do not forward the signal.
    const timer = setInterval(() => {
      if (process.ppid === parent) return;
      clearInterval(timer);
      const isHangup = performance.now() - hungUpMs < HANGUP_MS;
      if (!isHangup && !stop.aborted) onSignal('SIGTERM');
    }, PARENT_POLL_MS);
    timer.unref();
  };
  return { stop, stopWithNpm };
}

export async function waitForAbort(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

/** An error after the abort is ignored, because stopping is the normal end. */
export async function repeatUntilAborted(
  stop: AbortSignal,
  everyMs: number,
  work: () => Promise<unknown>,
): Promise<void> {
  while (!stop.aborted)
    try {
      await work();
      await sleep(everyMs, undefined, { signal: stop });
    } catch (error) {
      if (!stop.aborted) throw error;
    }
}
