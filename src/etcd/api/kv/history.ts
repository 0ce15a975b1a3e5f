/** Reads ranges page by page, at the revision of a `RevisionView` or at an earlier one (W11). */
import type { EtcdAnswerOfType } from '../../machine/query.ts';
import type { KeySelector, KeyWrite, WriteId } from '../../machine/write.ts';
import type { RevisionView } from '../state/view.ts';
import { withRangeStart } from './keys.ts';

/** Queries encode the limit in 32 bits. */
const LIMIT_MAX = 0xffff_ffff;

export interface RangeReadOptions {
  readonly keys: KeySelector;
  /** The range is read as it was just before this write. Null means the revision of the `RevisionView`. */
  readonly at: WriteId | null;
  readonly limit: number;
  readonly withValues: boolean;
  readonly isCounting?: boolean;
}

export interface RangeReadResult {
  /** The revision of the `RevisionView` that was read. */
  readonly revision: number;
  readonly writes: readonly KeyWrite[];
  /** The number of keys found. Unless `isCounting` is set, counting stops at the limit. */
  readonly count: number;
}

/** @throws EtcdError if the requested state was compacted, or lies in the future */
export async function* readRangePages(
  view: RevisionView,
  options: RangeReadOptions,
): AsyncGenerator<RangeReadResult, void, undefined> {
  let limit = Math.min(options.limit, LIMIT_MAX);
  const { at, isCounting = false, withValues } = options;
  let { keys } = options;
  let resume: WriteId | null = null;
  for (;;) {
    const query = { type: 'range', keys, at, limit, withValues, isCounting, resume } as const;
    const answer: EtcdAnswerOfType<'range'> = await view.ask(query);
    const { revision, writes, count, next } = answer;
    limit -= writes.length;
    yield { revision, writes, count };
    if (next === null || (limit <= 0 && !isCounting)) return;
    keys = withRangeStart(keys, next);
    ({ resume } = answer);
  }
}

/** Reads all pages into one result, so it is only suitable for small ranges. */
export async function readRange(
  view: RevisionView,
  options: RangeReadOptions,
): Promise<RangeReadResult> {
  const writes: KeyWrite[] = [];
  let revision = 0;
  let count = 0;
  for await (const page of readRangePages(view, options)) {
    for (const write of page.writes) writes.push(write);
    ({ revision } = page);
    count += page.count;
  }
  return { revision, writes, count };
}
