/** Reads writes by their ids, in as many pages as necessary. */
import { IDS_MAX } from '../../machine/query.ts';
import type { Write, WriteId } from '../../machine/write.ts';
import { etcdError, ViewLost } from '../errors.ts';
import type { View } from '../state/view.ts';

/** Reads the writes in the order of `ids`; null stands for a compacted one. */
export async function readWrites(
  view: View,
  ids: readonly WriteId[],
): Promise<readonly (Write | null)[]> {
  const found: (Write | null)[] = [];
  while (found.length < ids.length) {
    const next = ids.slice(found.length, found.length + IDS_MAX);
    const { writes } = await view.ask({ type: 'writes', ids: next });
    found.push(...writes);
  }
  return found;
}

/** Reads the values of these writes, page by page. @throws EtcdError if one was compacted */
export async function* readValues(
  view: View,
  writes: readonly Write[],
): AsyncGenerator<readonly Write[], void, undefined> {
  let read = 0;
  while (read < writes.length) {
    const answer = await view.ask({ type: 'writes', ids: writes.slice(read, read + IDS_MAX) });
    read += answer.writes.length;
    yield answer.writes.map((write) => {
      if (write === null) throw new ViewLost(etcdError('compacted'));
      return write;
    });
  }
}
