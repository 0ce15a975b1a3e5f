/**
 * A client that sends requests only on the user's command, and records the answers. It accepts f+1 equal replies (C3).
 */
import { utf8 } from '../../../src/base/bytes.ts';
import type { EpochProof } from '../../../src/consensus/model/certificate.ts';
import type { ClientId, Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type { ClientReply, NodeToClientMessage } from '../../../src/consensus/model/message.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import type { SimClientDeps, HonestSimClient } from '../../sim/simulator/clients/client.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import { describeClientRequest, describeCommandResults } from './entry-text.ts';
import type { NodeReplyView, ClientRequestView } from './scene.ts';

/**
 * C4: after this time without an answer, the client sends the request to all nodes, and repeats that at the same
 * interval.
 */
const RETRY_MS = 600;

interface SentRequest extends Pick<
  ClientRequestView,
  'digest' | 'text' | 'key' | 'value' | 'askedMs'
> {
  readonly first: bigint;
  readonly frame: Uint8Array;
  readonly replies: Map<NodeId, ClientReply>;
  answer: string | null;
  answeredMs: number;
}

interface PlaygroundClientDeps extends SimClientDeps {
  /** The node that the client takes to be the leader. */
  readonly leader: () => NodeId | null;
}

export class PlaygroundClient implements HonestSimClient {
  readonly id: ClientId;
  readonly #deps: PlaygroundClientDeps;
  readonly #asked = new Map<Hash, SentRequest>();
  #next = 1n;
  /** The cached result of `requests`; null after a change. */
  #requests: readonly ClientRequestView[] | null = [];

  constructor(id: ClientId, deps: PlaygroundClientDeps) {
    this.id = id;
    this.#deps = deps;
  }

  get answered(): number {
    return [...this.#asked.values()].filter(({ answer }) => answer !== null).length;
  }

  get idle(): boolean {
    return this.answered === this.#asked.size;
  }

  /** `resume` and `pause` do nothing, because this client only sends requests on the user's command. */
  resume(): void {}
  pause(): void {}

  write(key: string, value: string, node: NodeId | null): void {
    this.#ask(key, value, node);
  }

  /** Reads a key through the log, as if it were a write. */
  read(key: string, node: NodeId | null): void {
    this.#ask(key, null, node);
  }

  #ask(key: string, value: string | null, node: NodeId | null): void {
    const command: KeyValueCommand =
      value === null
        ? { type: 'get', key: utf8(key) }
        : { type: 'put', key: utf8(key), value: utf8(value) };
    const { makeRequest, scheduler, cluster, send, leader } = this.#deps;
    const oldestOpen = [...this.#asked.values()].find(({ answer }) => answer === null);
    const first = this.#next++;
    const acknowledged = (oldestOpen?.first ?? first) - 1n;
    const request = makeRequest({ first, acknowledged }, [encodeCommand(command)]);
    const frame = encodeClientMessage({ kind: 'client-request', request });
    const asked: SentRequest = {
      first,
      frame,
      digest: request.digest,
      key,
      value,
      answeredMs: Infinity,
      text: describeClientRequest(request),
      askedMs: scheduler.nowMs,
      replies: new Map(),
      answer: null,
    };
    this.#asked.set(request.digest, asked);
    this.#requests = null;
    send(node ?? leader() ?? (cluster.nodes[0] as NodeId), frame);
    this.#repeat(asked);
  }

  #repeat(asked: SentRequest): void {
    const { scheduler, cluster, send } = this.#deps;
    scheduler.after(RETRY_MS, () => {
      if (asked.answer !== null) return;
      for (const node of cluster.nodes) send(node, asked.frame);
      this.#repeat(asked);
    });
  }

  /**
   * Applies the proofs of later epochs, and discards the replies collected in the earlier epoch, which no longer count
   * (C3).
   */
  follow(proofs: readonly EpochProof[]): void {
    if (!this.#deps.cluster.follow(proofs)) return;
    for (const { replies, answer } of this.#asked.values()) if (answer === null) replies.clear();
    this.#requests = null;
  }

  receive(from: NodeId, message: NodeToClientMessage): void {
    const { cluster, reconnect } = this.#deps;
    if (message.signed.signer !== from) return;
    if (message.kind === 'succession') return this.follow([message.body]);
    const verdict = cluster.verifier.reply(message);
    if (verdict.type === 'other-epoch' && verdict.epoch > cluster.epoch) return reconnect(from);
    if (verdict.type === 'verified' && message.kind === 'client-reply')
      this.#onReply(from, message);
  }

  #onReply(from: NodeId, reply: ClientReply): void {
    const asked = this.#asked.get(reply.signed.statement.requestDigest);
    if (asked === undefined) return;
    asked.replies.set(from, reply);
    this.#requests = null;
    const equal = [...asked.replies.values()].filter((other) => isEqual(other, reply));
    if (asked.answer !== null || equal.length < this.#deps.cluster.repliesNeeded) return;
    asked.answer = describeCommandResults(reply);
    asked.answeredMs = this.#deps.scheduler.nowMs;
  }

  /** The client's requests, for display. The same array is returned until a request changes. */
  get requests(): readonly ClientRequestView[] {
    this.#requests ??= this.#view();
    return this.#requests;
  }

  #view(): readonly ClientRequestView[] {
    const { repliesNeeded: needed } = this.#deps.cluster;
    return [...this.#asked.values()].map((request) => {
      const { digest, text, key, value, askedMs, answeredMs, replies, answer } = request;
      const views = [...replies].map(([node, reply]): NodeReplyView => ({
        node,
        text: describeCommandResults(reply),
      }));
      return { digest, text, key, value, askedMs, answeredMs, replies: views, needed, answer };
    });
  }
}

function isEqual({ signed: a }: ClientReply, { signed: b }: ClientReply): boolean {
  return (
    a.statement.epoch === b.statement.epoch &&
    a.statement.index === b.statement.index &&
    a.statement.resultsDigest === b.statement.resultsDigest
  );
}
