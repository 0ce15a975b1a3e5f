/** The iterator of a watch. It reads after each change, and yields each answer that differs from the last one. */
import { concatBytes, equalBytes } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { isSealed } from '../../base/sealed-value.ts';
import type { HashFunction } from '../../consensus/model/ids.ts';
import { encodeCommand, type GetCommand, type ScanCommand } from '../../key-value/command.ts';
import { resultDigestPrefix, type WatchedRead } from '../../wire/watch-query.ts';
import { encodeReadAnswer } from '../answers.ts';
import type { Bytes, GetAnswer, ScanPage } from '../api.ts';
import { toBytes, toScanCommand } from '../commands.ts';
import { withCallerStack, TangaroaError } from '../errors.ts';
import { clientError } from '../error-messages.ts';
import type { AbortSignalLike } from '../ports.ts';
import type { Sealer } from '../sealing/sealer.ts';
import type { WatchSubscriber } from './watches.ts';

/** What a watch reads, and the keys on which the answer depends. */
export interface WatchTarget extends Pick<WatchedRead, 'start' | 'end'> {
  readonly command: GetCommand | ScanCommand;
}

/** Appending a zero byte to a key gives the end of the range that contains only this key. */
const NUL = Uint8Array.of(0);

export function toWatchTarget(what: Bytes | { readonly prefix: Bytes }): WatchTarget {
  if (typeof what !== 'string' && 'prefix' in what) {
    const command = toScanCommand(what, limits.scanLimitMax);
    return { command, start: command.start, end: command.end };
  }
  const key = toBytes(what);
  return { command: { type: 'get', key }, start: key, end: concatBytes(key, NUL) };
}

export interface WatchIteratorOptions<A> extends WatchTarget {
  /** Reads the watched keys linearizably. `isFirst` is true for the watch's first read. */
  readonly read: (isFirst: boolean) => Promise<A>;
  /**
   * Converts an answer for the caller, for example by unsealing it. Changes are detected on the unconverted answer
   * (C9).
   */
  readonly show: (answer: A) => A;
  readonly signal: AbortSignalLike | undefined;
}

export interface WatchIteratorDeps {
  readonly watches: WatchSubscriber;
  readonly digest: HashFunction;
  readonly sealer: Sealer | undefined;
}

interface WatchState {
  watched: WatchedRead | null;
  hasLeft: boolean;
}

/** The first read may fail like any read. After it, an outage only delays the next answer. */
export function createWatchIterator<A extends GetAnswer | ScanPage>(
  options: WatchIteratorOptions<A>,
  deps: WatchIteratorDeps,
): AsyncIterableIterator<A> {
  const state: WatchState = { watched: null, hasLeft: false };
  const answers = answersTo(options, deps, state);
  const end = answers.return.bind(answers);
  return Object.assign(answers, {
    // Overrides the generator's `return`, which would block until the next change. This version first ends that wait,
    // so that a cancelled stream stops at once.
    return: (): ReturnType<typeof end> => {
      state.hasLeft = true;
      if (state.watched !== null) deps.watches.leave(state.watched);
      return end();
    },
  });
}

async function* answersTo<A extends GetAnswer | ScanPage>(
  { command, start, end, read, show, signal }: WatchIteratorOptions<A>,
  { watches, digest, sealer }: WatchIteratorDeps,
  state: WatchState,
): AsyncGenerator<A, void, undefined> {
  const query = encodeCommand(command);
  const withStack = <T>(work: Promise<T>): Promise<T> => withCallerStack(work, 'watch', start);
  let answer = await withStack(read(true).then(requireComplete));
  let result = encodeReadAnswer(answer);
  let keys = sealer?.version;
  let shown = show(answer);
  let unopened = countSealed(shown, sealer);
  const hasNewKeys = (): boolean => unopened > 0 && sealer?.version !== keys;
  yield shown;
  while (!state.hasLeft) {
    state.watched = { query, start, end, seen: resultDigestPrefix(digest(result)) };
    await withStack(watches.changed(state.watched, Number(answer.index), signal, hasNewKeys));
    if (state.hasLeft) return;
    const next = await withStack(read(false).then(requireComplete, ignoreOutage));
    if (next === null) continue;
    answer = next;
    const [before, unopenedBefore] = [result, unopened];
    result = encodeReadAnswer(next);
    keys = sealer?.version;
    shown = show(next);
    unopened = countSealed(shown, sealer);
    if (!equalBytes(before, result) || unopened < unopenedBefore) yield shown;
  }
}

function countSealed(answer: GetAnswer | ScanPage, sealer: Sealer | undefined): number {
  const items = 'items' in answer ? answer.items : [answer];
  return items.filter(
    ({ value }) =>
      typeof value === 'object' &&
      value !== null &&
      isSealed(value) &&
      sealer?.onlyLooksSealed(value) !== true,
  ).length;
}

/** Throws if the page is incomplete, because the caller would take the missing items for deleted ones. */
function requireComplete<A extends GetAnswer | ScanPage>(answer: A): A {
  if (!('next' in answer) || answer.next === null) return answer;
  throw clientError(
    'value-too-large',
    `a watch covers at most ${limits.scanLimitMax} items of about 1 MiB in total, and this prefix has more: watch longer prefixes, or single keys`,
  );
}

function ignoreOutage(error: unknown): null {
  const isOutage = error instanceof TangaroaError && error.retryable && error.code !== 'aborted';
  if (isOutage) return null;
  throw error;
}
