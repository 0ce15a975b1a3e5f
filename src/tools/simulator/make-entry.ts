/** Creates entries with Tangaroa's chained hashes, for tests and attacks. */
import type { Content, Entry } from '../../consensus/model/entry.ts';
import type { Header } from '../../consensus/model/header.ts';
import { hashChain, nameEntry } from '../../consensus/model/entry.ts';
import type { Digest } from '../../consensus/model/ids.ts';

export function makeEntry(
  fields: Omit<Header, 'payloadDigest'>,
  payload: Uint8Array,
  content: Content,
  digest: Digest,
): Entry {
  return nameEntry(fields, payload, content, hashChain(digest));
}
