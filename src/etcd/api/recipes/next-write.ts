/** Waits for a write, using a watch that ends after one event. */
import { EtcdError } from '../errors.ts';
import type { WatchHub } from '../watch/hub.ts';
import { WatchOutbox } from '../watch/outbox.ts';
import { EtcdWatch, type EtcdWatchOptions } from '../watch/watch.ts';

const CANCELLED = new EtcdError('CANCELLED', 'etcdserver: request canceled');

/**
 * Resolves once one of the keys is written at revision `from` or later. @throws EtcdError if the signal aborts first
 */
export async function waitForKeyChange(
  { hub }: { readonly hub: WatchHub },
  filter: Pick<EtcdWatchOptions, 'keys' | 'skipsPuts'>,
  from: number,
  signal: AbortSignal,
): Promise<void> {
  const options = {
    ...filter,
    id: 0n,
    skipsDeletions: false,
    withPrevious: false,
    mayFragment: false,
    wantsProgress: false,
  };
  let watch: EtcdWatch | null = null;
  let onAbort = (): void => undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      onAbort = () => reject(signal.reason instanceof EtcdError ? signal.reason : CANCELLED);
      if (signal.aborted) onAbort();
      signal.addEventListener('abort', onAbort);
      // Any response of the watch ends the wait, even one that reports a compaction. The caller then reads the keys
      // again.
      const send = (): Promise<void> => Promise.resolve(resolve());
      const outbox = new WatchOutbox({ send, onDrain: () => undefined });
      watch = new EtcdWatch(options, outbox, from, 0);
      hub.add(watch, from - 1);
    });
  } finally {
    signal.removeEventListener('abort', onAbort);
    if (watch !== null) hub.remove(watch);
  }
}
