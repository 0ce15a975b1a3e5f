/** A log with a few entries, and a store for it. */
import type { CommittedEntriesProof } from '../../../src/consensus/core.ts';
import {
  certifiedPosition,
  type CommitCertificate,
} from '../../../src/consensus/model/certificate.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { LogStore } from '../../../src/replica/ports.ts';
import { certificateOf, chainOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { FetchServer, type FetchServerDeps } from '../../../src/replica/peers/fetch-server.ts';
import { PeerRateLimiter } from '../../../src/replica/peers/peer-rate-limiter.ts';
import { cluster, FakeStore } from '../harness.ts';

/** The interval between two answers that are not full. */
export const INTERVAL_MS = 50;

export const entries = [cluster.genesis, ...chainOf(cluster, 18)];
export const entryAtIndex = (index: number): Entry => entries[index - 1]!;
export const certificateAt = (index: number): CommitCertificate =>
  certificateOf(cluster, 'commit', [entryAtIndex(index)]);

/** The proof that the core names if it holds this certificate. */
export function serveProofOf(commit: CommitCertificate): CommittedEntriesProof {
  return { committed: certifiedPosition(commit), headers: [], leader: null, commit };
}

/** A store with all entries, and with certificates at some indexes. It reads `chunk` entries at a time. */
export function storeWith(certified: readonly number[], chunk: number): LogStore {
  const store = new FakeStore();
  store.entries = entries;
  const read = store.readCommitted;
  store.readCommitted = (from, to, _, bytes) => read(from, to, chunk, bytes);
  store.readCertificate = (from) => {
    const index = certified.find((each) => each >= from);
    return Promise.resolve(index === undefined ? null : certificateAt(index));
  };
  return store;
}

/** A server of the log for all peers. By default its term and its time do not change. */
export function makeFetchServer(
  own: Pick<FetchServerDeps, 'store' | 'send'> & Partial<FetchServerDeps>,
) {
  return new FetchServer({
    epochs: cluster.epochs,
    mayRead: () => true,
    rateLimiter: new PeerRateLimiter(),
    core: { basicStatus: () => ({ term: 1 as Term, role: 'follower', prepared: 0 as LogIndex }) },
    nowMs: () => 0,
    onIdle: () => undefined,
    onFailure: (error) => {
      throw error;
    },
    ...own,
  });
}
