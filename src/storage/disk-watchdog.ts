/**
 * Notices a write that does not end, as on a network volume that is gone. The node keeps running, because it recovers
 * when its disk does.
 */
import { join } from 'node:path';
import { formatAge } from '../base/text.ts';
import type { Clock, Logger } from '../replica/ports.ts';
import type { DiskStall } from '../wire/report.ts';
import type { DatabaseName } from './disk-error.ts';
import type { NodeStorage } from './node-storage.ts';

const CHECK_MS = 1_000;
/** One write may need several syncs, and each takes a slow disk under load up to about a second. */
const STALL_MS = 10_000;

interface PendingWrite {
  readonly id: number;
  /** The sum of the intervals between checks. Unlike a clock, it leaves out the time in which the process was paused. */
  forMs: number;
}

export class DiskWatchdog {
  readonly stop: () => void;
  readonly #data: Pick<NodeStorage, 'path' | 'pendingWrite'>;
  readonly #log: Logger;
  readonly #pending = new Map<DatabaseName, PendingWrite>();

  constructor(
    data: Pick<NodeStorage, 'path' | 'pendingWrite'>,
    { clock, log }: { readonly clock: Pick<Clock, 'every'>; readonly log: Logger },
  ) {
    this.#data = data;
    this.#log = log;
    this.stop = clock.every(CHECK_MS, () => {
      this.#check('log');
      this.#check('state');
    });
  }

  /** The oldest write that has been pending for too long, or null. */
  get stall(): DiskStall | null {
    // A map keeps the order of insertion.
    const [oldest] = this.#pending;
    if (oldest === undefined) return null;
    const [database, { forMs }] = oldest;
    return forMs < STALL_MS ? null : { database, forMs };
  }

  #check(database: DatabaseName): void {
    const id = this.#data.pendingWrite?.(database) ?? null;
    const known = this.#pending.get(database);
    const path = join(this.#data.path, database);
    if (known?.id === id) {
      known.forMs += CHECK_MS;
      if (known.forMs !== STALL_MS) return;
      const text = `a write to ${path} has been pending for ${formatAge(STALL_MS)}: check its disk. This node cannot help a quorum until the write ends`;
      return this.#log('error', 'disk-stalled', text, { database });
    }
    this.#pending.delete(database);
    if (id !== null) this.#pending.set(database, { id, forMs: 0 });
    if (known === undefined || known.forMs < STALL_MS) return;
    const text = `the write to ${path} has ended after ${formatAge(known.forMs)}`;
    this.#log('warn', 'disk-resumed', text, { database, forMs: known.forMs });
  }
}
