/** What change feeds, watches of prefixes and scans need from the client. */
import type { HashFunction } from '../../consensus/model/ids.ts';
import type { ScanCommand } from '../../key-value/command.ts';
import type { ReadablePage, ReadOptions } from '../api.ts';
import type { ClientEngine } from '../engine.ts';
import type { Sealer } from '../sealing/sealer.ts';
import type { ChangesPoller } from './changes-poller.ts';

export interface FeedDeps {
  readonly engine: Pick<ClientEngine, 'clock' | 'deadlines' | 'watches'>;
  readonly poller: ChangesPoller;
  readonly digest: HashFunction;
  readonly sealer: Sealer | undefined;
  readonly clusterId: string;
  /** An ordinary read, whose values stay sealed. */
  readonly readPage: (
    scan: ScanCommand,
    options: ReadOptions,
    demands?: PageDemands,
  ) => Promise<StoredPage>;
}

export interface PageDemands {
  /** The page may show any state from this index on; default: the newest. */
  readonly since?: number | undefined;
}

export interface StoredPage {
  /** If it was polled, its index is only a lower bound. */
  readonly page: ReadablePage;
  /** Whether it may have been read in the log, and so lack the later writes of its own entry. */
  readonly isOrdered: boolean;
}
