/**
 * C9: serves clients that watch keys. The node notifies a client once when the result of one of its queries has
 * changed.
 */
import { equalBytes, prefixRange } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { PrefixTree } from '../base/prefix-tree.ts';
import type { ClientId, LogIndex } from '../consensus/model/ids.ts';
import type { Read } from '../consensus/model/message.ts';
import { encodeChanged, seenOf } from '../wire/watch-query.ts';
import type { Watched, WatchQuery } from '../wire/watch-query.ts';
import type { Answers } from './answers.ts';
import type { QueuedRead } from './read-queue.ts';
import type { PartDeps } from './replica-deps.ts';
import { WORK_US } from './work.ts';

/** A client's watch request, and those of its queries that have not been reported as changed. */
interface Question {
  readonly read: Read;
  readonly since: number;
  readonly untilMs: number;
  readonly watched: readonly Watched[];
  readonly open: Map<number, Watched>;
  /** The indexes of the queries whose results may have changed. */
  readonly due: Set<number>;
  /** X3: when a record in a query's result expires, by the query's index. */
  readonly expiries: Map<number, number>;
  isLooking: boolean;
}

/** For each subscription, the indexes of its queries that depend on the same keys. */
type Watchers = Map<Question, Set<number>>;

export interface WatchedReadsDeps extends Pick<
  PartDeps,
  'machine' | 'context' | 'roleOf' | 'nowMs'
> {
  readonly answers: Pick<Answers, 'readReply'>;
  readonly charge: (client: ClientId, us: number) => void;
  /** Queues a read for the client. */
  readonly readSoon: (client: ClientId, read: QueuedRead) => void;
}

export class WatchedReads {
  readonly #deps: WatchedReadsDeps;
  readonly #questions = new Map<ClientId, Map<string, Question>>();
  /** The queries for single keys. */
  readonly #keys = new PrefixTree<Watchers>();
  /** The queries for all keys with a prefix. */
  readonly #prefixes = new PrefixTree<Watchers>();
  /** The watchers that are already marked for the current entry, which may write many keys with the same prefix. */
  readonly #marked = new Set<Watchers>();
  readonly #due = new Set<Question>();
  #bytes = 0;

  constructor(deps: WatchedReadsDeps) {
    this.#deps = deps;
  }

  subscribe(read: Read, query: WatchQuery): void {
    if (!this.#add(read, query)) this.#tell(read, []);
  }

  /** Returns false if a limit is reached. */
  #add(read: Read, { since, watched }: WatchQuery): boolean {
    const { client, nonce } = read.statement;
    const ofClient = this.#questions.get(client) ?? new Map<string, Question>();
    // A client repeats its subscription over a new link, because notifications may have been lost.
    const earlier = ofClient.get(nonce);
    if (earlier !== undefined) this.#forget(client, earlier);
    const { watchQuestionsPerClientMax, watchedBytesMax, watchedMs } = limits;
    if (ofClient.size >= watchQuestionsPerClientMax) return false;
    if (this.#bytes + read.query.length > watchedBytesMax) return false;
    const open = new Map(watched.entries());
    const untilMs = this.#deps.nowMs() + watchedMs;
    const due = new Set(open.keys());
    const expiries = new Map<number, number>();
    const question = { read, since, untilMs, watched, open, due, expiries, isLooking: false };
    this.#questions.set(client, ofClient.set(nonce, question));
    this.#bytes += read.query.length;
    for (const [place, one] of watched.entries()) {
      const watchers = this.#register(question, place, one);
      if (isUnchanged(one, question, watchers)) due.delete(place);
    }
    // The queries are registered before they are evaluated, so that no write is missed.
    if (due.size > 0) this.#look(question);
    return true;
  }

  /** Called when an entry writes or deletes a key. */
  wrote(key: Uint8Array): void {
    if (this.#questions.size === 0) return;
    this.#mark(this.#keys.get(key));
    this.#prefixes.visitPrefixes(key, this.#mark);
  }

  /** Called when reads see all writes of the last entry. */
  applied(): void {
    this.#marked.clear();
    for (const question of this.#due) this.#look(question);
  }

  /**
   * Drops subscriptions that their clients have not renewed, and re-evaluates queries whose results contain an expired
   * record.
   */
  tick(): void {
    const nowMs = this.#deps.nowMs();
    for (const [client, ofClient] of this.#questions)
      for (const question of ofClient.values())
        if (question.untilMs <= nowMs) this.#forget(client, question);
        else this.#expire(question, nowMs);
    this.applied();
  }

  #expire(question: Question, nowMs: number): void {
    for (const [place, expiresMs] of question.expiries)
      if (expiresMs <= nowMs) {
        question.expiries.delete(place);
        question.due.add(place);
        this.#due.add(question);
      }
  }

  drop(client: ClientId): void {
    for (const question of this.#questions.get(client)?.values() ?? [])
      this.#forget(client, question);
  }

  clear(): void {
    for (const client of this.#questions.keys()) this.drop(client);
  }

  /** The tree that indexes the queries for this range, and their key in that tree. */
  #groupOf({ start, end }: Watched): readonly [PrefixTree<Watchers>, Uint8Array] {
    const isKey = end?.at(-1) === 0 && equalBytes(end.subarray(0, -1), start);
    return isKey ? [this.#keys, start] : [this.#prefixes, prefixOf(start, end)];
  }

  /** Returns all queries for the same keys. */
  #register(question: Question, place: number, watched: Watched): Watchers {
    const [group, name] = this.#groupOf(watched);
    let watchers = group.get(name);
    if (watchers === undefined) group.set(name, (watchers = new Map()));
    const places = watchers.get(question) ?? new Set();
    return watchers.set(question, places.add(place));
  }

  #unregister(question: Question, watched: Watched): void {
    const [group, name] = this.#groupOf(watched);
    const watchers = group.get(name);
    watchers?.delete(question);
    if (watchers?.size === 0) group.delete(name);
  }

  #forget(client: ClientId, question: Question): void {
    const ofClient = this.#questions.get(client);
    const { nonce } = question.read.statement;
    // The client may have replaced the subscription in the meantime.
    if (ofClient?.get(nonce) !== question) return;
    ofClient.delete(nonce);
    if (ofClient.size === 0) this.#questions.delete(client);
    for (const watched of question.watched) this.#unregister(question, watched);
    question.open.clear();
    this.#due.delete(question);
    this.#bytes -= question.read.query.length;
  }

  readonly #mark = (watchers: Watchers | undefined): void => {
    if (watchers === undefined || this.#marked.has(watchers)) return;
    this.#marked.add(watchers);
    for (const [question, places] of watchers) {
      for (const place of places) question.due.add(place);
      this.#due.add(question);
    }
  };

  #look(question: Question): void {
    this.#due.add(question);
    if (question.isLooking || this.#deps.machine.applied.index < question.since) return;
    const { client } = question.read.statement;
    question.isLooking = true;
    this.#deps.readSoon(client, {
      run: () => this.#evaluate(question),
      // The subscription is still due, so the next `tick` tries again.
      refuse: () => (question.isLooking = false),
    });
  }

  /** Evaluates the queries with the client's present rights. */
  async #evaluate(question: Question): Promise<void> {
    const { read, open, due } = question;
    const { machine, context, roleOf, charge, nowMs } = this.#deps;
    const { client } = read.statement;
    const places = [...due];
    due.clear();
    this.#due.delete(question);
    const changed: number[] = [];
    for (const place of places) {
      const watched = open.get(place);
      if (watched === undefined) continue;
      const asker = { id: client, role: roleOf(client) ?? '' };
      const { result, work, holdsMs = Infinity } = await machine.query(watched.query, asker);
      charge(client, work * WORK_US.operation);
      question.expiries.delete(place);
      if (holdsMs < Infinity) question.expiries.set(place, nowMs() + holdsMs);
      if (seenOf(context.digest(result)) === watched.seen) continue;
      open.delete(place);
      question.expiries.delete(place);
      changed.push(place);
    }
    question.isLooking = false;
    if (changed.length > 0) this.#tell(read, changed);
    // All queries were reported as changed, so the client will subscribe again.
    if (open.size === 0) this.#forget(client, question);
    else if (due.size > 0) this.#look(question);
  }

  #tell(read: Read, changed: readonly number[]): void {
    const { machine, answers } = this.#deps;
    answers.readReply(read, machine.applied.index as LogIndex, encodeChanged(changed));
  }
}

/**
 * Whether the subscription that this one renews shows that the result is unchanged, so that it need not be recomputed.
 * A result that can expire is always recomputed, because this node's clock may have been adjusted.
 */
function isUnchanged({ query, seen }: Watched, question: Question, watchers: Watchers): boolean {
  const { client } = question.read.statement;
  // Only the first query of each subscription for these keys is compared, which bounds the work.
  for (const [other, [place = 0]] of watchers) {
    if (other === question || other.isLooking || other.read.statement.client !== client) continue;
    const same = other.open.get(place);
    const isCertain = !other.due.has(place) && !other.expiries.has(place);
    if (isCertain && same?.seen === seen && equalBytes(same.query, query)) return true;
  }
  return false;
}

/** The prefix of all keys from `start` up to `end`. Keys outside of such a range may have it, too. */
function prefixOf(start: Uint8Array, end: Uint8Array | null): Uint8Array {
  const { end: last } = prefixRange(start);
  const isPrefix = end === null || last === null ? end === last : equalBytes(end, last);
  if (isPrefix) return start;
  const length = start.findIndex((byte, at) => byte !== end?.[at]);
  return length < 0 ? start : start.subarray(0, length);
}
