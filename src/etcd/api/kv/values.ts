/** Reads writes by their ids, in as many pages as necessary. */
import type { KeyWrite, WriteId } from '../../machine/write.ts';
import { etcdError, RevisionViewLostError } from '../errors.ts';
import type { RevisionView } from '../state/view.ts';

/** @throws EtcdError if a write was compacted */
export async function* readValuesInPages(
  view: RevisionView,
  writes: readonly WriteId[],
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
