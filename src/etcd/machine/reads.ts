/**
 * Answers queries from the keys and their history. Long answers are paginated, so that other clients do not wait long.
 */
import { mayAccess, onlyKey } from '../../base/role.ts';
import { Rejected } from '../../machine/api.ts';
import type { RawQueryContext } from '../../machine/raw.ts';
import { Listing } from './listing.ts';
import { checkLease, mayUseLease, readableBy } from './permission.ts';
import { Portion, WRITE_BYTES } from './portion.ts';
import type { Answer, Query, RangeQuery, State } from './query.ts';
import {
  attachedRange,
  find,
  idOfWrite,
  keyOfAttached,
  LEASE,
  leaseKey,
  leaseOf,
  read,
  upFrom,
  WRITE,
  writeKey,
} from './records.ts';
import { findNewest, findWrite } from './stored-writes.ts';
import { after, type Write } from './write.ts';

type Of<T extends Query['type']> = Extract<Query, { readonly type: T }>;
type AnswerOf<T extends Answer['type']> = Extract<Answer, { readonly type: T }>;

/** Checks that the state contains this revision. Below `compacted`, parts of the history may be missing. */
function checkReadable(revision: number, { revision: newest, compacted }: State): void {
  if (revision > newest) throw new Rejected('future-revision', String(newest));
  if (revision < compacted) throw new Rejected('compacted', String(compacted));
}

export function readKeys(
  query: RangeQuery,
  context: RawQueryContext,
  state: State,
): Result<AnswerOf<'range'>> {
  const at = query.at ?? after(state.revision);
  checkReadable(at.revision - 1, state);
  const { keys } = query;
  const listing = new Listing(query, at, context);
  if (keys.isRange) return listing.readRange(keys).then((end) => listing.answer(state, end));
  // A single key is read synchronously, so no database snapshot is needed.
  const newest = findNewest(context.state, keys.key);
  const end = newest === null ? null : listing.readOne(keys.key, newest);
  return end instanceof Promise
    ? end.then((found) => listing.answer(state, found))
    : listing.answer(state, end);
}

type Result<T> = T | Promise<T>;

export async function readHistory(
  { from }: Of<'history'>,
  context: RawQueryContext,
  state: State,
): Promise<AnswerOf<'history'>> {
  if (from.revision < state.compacted) throw new Rejected('compacted', String(state.compacted));
  const portion = new Portion(context);
  const writes: Write[] = [];
  const isShown = readableBy(context.client.role);
  const first = writeKey(from);
  for await (const [at, record] of context.state.scan(first, upFrom(first).end)) {
    const id = idOfWrite(at);
    const write: Write = { ...read(at, WRITE, record), revision: id.revision, place: id.place };
    const isHidden = !isShown(write.key);
    if (portion.isRead || !(isHidden || portion.takeWrite(write)))
      return { type: 'history', ...state, writes, next: id };
    portion.read();
    if (!isHidden) writes.push(write);
  }
  return { type: 'history', ...state, writes, next: null };
}

export function readWrites(
  { ids }: Of<'writes'>,
  context: RawQueryContext,
  state: State,
): AnswerOf<'writes'> {
  const portion = new Portion(context);
  const writes: (Write | null)[] = [];
  const isShown = readableBy(context.client.role);
  for (const id of ids) {
    const found = findWrite(context.state, id);
    const write = found !== null && isShown(found.key) ? found : null;
    portion.lookUp(write?.value?.length ?? 0);
    if (write === null ? !portion.take(1) : !portion.takeWrite(write)) break;
    writes.push(write);
  }
  return { type: 'writes', ...state, writes };
}

export async function readLeases(
  { from }: Of<'leases'>,
  context: RawQueryContext,
  state: State,
): Promise<AnswerOf<'leases'>> {
  const portion = new Portion(context);
  const leases: AnswerOf<'leases'>['leases'][number][] = [];
  const first = leaseKey(from);
  for await (const [at, record] of context.state.scan(first, upFrom(first).end)) {
    const lease = leaseOf(at);
    if (portion.isRead || !portion.take(WRITE_BYTES))
      return { type: 'leases', ...state, leases, next: lease };
    portion.read();
    const stored = read(at, LEASE, record);
    if (mayUseLease(context.client.role, 'read', stored)) leases.push({ lease, ...stored });
  }
  return { type: 'leases', ...state, leases, next: null };
}

export async function readLease(
  { lease, from }: Of<'lease'>,
  context: RawQueryContext,
  state: State,
): Promise<AnswerOf<'lease'>> {
  const stored = find(context.state, leaseKey(lease), LEASE);
  const found = stored && { lease, ...stored };
  const { role } = context.client;
  if (found !== null) checkLease(role, 'read', found);
  const portion = new Portion(context);
  const keys: Uint8Array[] = [];
  const { start, end } = attachedRange(lease, from ?? undefined);
  for await (const [at] of context.state.scan(start, end)) {
    const key = keyOfAttached(at);
    if (!mayAccess(role, 'read', onlyKey(key))) throw new Rejected('forbidden');
    if (portion.isRead || !portion.take(key.length + WRITE_BYTES))
      return { type: 'lease', ...state, found, keys, next: key };
    portion.read();
    keys.push(key);
  }
  return { type: 'lease', ...state, found, keys, next: null };
}
