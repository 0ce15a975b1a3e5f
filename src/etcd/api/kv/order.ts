/** Filters and sorts ranges. Etcd does both after it has read all keys. */
import { compareBytes } from '../../../base/bytes.ts';
import type { KeyWrite } from '../../machine/write.ts';
import type { InboundProto } from '../messages/types.ts';

export const SORT_ORDER = { none: 0, ascending: 1, descending: 2 } as const;
export const SORT_TARGET = { key: 0, version: 1, created: 2, modified: 3, value: 4 } as const;

const NO_VALUE = new Uint8Array();

/** Comparators, indexed by `SORT_TARGET`. */
const COMPARE: readonly ((a: KeyWrite, b: KeyWrite) => number)[] = [
  (a, b) => compareBytes(a.key, b.key),
  (a, b) => a.version - b.version,
  (a, b) => a.created - b.created,
  (a, b) => a.revision - b.revision,
  (a, b) => compareBytes(a.value ?? NO_VALUE, b.value ?? NO_VALUE),
];

export function isValidSort({ sort_order, sort_target }: InboundProto<'RangeRequest'>): boolean {
  return sort_order in Object.values(SORT_ORDER) && sort_target in COMPARE;
}

/** As in etcd, any `sort_target` except the key causes a sort, even if `sort_order` is not set. */
export function needsSorting({ sort_order, sort_target }: InboundProto<'RangeRequest'>): boolean {
  return sort_target !== SORT_TARGET.key || sort_order === SORT_ORDER.descending;
}

export function hasRevisionFilter(request: InboundProto<'RangeRequest'>): boolean {
  return boundsOf(request).some((bound) => bound !== 0);
}

export function mustReadWholeRange(request: InboundProto<'RangeRequest'>): boolean {
  return request.sort_order !== SORT_ORDER.none || hasRevisionFilter(request);
}

function boundsOf(request: InboundProto<'RangeRequest'>): readonly number[] {
  return [
    request.min_mod_revision,
    request.max_mod_revision,
    request.min_create_revision,
    request.max_create_revision,
  ].map((revision) => revision.toNumber());
}

export function filterByRevision(
  writes: readonly KeyWrite[],
  request: InboundProto<'RangeRequest'>,
): KeyWrite[] {
  const [minModified = 0, maxModified = 0, minCreated = 0, maxCreated = 0] = boundsOf(request);
  const isWithin = (revision: number, min: number, max: number): boolean =>
    revision >= min && (max === 0 || revision <= max);
  return writes.filter(
    ({ revision, created }) =>
      isWithin(revision, minModified, maxModified) && isWithin(created, minCreated, maxCreated),
  );
}

/** Sorts in place. The input is in key order. */
export function sortRangeResult(
  writes: KeyWrite[],
  { sort_order, sort_target }: InboundProto<'RangeRequest'>,
): void {
  const compare = COMPARE[sort_target];
  if (compare === undefined) return;
  writes.sort(sort_order === SORT_ORDER.descending ? (a, b) => compare(b, a) : compare);
}
