/**
 * D6: fetches from peers the entries that this node's disk has lost, and answers such requests from peers. The node
 * knows the hash of the highest lost entry, so it detects a false answer, and asks again.
 */
import { backoffMs } from '../../base/backoff.ts';
import { errorText } from '../../base/text.ts';
import { limits } from '../../base/limits.ts';
import { parentPosition, type Entry } from '../../consensus/model/entry.ts';
import type { LogIndex, NodeId, Term } from '../../consensus/model/ids.ts';
import type { FetchedEntriesBody, FetchEntriesBody } from '../../consensus/model/message.ts';
import { isHashChain, isOnHashChain, hashHeaders } from '../../crypto/chain.ts';
import type { NodeSigner } from '../../crypto/sign.ts';
import { FetchServer } from '../../replica/peers/fetch-server.ts';
import { PeerRateLimiter } from '../../replica/peers/peer-rate-limiter.ts';
import type { CompactableLogStore, Links } from '../../replica/ports.ts';
import { LostEntriesError } from '../../storage/log-errors.ts';
import type { WireContext } from '../../wire/context.ts';
import { decodePeerMessage, encodePeerMessage } from '../../wire/peer.ts';
import type { ReplicaHostComponentDeps } from '../host-deps.ts';

export interface LostEntryFetcherDeps extends Pick<
  ReplicaHostComponentDeps,
  'knownEpochs' | 'clock' | 'log' | 'context'
> {
  readonly store: CompactableLogStore;
  readonly links: Pick<Links, 'peers' | 'sendToPeer'>;
  readonly signer: Pick<NodeSigner, 'signBody'>;
}

type Gap = Pick<LostEntriesError, 'from' | 'to'>;

/** How long a peer may take to answer. The time doubles once all peers have failed. */
const ANSWER_TIMEOUT = { minMs: 1_000, maxMs: 60_000 } as const;
const PAUSE_MS = 250;
/** The node logs a warning after this many attempts without an answer, then after twice as many, and so on. */
const WARN_AFTER = 4;

export class LostEntryFetcher {
  readonly #deps: LostEntryFetcherDeps;
  readonly #server: FetchServer;
  #gaps: Gap[] = [];
  #pending: { readonly peer: NodeId; readonly body: FetchEntriesBody } | null = null;
  #nextAtMs = 0;
  #attempts = 0;
  #failedRequests = 0;
  #end: { readonly found: () => void; readonly failed: (error: unknown) => void } | null = null;

  constructor(deps: LostEntryFetcherDeps) {
    const { store, knownEpochs, clock, log, links, signer } = deps;
    this.#deps = deps;
    this.#server = new FetchServer({
      store,
      // The request names the hash of its last entry. This hash proves all entries below it, so no certificate is
      // needed.
      epochs: { configuration: knownEpochs.configuration, endAbove: () => null },
      mayRead: (peer, epoch) => knownEpochs.isListedSince(peer, epoch),
      rateLimiter: new PeerRateLimiter(),
      core: { basicStatus: () => ({ role: 'follower', term: 0 as Term, prepared: 0 as LogIndex }) },
      nowMs: () => clock.now().monotonicMs,
      send: (to, body) => {
        const signed = signer.signBody({ kind: 'entries', body });
        links.sendToPeer(to, encodePeerMessage(signed));
      },
      onIdle: () => undefined,
      onFailure: (error) => {
        // Logs no warning if this node has lost some of the requested entries, too.
        if (!(error instanceof LostEntriesError))
          log('warn', 'entries-unread', `cannot read log entries for a peer: ${errorText(error)}`);
      },
    });
  }

  /** Resolves when all entries of the gap are durable, however long that takes. */
  find(gap: Gap): Promise<void> {
    this.#gaps = [gap];
    this.#pending = null;
    this.#attempts = 0;
    return new Promise((found, failed) => (this.#end = { found, failed }));
  }

  /** Repeats the request if its answer is late. Must be called regularly. */
  step(): void {
    this.#server.serveWaiting();
    const { clock, links, signer } = this.#deps;
    const { monotonicMs: now } = clock.now();
    const gap = this.#gaps.at(-1);
    if (gap === undefined || now < this.#nextAtMs) return;
    if (this.#pending !== null) this.#failedRequests++;
    this.#pending = null;
    this.#nextAtMs = now + PAUSE_MS;
    const peers = [...links.peers()].filter(([, { connected }]) => connected);
    const { to: head } = gap;
    if (++this.#attempts >= WARN_AFTER && Number.isInteger(Math.log2(this.#attempts)))
      this.#warnOfMissing(head, peers.length);
    const [peer] = peers[this.#failedRequests % peers.length] ?? [];
    if (peer === undefined) return;
    // Each failure halves the number of requested entries, because a valid answer must cover the whole range, at least
    // with headers.
    const span = Math.max(1, limits.fetchEntriesTarget >> Math.min(this.#failedRequests, 31));
    const body = { from: Math.max(gap.from, head.index - span + 1) as LogIndex, head };
    this.#pending = { peer, body };
    const rounds = Math.floor(this.#failedRequests / peers.length);
    this.#nextAtMs = now + backoffMs(ANSWER_TIMEOUT, rounds);
    links.sendToPeer(peer, encodePeerMessage(signer.signBody({ kind: 'fetch-entries', body })));
  }

  #warnOfMissing({ index, hash }: Gap['to'], linked: number): void {
    const { knownEpochs, log } = this.#deps;
    const text =
      knownEpochs.configuration.members.length > 1
        ? `no peer has returned the lost entry ${index} yet`
        : `entry ${index} is lost, and this node has no peers that could return it: stop the node, and restore a backup`;
    log('warn', 'entries-missing', text, { linked, hash });
  }

  /**
   * Handles a frame of a peer. No signature is checked, because answers are proven by their hashes, and the link
   * authenticates the peer.
   */
  peerFrame(from: NodeId, frame: Uint8Array): void {
    const decoded = decodePeerMessage(frame, this.#deps.context);
    if (!decoded.ok) return;
    const message = decoded.value;
    if (message.kind === 'fetch-entries') {
      const proof = { committed: message.body.head, headers: [], leader: null, commit: null };
      this.#server.enqueue(from, { from: message.body.from, proof });
    } else if (message.kind === 'entries' && from === this.#pending?.peer)
      this.#onAnswer(message.body, this.#pending.body);
  }

  #onAnswer(body: FetchedEntriesBody, request: FetchEntriesBody): void {
    const { store, log, clock } = this.#deps;
    const entries = verifiedEntriesOf(body, request, this.#deps.context);
    const [first] = entries;
    const gap = this.#gaps.at(-1);
    this.#nextAtMs = clock.now().monotonicMs + (first === undefined ? PAUSE_MS : 0);
    if (first === undefined || gap === undefined) return;
    const peer = this.#pending?.peer;
    const text = `${peer} returned ${entries.length} lost entries`;
    log('info', 'entries-repaired', text, { peer, from: first.header.index });
    this.#pending = null;
    this.#gaps.pop();
    const below = parentPosition(first.header);
    const above = (first.header.index + entries.length) as LogIndex;
    if (below.index >= gap.from) this.#gaps.push({ from: gap.from, to: below });
    if (above <= gap.to.index) this.#gaps.push({ from: above, to: gap.to });
    const isLast = this.#gaps.length === 0;
    store
      .write(entries.map((entry) => ({ type: 'entry', entry }) as const))
      .then(() => (isLast ? this.#end?.found() : this.step()))
      .catch((error: unknown) => this.#end?.failed(error));
  }
}

/** The requested entries in an answer; empty unless they form a hash chain up to the requested head. */
function verifiedEntriesOf(
  { entries, headers }: FetchedEntriesBody,
  { from, head }: FetchEntriesBody,
  { digest }: WireContext,
): readonly Entry[] {
  const links = [...entries, ...hashHeaders(headers, digest)];
  if (!isHashChain(links) || !isOnHashChain(links, head)) return [];
  return entries.filter(({ header: { index } }) => index >= from && index <= head.index);
}
