/**
 * D6: fetches from peers the entries that this node's disk has lost, and answers such requests from peers. The node
 * knows the hash of the highest lost entry, so it detects a false answer, and asks again.
 */
import { TransferClock } from '../../base/answer-timer.ts';
import { errorText } from '../../base/text.ts';
import { limits } from '../../base/limits.ts';
import { PeerTurns } from '../../base/peer-turns.ts';
import { parentPosition, payloadBytesOf, type Entry } from '../../consensus/model/entry.ts';
import type { LogIndex, NodeId, Term } from '../../consensus/model/ids.ts';
import type { FetchedEntriesBody } from '../../consensus/model/message.ts';
import { isHashChain, isOnHashChain, hashHeaders } from '../../consensus/model/chain.ts';
import type { NodeSigner } from '../../crypto/sign.ts';
import { FetchServer } from '../../replica/peers/fetch-server.ts';
import { PeerRateLimiter } from '../../replica/peers/peer-rate-limiter.ts';
import type { CompactableLogStore, Links } from '../../replica/ports.ts';
import { LostEntriesError } from '../../storage/log-errors.ts';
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

/** F1: the timeout of a request while no peer answers. */
const ANSWER_TIMEOUT = { minMs: 1_000, maxMs: 1_600 } as const;
/** The pause after a useless answer, and while no peer can be asked. */
const PAUSE_MS = 250;
/** The node logs a warning after this many attempts without an answer, then after twice as many, and so on. */
const WARN_AFTER = 4;

export class LostEntryFetcher {
  readonly #deps: LostEntryFetcherDeps;
  readonly #server: FetchServer;
  readonly #clock = new TransferClock();
  #gaps: Gap[] = [];
  readonly #turns = new PeerTurns<NodeId>(ANSWER_TIMEOUT);
  /** How many entries each peer is asked for next. A valid answer must cover them all, at least with headers. */
  readonly #spans = new Map<NodeId, number>();
  #nextAtMs = 0;
  #attempts = 0;
  #end: { readonly found: () => void; readonly failed: (error: unknown) => void } | null = null;

  constructor(deps: LostEntryFetcherDeps) {
    const { store, knownEpochs, clock, log, links, signer } = deps;
    this.#deps = deps;
    this.#server = new FetchServer({
      store,
      // The request names the hash of its last entry. This hash proves all entries below it, so no certificate is
      // needed.
      epochs: { configuration: knownEpochs.configuration, endAbove: () => null },
      // L1: the entries may be of any epoch, so only a node that the newest one lists gets them.
      mayRead: (peer) => knownEpochs.isListedSince(peer, knownEpochs.configuration.epoch),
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
    this.#attempts = 0;
    return new Promise((found, failed) => (this.#end = { found, failed }));
  }

  /** Repeats the request if its answer is late. Must be called regularly. */
  step(): void {
    this.#server.serveWaiting();
    const { clock, links, signer } = this.#deps;
    const now = this.#clock.read(clock.now().monotonicMs);
    const gap = this.#gaps.at(-1);
    if (gap === undefined || now < this.#nextAtMs) return;
    const peers = [...links.peers()].flatMap(([peer, { connected }]) => (connected ? [peer] : []));
    if (this.#turns.isOverdue(peers, now)) this.#turns.fail();
    if (this.#turns.awaited !== null) return;
    const { to: head } = gap;
    if (++this.#attempts >= WARN_AFTER && Number.isInteger(Math.log2(this.#attempts)))
      this.#warnOfMissing(head, peers.length);
    const isReceiving = (peer: NodeId): boolean => links.peers().get(peer)?.isReceiving === true;
    const [peer] = this.#turns.candidates(peers, now, isReceiving);
    if (peer === undefined) {
      this.#nextAtMs = now + PAUSE_MS;
      return;
    }
    const span = this.#spans.get(peer) ?? limits.fetchEntriesTarget;
    // A peer that lacks one of the entries stays silent. So until it answers, it is asked only for the highest.
    this.#spans.set(peer, 1);
    const body = { from: Math.max(gap.from, head.index - span + 1) as LogIndex, head };
    this.#turns.onRequest(peer, body.from, now);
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
   * authenticates the peer. Returns whether the frame has brought lost entries.
   */
  peerFrame(from: NodeId, frame: Uint8Array): boolean {
    const decoded = decodePeerMessage(frame, this.#deps.context);
    if (!decoded.ok) return false;
    const message = decoded.value;
    if (message.kind === 'fetch-entries') {
      const proof = { committed: message.body.head, headers: [], leader: null, commit: null };
      this.#server.enqueue(from, { from: message.body.from, proof });
    }
    return message.kind === 'entries' && this.#onAnswer(from, message.body);
  }

  #onAnswer(peer: NodeId, body: FetchedEntriesBody): boolean {
    const { store, log, clock } = this.#deps;
    const now = this.#clock.read(clock.now().monotonicMs);
    const from = body.entries[0]?.header.index ?? 0;
    // An answer must begin where it was asked to, or a faulty peer could split the gap into many small ones.
    const entries = this.#turns.owes(peer, from) ? this.#fillGaps(body) : [];
    const [first] = entries;
    const isUseful = first !== undefined;
    if (!isUseful && this.#turns.isAwaited(peer, from)) this.#nextAtMs = now + PAUSE_MS;
    this.#turns.onAnswer(peer, from, isUseful, now);
    this.#spans.set(peer, spanAfter(body, isUseful));
    if (!isUseful) return false;
    this.#attempts = 0;
    const text = `${peer} returned ${entries.length} lost entries`;
    log('info', 'entries-repaired', text, { peer, from: first.header.index });
    const isLast = this.#gaps.length === 0;
    store
      .write(entries.map((entry) => ({ type: 'entry', entry }) as const))
      .then(() => (isLast ? this.#end?.found() : this.step()))
      .catch((error: unknown) => this.#end?.failed(error));
    return true;
  }

  /** Returns the entries of an answer that hashes link to the top of a gap, and removes them from the gaps. */
  #fillGaps({ entries, headers }: FetchedEntriesBody): readonly Entry[] {
    const links = [...entries, ...hashHeaders(headers, this.#deps.context.digest)];
    if (!isHashChain(links)) return [];
    const foundIn = ({ from, to }: Gap): readonly Entry[] =>
      isOnHashChain(links, to)
        ? entries.filter(({ header: { index } }) => index >= from && index <= to.index)
        : [];
    const found = this.#gaps.flatMap(foundIn);
    this.#gaps = this.#gaps.flatMap((gap) => gapsAround(foundIn(gap), gap));
    return found;
  }
}

/** What remains of a gap below and above these consecutive entries. */
function gapsAround(found: readonly Entry[], gap: Gap): readonly Gap[] {
  const [first] = found;
  if (first === undefined) return [gap];
  const below = { from: gap.from, to: parentPosition(first.header) };
  const above = { from: (first.header.index + found.length) as LogIndex, to: gap.to };
  return [below, above].filter(({ from, to }) => from <= to.index);
}

/** A peer is asked for fewer entries than it sent if they did not reach the gap's top, and for more if more would fit. */
function spanAfter({ entries }: FetchedEntriesBody, isUseful: boolean): number {
  const isFull = 2 * payloadBytesOf(entries) >= limits.fetchBytesMax;
  const span = isUseful ? entries.length * (isFull ? 1 : 2) : Math.floor(entries.length / 2);
  return Math.max(1, Math.min(span, limits.fetchEntriesTarget));
}
