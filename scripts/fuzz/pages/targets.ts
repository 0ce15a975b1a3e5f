/** Calls of several exchanges as targets of the fuzzer. A verdict lists the boundaries that the run has crossed. */
import type { Random } from '../../../src/base/random.ts';
import { seededInputs } from '../answers/targets.ts';
import type { FuzzTarget } from '../target.ts';
import { crossEtcdPages } from './etcd.ts';
import { crossLibraryPages } from './library.ts';

function pagesTarget(
  name: string,
  takes: string,
  cross: (random: Random) => Promise<ReadonlySet<string>>,
): FuzzTarget {
  return {
    name,
    takes,
    holds: 'each whole answer and each event is that of a plain model; no call or watch stalls',
    ...seededInputs(async (random) => [...(await cross(random))].sort().join(', ')),
  };
}

export const PAGE_TARGETS = {
  node: pagesTarget(
    'node-pages',
    'etcd calls and watches with tiny pages, at a node that lags and installs snapshots',
    (random) => crossEtcdPages(random, 'node'),
  ),
  gateway: pagesTarget(
    'gateway-pages',
    'etcd calls and watches with tiny pages, at a gateway whose voters lag or lie',
    (random) => crossEtcdPages(random, 'gateway'),
  ),
  library: pagesTarget(
    'library-pages',
    'scans and watches of the client library during writes, while one node lies',
    crossLibraryPages,
  ),
} as const;
