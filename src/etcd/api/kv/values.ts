/** Reads writes by their ids, in as many pages as necessary. */
import { pushAll } from '../../../base/collections.ts';
import type { KeyWrite, WriteId } from '../../machine/write.ts';
import { etcdError, RevisionViewLostError } from '../errors.ts';
import type { RevisionView } from '../state/view.ts';

/** Reads the writes in the order of `ids`. The result has null in place of each write that was compacted. */
export async function readWritesById(
  view: RevisionView,
  ids: readonly WriteId[],
): Promise<readonly (KeyWrite | null)[]> {
  const found: (KeyWrite | null)[] = [];
  while (found.length < ids.length) {
    const next = ids.slice(found.length, found.length + view.sizes.writeIdsMax);
    const { writes } = await view.ask({ type: 'writes', ids: next });
    pushAll(found, writes);
  }
  return found;
}

/** @throws EtcdError if a write was compacted */
export async function* readValuesInPages(
  view: RevisionView,
  writes: readonly KeyWrite[],
): AsyncGenerator<readonly KeyWrite[], void, undefined> {
  let read = 0;
  while (read < writes.length) {
    const answer = await view.ask({
      type: 'writes',
      ids: writes.slice(read, read + view.sizes.writeIdsMax),
    });
    read += answer.writes.length;
    yield answer.writes.map((write) => {
      if (write === null) throw new RevisionViewLostError(etcdError('compacted'));
      return write;
    });
  }
}
