/** B3: the records with which a new cluster begins. */
import { equalBytes } from '../base/bytes.ts';
import { STATE_KEY } from '../etcd/machine/records.ts';
import { restoredState } from '../etcd/machine/restored.ts';
import { isData, itemKey } from '../machine/layout.ts';
import type { StateRecord } from '../replica/snapshots/parts.ts';
import type { ServiceName } from '../wire/service.ts';
import type { Origin } from './origin.ts';

type Portions = AsyncGenerator<readonly StateRecord[], void, undefined>;

/** `elapsedMs` is the time since the last entry of the old cluster. */
export function restoredItems(
  origin: Pick<Origin, 'records'>,
  service: ServiceName | undefined,
  elapsedMs: number,
): Portions {
  const items = itemsOf(origin);
  return service === 'etcd' ? withNewRevision(items, elapsedMs) : items;
}

/** C2: drops the sessions, because clients have other ids in the new cluster. Expiry times stay in force (X2). */
async function* itemsOf(origin: Pick<Origin, 'records'>): Portions {
  for await (const records of origin.records()) yield records.filter(([key]) => isData(key));
}

/** W16: raises the revision of an etcd state. */
async function* withNewRevision(items: Portions, elapsedMs: number): Portions {
  const at = itemKey(STATE_KEY);
  let isFound = false;
  for await (const records of items)
    yield records.map(([key, record]) => {
      if (!equalBytes(key, at)) return [key, record];
      isFound = true;
      return [key, restoredState(record, elapsedMs)];
    });
  // The state record sorts before all others, so it is missing only if nothing was ever written.
  if (!isFound) yield [[at, restoredState(null, elapsedMs)]];
}
