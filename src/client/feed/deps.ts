/** What change feeds, watches of prefixes and scans need from the client. */
import type { HashFunction } from '../../consensus/model/ids.ts';
import type { ClientEngine } from '../engine.ts';
import type { PageReader } from '../reads/page.ts';
import type { Sealer } from '../sealing/sealer.ts';
import type { ChangesPoller } from './changes-poller.ts';

export interface FeedDeps {
  readonly engine: Pick<ClientEngine, 'clock' | 'deadlines' | 'watches'>;
  readonly poller: ChangesPoller;
  readonly digest: HashFunction;
  readonly sealer: Sealer | undefined;
  readonly clusterId: string;
  readonly readPage: PageReader;
  /** The most items in a page of a watch, or of a feed that begins with the items. */
  readonly pageItems: number;
}
