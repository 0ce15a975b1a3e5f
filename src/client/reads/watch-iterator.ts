/** The iterator of a watch. It reads after each change, and yields each answer that differs from the last one. */
import { concatBytes, equalBytes } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { isSealed } from '../../base/sealed-value.ts';
import type { Digest } from '../../consensus/model/ids.ts';
import { encodeCommand } from '../../key-value/command.ts';
import type { Get, Scan } from '../../key-value/command.ts';
import { seenOf, type Watched } from '../../wire/watch-query.ts';
import { resultOf } from '../answers.ts';
import type { Bytes, GetAnswer, ScanPage } from '../api.ts';
import { toBytes, toScan } from '../commands.ts';
import { forCaller, TangaroaError } from '../errors.ts';
import { failed } from '../explain.ts';
import type { AbortSignalLike } from '../ports.ts';
import type { Sealer } from '../sealing/sealer.ts';
import type { Watches } from './watches.ts';

/** What a watch reads, and the keys on which the answer depends. */
export interface Target extends Pick<Watched, 'start' | 'end'> {
  readonly command: Get | Scan;
}

/** Appending a zero byte to a key gives the end of the range that contains only this key. */
const NUL = Uint8Array.of(0);

export function targetOf(what: Bytes | { readonly prefix: Bytes }): Target {
  if (typeof what !== 'string' && 'prefix' in what) {
    const command = toScan(what, limits.scanLimitMax);
    return { command, start: command.start, end: command.end };
  }
  const key = toBytes(what);
  return { command: { type: 'get', key }, start: key, end: concatBytes(key, NUL) };
}

export interface Followed<A> extends Target {
  /** Reads linearizably. */
  readonly read: (isFirst: boolean) => Promise<A>;
  /** Converts an answer for the caller, for example by unsealing it. C9 needs the original answer. */
  readonly show: (answer: A) => A;
  readonly signal: AbortSignalLike | undefined;
}

export interface FollowDeps {
  readonly watches: Watches;
  readonly digest: Digest;
  readonly sealer: Sealer | undefined;
}

/** What a watch waits for, and whether its caller has left. */
interface Wait {
  watched: Watched | null;
  isOver: boolean;
}

/** The first read may fail like any read. After it, an outage only delays the next answer. */
export function follow<A extends GetAnswer | ScanPage>(
  followed: Followed<A>,
  deps: FollowDeps,
): AsyncIterableIterator<A> {
  const wait: Wait = { watched: null, isOver: false };
  const answers = answersTo(followed, deps, wait);
  const end = answers.return.bind(answers);
  return Object.assign(answers, {
    // A cancelled stream calls this while the generator waits. The generator's own `return` would wait for the next
    // change.
    return: (): ReturnType<typeof end> => {
      wait.isOver = true;
      if (wait.watched !== null) deps.watches.leave(wait.watched);
      return end();
    },
  });
}

async function* answersTo<A extends GetAnswer | ScanPage>(
  { command, start, end, read, show, signal }: Followed<A>,
  { watches, digest, sealer }: FollowDeps,
  wait: Wait,
): AsyncGenerator<A, void, undefined> {
  const query = encodeCommand(command);
  const named = <T>(work: Promise<T>): Promise<T> => forCaller(work, 'watch', start);
  let answer = await named(read(true).then(whole));
  let result = resultOf(answer);
  let keys = sealer?.version;
  let shown = show(answer);
  let unopened = sealedIn(shown);
  const hasNewKeys = (): boolean => unopened > 0 && sealer?.version !== keys;
  yield shown;
  while (!wait.isOver) {
    wait.watched = { query, start, end, seen: seenOf(digest(result)) };
    await named(watches.changed(wait.watched, Number(answer.index), signal, hasNewKeys));
    if (wait.isOver) return;
    const next = await named(read(false).then(whole, ignoreOutage));
    if (next === null) continue;
    answer = next;
    const [before, unopenedBefore] = [result, unopened];
    result = resultOf(next);
    keys = sealer?.version;
    shown = show(next);
    unopened = sealedIn(shown);
    if (!equalBytes(before, result) || unopened < unopenedBefore) yield shown;
  }
}

/** How many values of an answer are still sealed. */
function sealedIn(answer: GetAnswer | ScanPage): number {
  const items = 'items' in answer ? answer.items : [answer];
  return items.filter(({ value }) => typeof value === 'object' && value !== null && isSealed(value))
    .length;
}

/** Throws if the page is incomplete, because the caller would take the missing items for deleted ones. */
function whole<A extends GetAnswer | ScanPage>(answer: A): A {
  if (!('next' in answer) || answer.next === null) return answer;
  throw failed(
    'value-too-large',
    `a watch shows up to ${limits.scanLimitMax} items with about 1 MiB together, and this prefix has more: watch longer prefixes, or single keys`,
  );
}

function ignoreOutage(error: unknown): null {
  const isOver = error instanceof TangaroaError && error.retryable && error.code !== 'aborted';
  if (isOver) return null;
  throw error;
}
