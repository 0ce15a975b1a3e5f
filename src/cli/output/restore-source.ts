/** B4: says how much of a backup or a log the voters have signed. `audit` and `restore` print the same. */
import type { EntryHeader } from '../../consensus/model/header.ts';
import type { JsonObject } from './encode.ts';

export function formatEntryTime({ timestamp }: Pick<EntryHeader, 'timestamp'>): string {
  return new Date(timestamp).toISOString().replace(/\.\d+/u, '');
}

/** `last` is the index of the last entry. Its time is not shown, because the holder of a log can choose it. */
export function describeSignedEnd(signed: EntryHeader, last: number, holder = 'this log'): string {
  const count = last - signed.index;
  const rest =
    count === 0
      ? 'no entry follows it'
      : `only ${holder} vouches for ${count === 1 ? 'the entry' : `the ${count} entries`} after it`;
  return `the last entry that a quorum has signed is ${signed.index}, of ${formatEntryTime(signed)}; ${rest}`;
}

export function sourceFields(
  source: 'backup' | 'log',
  signed: EntryHeader,
  last: number,
): JsonObject {
  return {
    source,
    signed: { index: `${signed.index}`, time: formatEntryTime(signed) },
    unsigned: last - signed.index,
  };
}
