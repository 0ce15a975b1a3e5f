/** Lets a process of the lab clean up before it ends. */
import process from 'node:process';

/** Aborts at the first signal. Later signals change nothing, because only the cleanup is left. */
export function stopOnSignals(): AbortSignal {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => {
      if (!stop.signal.aborted) process.stderr.write('stopping … ');
      stop.abort();
    });
  return stop.signal;
}
