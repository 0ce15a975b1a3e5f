/**
 * Chooses the reply mode that this process requests from each voter of a Tangaroa cluster. Early replies save each
 * write one message delay (C7). Under load, only f+1 voters reply (C10). Replies with receipt signatures save a query
 * for each receipt (R2).
 */
import type { Hash } from '../../consensus/model/ids.ts';
import type { ReadReply } from '../../consensus/model/message.ts';
import {
  encodeReplyModeQuery,
  EARLY_REPLIES_QUERY,
  decodeEarlyReply,
  sessionNonce,
  type EarlyReply,
  type ReplyMode,
} from '../../wire/early-reply.ts';
import type { InFlightRequest } from './in-flight.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { Link } from '../connection/link.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import { isSameReply } from './tally.ts';
import type { CountedReply } from './tally.ts';

/**
 * How often the client resends its reply modes. A node that was still starting has missed them, and a node that serves
 * many processes may evict them. If early replies, or those of f+1 voters, did not suffice, the client also waits this
 * long before it requests them again, since each attempt may cost a timeout.
 */
const RESEND_MS = 60_000;

/** The fallback modes for nodes of earlier releases, which do not support the modes of C10. */
const FALLBACK_MODES: Readonly<Partial<Record<ReplyMode, ReplyMode>>> = {
  shared: 'usual',
  'early-shared': 'early',
  'early-spared': 'early',
};

export class ReplyModes {
  readonly #deps: ClientComponentDeps;
  readonly #leader: LeaderTracker;
  readonly #earlyQuery: Hash;
  /** The digests of the mode requests that nodes of earlier releases answer with an error. */
  readonly #newQueries: ReadonlySet<Hash>;
  /** The session for which the client requests replies; undefined while this process has none of its own. */
  #session: string | undefined;
  /** `early`: from all voters, and under load from f+1. `shared`: from all voters, after the commit. */
  #mode: 'early' | 'shared' | 'receipt' = 'early';
  #sentMs = 0;
  /** C10: the voters that reply under load besides the leader. */
  #helpers: readonly Link[] = [];
  /** How many requests in a row needed more replies than those of the helpers and the leader. */
  #failures = 0;
  readonly #earlierReleaseLinks = new WeakSet<Link>();

  constructor(deps: ClientComponentDeps, leader: LeaderTracker) {
    this.#deps = deps;
    this.#leader = leader;
    this.#earlyQuery = deps.digest(EARLY_REPLIES_QUERY);
    this.#newQueries = new Set(
      Object.keys(FALLBACK_MODES).map((mode) =>
        deps.digest(encodeReplyModeQuery(mode as ReplyMode)),
      ),
    );
  }

  onSessionOpen(session: string | undefined): void {
    if (session === this.#session) return;
    this.#session = session;
    this.#sendAll(this.#mode);
  }

  /** R2: whether voters may answer a single-command request with signatures for a receipt. */
  get areReceipts(): boolean {
    return this.#mode === 'receipt';
  }

  /** R2: switches permanently to receipts. Nodes sign them only for committed entries, so early replies end. */
  wantReceipts(): void {
    if (!this.areReceipts) this.#sendAll('receipt');
  }

  /**
   * Asks all voters for a while to reply after the commit, when f+1 replies suffice. Some of the voters that should
   * reply now are down or faulty, so each request would otherwise wait for a timeout.
   */
  pause(): void {
    this.#failures = 0;
    if (this.#mode === 'early') this.#sendAll('shared');
  }

  /**
   * C10: called when a request is answered by shared replies. If it was resent, the client had to ask further voters.
   * That may happen once on a busy cluster. Twice in a row means that one of the f+1 voters is silent or faulty.
   */
  answered(
    { signed }: CountedReply,
    { tally, isRepeated, isShown: isBroadcast }: InFlightRequest,
  ): void {
    // C11: all voters answer a request that was sent to all, so it does not test the helpers.
    if (isBroadcast) return;
    const leader = this.#leader.current;
    const isMissing = ({ id }: Link): boolean => {
      const reply = tally.get(id)?.reply;
      return reply === undefined || !isSameReply(reply.signed.statement, signed.statement);
    };
    const chosen = leader === null ? this.#helpers : [...this.#helpers, leader];
    this.#failures = isRepeated && chosen.some(isMissing) ? this.#failures + 1 : 0;
    if (this.#failures > 1) this.pause();
  }

  tick(nowMs: number): void {
    const isDue = nowMs >= this.#sentMs + RESEND_MS;
    if (isDue) this.#sendAll(this.#mode === 'shared' ? 'early' : this.#mode);
    else if (this.#mode === 'early' && this.#isHelpMissing) this.#sendAll('early');
  }

  linkUp(link: Link): void {
    // The node may have been upgraded.
    this.#earlierReleaseLinks.delete(link);
    this.#send(link);
  }

  #sendAll(mode: 'early' | 'shared' | 'receipt'): void {
    this.#mode = mode;
    this.#sentMs = this.#deps.clock.monotonicMs();
    this.#helpers = this.#chooseHelpers();
    for (const link of this.#deps.links.all) this.#send(link);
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

  #send(link: Link): void {
    if (this.#session === undefined) return;
    const mode = this.#modeFor(link);
    const known = this.#earlierReleaseLinks.has(link) ? (FALLBACK_MODES[mode] ?? mode) : mode;
    link.send(this.#deps.identity.read(sessionNonce(this.#session), encodeReplyModeQuery(known)));
  }

  #modeFor(link: Link): ReplyMode {
    if (this.#mode !== 'early') return this.#mode;
    // Nodes of earlier releases reply early under load, too, and their replies count only together with a quorum.
    const areAllNew = this.#deps.links.all.every((each) => !this.#earlierReleaseLinks.has(each));
    return areAllNew && !this.#helpers.includes(link) ? 'early-spared' : 'early-shared';
  }

  /**
   * Decodes an early reply; null for any other reply. Early replies that were sent before the client disabled them
   * still count, because no ordinary replies follow them.
   */
  readEarly(link: Link, { signed, result }: ReadReply): EarlyReply | null {
    const { nonce, queryDigest } = signed.statement;
    if (this.#session === undefined || nonce !== sessionNonce(this.#session)) return null;
    if (this.#newQueries.has(queryDigest) && result.length > 0) this.#markEarlierRelease(link);
    if (queryDigest !== this.#earlyQuery) return null;
    // Nodes also answer the request for early replies itself, with an empty result or an error.
    const reply = decodeEarlyReply(result);
    return reply.ok ? reply.value : null;
  }

  /** The node does not support the modes of C10, so all other voters have to reply, too. */
  #markEarlierRelease(link: Link): void {
    if (this.#earlierReleaseLinks.has(link)) return;
    this.#earlierReleaseLinks.add(link);
    this.#sendAll(this.#mode);
  }
}
