/** Waits for a write, using a watch that ends after one event. */
import { EtcdError } from '../errors.ts';
import type { WatchHub } from '../watch/hub.ts';
import { Outbox } from '../watch/outbox.ts';
import { Watch, type WatchOptions } from '../watch/watch.ts';

const LEFT = new EtcdError('CANCELLED', 'etcdserver: request canceled');

/** Resolves with the first write to these keys since revision `from`. @throws EtcdError if the signal fires first */
export async function nextWrite(
  { hub }: { readonly hub: WatchHub },
  wanted: Pick<WatchOptions, 'keys' | 'skipsPuts'>,
  from: number,
  signal: AbortSignal,
): Promise<void> {
  const options = {
    ...wanted,
    id: 0n,
    skipsDeletions: false,
    withPrevious: false,
    mayFragment: false,
    wantsProgress: false,
  };
  let watch: Watch | null = null;
  let give = (): void => undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      give = () => reject(signal.reason instanceof EtcdError ? signal.reason : LEFT);
      if (signal.aborted) give();
      signal.addEventListener('abort', give);
      // A compacted history also ends the wait; the caller then reads the keys again.
      const send = (): Promise<void> => Promise.resolve(resolve());
      const outbox = new Outbox({ send, taken: () => undefined });
      watch = new Watch(options, outbox, from, 0);
      hub.add(watch, from - 1);
    });
  } finally {
    signal.removeEventListener('abort', give);
    if (watch !== null) hub.remove(watch);
  }
}
