/** Creates entries with Tangaroa's chained hashes, for tests and attacks. */
import {
  chainHasher,
  createEntry,
  type EntryContent,
  type Entry,
} from '../../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import type { HashFunction } from '../../../src/consensus/model/ids.ts';

export function makeEntry(
  fields: Omit<EntryHeader, 'payloadDigest'>,
  payload: Uint8Array,
  content: EntryContent,
  digest: HashFunction,
): Entry {
  return createEntry(fields, payload, content, chainHasher(digest));
}
