/**
 * Chooses the reply mode that this process requests from each voter of a Tangaroa cluster. Early replies save each
 * write one message delay (C7). Under load, only f+1 voters reply (C10). Replies with receipt signatures save a query
 * for each receipt (R2).
 */
import type { Hash } from '../../consensus/model/ids.ts';
import type { ReadReply } from '../../consensus/model/message.ts';
import {
  askFor,
  BEGIN_EARLY_REPLIES,
  decodeEarlyReply,
  sessionNonce,
  type EarlyReply,
  type ReplyWish,
} from '../../wire/early-reply.ts';
import type { Outstanding } from './in-flight.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { Link } from '../connection/link.ts';
import type { SharedDeps } from '../shared-deps.ts';
import { sameReply } from './tally.ts';
import type { CountedReply } from './tally.ts';

/**
 * How often the client resends its reply modes. A node that was still starting has missed them, and a node that serves
 * many processes may evict them. If early replies, or those of f+1 voters, did not suffice, the client also waits this
 * long before it requests them again, since each attempt may cost a timeout.
 */
const TELL_AGAIN_MS = 60_000;

/** The fallback modes for nodes of earlier releases, which do not support the modes of C10. */
const OLDER: Readonly<Partial<Record<ReplyWish, ReplyWish>>> = {
  shared: 'usual',
  'early-shared': 'early',
  'early-spared': 'early',
};

export class WantedReplies {
  readonly #deps: SharedDeps;
  readonly #leader: LeaderTracker;
  readonly #earlyQuestion: Hash;
  /** The digests of the mode requests that nodes of earlier releases answer with an error. */
  readonly #newQuestions: ReadonlySet<Hash>;
  /** The session for which the client requests replies; undefined while this process has none of its own. */
  #session: string | undefined;
  /** `early`: from all voters, and under load from f+1. `shared`: from all voters, after the commit. */
  #wish: 'early' | 'shared' | 'receipt' = 'early';
  #toldMs = 0;
  /** C10: the voters that reply under load besides the leader. */
  #helpers: readonly Link[] = [];
  /** How many requests in a row needed more replies than those of the helpers and the leader. */
  #failures = 0;
  /** Links to nodes of earlier releases. */
  readonly #older = new WeakSet<Link>();

  constructor(deps: SharedDeps, leader: LeaderTracker) {
    this.#deps = deps;
    this.#leader = leader;
    this.#earlyQuestion = deps.digest(BEGIN_EARLY_REPLIES);
    this.#newQuestions = new Set(
      Object.keys(OLDER).map((wish) => deps.digest(askFor(wish as ReplyWish))),
    );
  }

  /** Called when the session of this process has opened. */
  begin(session: string | undefined): void {
    if (session === this.#session) return;
    this.#session = session;
    this.#tellAll(this.#wish);
  }

  /** R2: whether voters may answer a single-command request with signatures for a receipt. */
  get areReceipts(): boolean {
    return this.#wish === 'receipt';
  }

  /** R2: switches permanently to receipts. Nodes sign them only for committed entries, so early replies end. */
  wantReceipts(): void {
    if (!this.areReceipts) this.#tellAll('receipt');
  }

  /**
   * Asks all voters for a while to reply after the commit, when f+1 replies suffice. Some of the voters that should
   * reply now are down or faulty, so each request would otherwise wait for a timeout.
   */
  pause(): void {
    this.#failures = 0;
    if (this.#wish === 'early') this.#tellAll('shared');
  }

  /**
   * C10: called when a request is answered by shared replies. If it was resent, the client had to ask further voters.
   * That may happen once on a busy cluster. Twice in a row means that one of the f+1 voters is silent or faulty.
   */
  answered({ signed }: CountedReply, { tally, isRepeated, isShown }: Outstanding): void {
    // C11: all voters answer a request that was sent to all, so it does not test the helpers.
    if (isShown) return;
    const leader = this.#leader.current;
    const isMissing = ({ id }: Link): boolean => {
      const reply = tally.get(id)?.reply;
      return reply === undefined || !sameReply(reply.signed.statement, signed.statement);
    };
    const chosen = leader === null ? this.#helpers : [...this.#helpers, leader];
    this.#failures = isRepeated && chosen.some(isMissing) ? this.#failures + 1 : 0;
    if (this.#failures > 1) this.pause();
  }

  tick(nowMs: number): void {
    const isDue = nowMs >= this.#toldMs + TELL_AGAIN_MS;
    if (isDue) this.#tellAll(this.#wish === 'shared' ? 'early' : this.#wish);
    else if (this.#wish === 'early' && this.#isHelpMissing) this.#tellAll('early');
  }

  linkUp(link: Link): void {
    // The node may have been upgraded.
    this.#older.delete(link);
    this.#tell(link);
  }

  #tellAll(wish: 'early' | 'shared' | 'receipt'): void {
    this.#wish = wish;
    this.#toldMs = this.#deps.clock.monotonicMs();
    this.#helpers = this.#chooseHelpers();
    for (const link of this.#deps.links.all) this.#tell(link);
  }

  /** The candidates for helpers: the connected voters except the leader, which always replies. */
  get #others(): readonly Link[] {
    const { identity, links } = this.#deps;
    const { voters } = identity.configuration;
    const leader = this.#leader.current;
    return links.all.filter((link) => link.isUp && link !== leader && voters.includes(link.id));
  }

  /** The number of helpers that f+1 replies need besides the leader. */
  get #helpersMin(): number {
    const { configuration, trust } = this.#deps.identity;
    return trust.faults(configuration.voters.length);
  }

  /**
   * Whether too few helpers remain. A helper may have become leader, disconnected or left, or the cluster may have
   * grown.
   */
  get #isHelpMissing(): boolean {
    const others = this.#others;
    const helping = others.filter((link) => this.#helpers.includes(link)).length;
    return helping < Math.min(this.#helpersMin, others.length);
  }

  /** The session id selects the first helper, so that the load spreads evenly over the voters. */
  #chooseHelpers(): readonly Link[] {
    const others = this.#others;
    const first =
      Number.parseInt(this.#session?.slice(0, 4) ?? '0', 16) % Math.max(1, others.length);
    return [...others.slice(first), ...others.slice(0, first)].slice(0, this.#helpersMin);
  }

  #tell(link: Link): void {
    if (this.#session === undefined) return;
    const wish = this.#wishOf(link);
    const known = this.#older.has(link) ? (OLDER[wish] ?? wish) : wish;
    link.send(this.#deps.identity.read(sessionNonce(this.#session), askFor(known)));
  }

  #wishOf(link: Link): ReplyWish {
    if (this.#wish !== 'early') return this.#wish;
    // Nodes of earlier releases reply early under load, too, and their replies count only together with a quorum.
    const areAllNew = this.#deps.links.all.every((each) => !this.#older.has(each));
    return areAllNew && !this.#helpers.includes(link) ? 'early-spared' : 'early-shared';
  }

  /**
   * Decodes an early reply; null for any other reply. Early replies that were sent before the client disabled them
   * still count, because no ordinary replies follow them.
   */
  readEarly(link: Link, { signed, result }: ReadReply): EarlyReply | null {
    const { nonce, queryDigest } = signed.statement;
    if (this.#session === undefined || nonce !== sessionNonce(this.#session)) return null;
    if (this.#newQuestions.has(queryDigest) && result.length > 0) this.#isOlder(link);
    if (queryDigest !== this.#earlyQuestion) return null;
    // Nodes also answer the request for early replies itself, with an empty result or an error.
    const reply = decodeEarlyReply(result);
    return reply.ok ? reply.value : null;
  }

  /** Notes that a node does not support the modes of C10. Then all other voters have to reply, too. */
  #isOlder(link: Link): void {
    if (this.#older.has(link)) return;
    this.#older.add(link);
    this.#tellAll(this.#wish);
  }
}
