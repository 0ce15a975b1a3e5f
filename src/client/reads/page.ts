/** Reads one page of a range, whose values stay sealed. */
import { encodeCommand, type ScanCommand } from '../../key-value/command.ts';
import type { ReadablePage, ReadOptions } from '../api.ts';
import { checkCommand } from '../commands.ts';
import type { ExpirySweeper } from '../sweeper.ts';
import type { ReadRouter } from './router.ts';

export interface StoredPage {
  /** If it was polled, its index is only a lower bound. */
  readonly page: ReadablePage;
  /** Whether it may have been read in the log, and so lack the later writes of its own entry. */
  readonly isOrdered: boolean;
}

/** With `since`, the page may show any state from that index on, instead of the newest. */
export type PageReader = (
  scan: ScanCommand,
  options: ReadOptions | undefined,
  since?: number | null,
) => Promise<StoredPage>;

export function createPageReader(router: ReadRouter, sweeper: ExpirySweeper): PageReader {
  return async (scan, options, since = null) => {
    checkCommand(scan);
    const bytes = encodeCommand(scan);
    let isOrdered = false;
    let reads = 0;
    const onOrdered = (): void => void (isOrdered = true);
    // A repeated read must see what the sweeper has deleted.
    const read = (pageOptions?: ReadOptions): Promise<ReadablePage> =>
      router.ask('scan', bytes, pageOptions, { since: reads++ === 0 ? since : null, onOrdered });
    const page = await sweeper.page(scan, options, read);
    return { page, isOrdered };
  };
}
