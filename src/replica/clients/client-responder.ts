/** Signed answers to clients (C3). */
import type { Core } from '../../consensus/core.ts';
import type { EpochProof } from '../../consensus/model/certificate.ts';
import type { ClientId, Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { EntryHeader } from '../../consensus/model/header.ts';
import type {
  NodeToClientMessage,
  ReadRequest,
  RefusalBody,
  SharedReply,
} from '../../consensus/model/message.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestOutcome } from '../../machine/machine.ts';
import { encodeNodeToClientMessage, encodeResults } from '../../wire/client.ts';
import { inclusionProof, merkleRootOf, buildMerkleTree } from '../../wire/hash-tree.ts';
import { answeredQueryDigest } from '../../wire/read-nonce.ts';
import { replyLeafHash } from '../../wire/shared-reply.ts';
import { recordRefusal } from '../node-metrics.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';

export interface ClientResponderDeps extends Pick<
  ReplicaComponentDeps,
  'context' | 'signer' | 'replyPolicy' | 'links' | 'counters' | 'refusals' | 'nowMs' | 'epoch'
> {
  readonly core: Pick<Core, 'basicStatus'>;
  /** Called after this many bytes were sent to a client, over all its connections. */
  readonly onSent: (client: ClientId, bytes: number) => void;
}

/** C10: the result of one request, to be sent under a signature that covers several results. */
export interface SharedReplyItem extends Pick<SharedReply, 'requestDigest' | 'results'> {
  readonly client: ClientId;
}

export class ClientResponder {
  readonly #deps: ClientResponderDeps;
  #isOpen = true;

  constructor(deps: ClientResponderDeps) {
    this.#deps = deps;
  }

  close(): void {
    this.#isOpen = false;
  }

  /** Sends the result of a request to its client, if it is connected to this node. */
  reply(
    request: Pick<RequestOutcome, 'client' | 'first' | 'digest' | 'index'>,
    results: readonly Uint8Array[],
  ): void {
    const client = request.client as ClientId;
    if (!this.#isReachable(client)) return;
    const { signer, counters, epoch, context } = this.#deps;
    const signed = signer.sign({
      kind: 'client-reply',
      epoch,
      client,
      first: request.first,
      requestDigest: request.digest as Hash,
      index: request.index as LogIndex,
      resultsDigest: context.digest(encodeResults(results)),
    });
    counters.replies++;
    this.#send(client, { kind: 'client-reply', signed, results });
  }

  /**
   * C10: signs one Merkle root over the results of an entry, and sends each client its own result with an inclusion
   * proof.
   */
  shared({ index, term }: EntryHeader, all: readonly SharedReplyItem[]): void {
    const reachable = all.filter(({ client }) => this.#isReachable(client));
    if (reachable.length === 0) return;
    const { signer, counters, epoch, context } = this.#deps;
    const leaves = reachable.map((each) => replyLeafHash(each, context.digest));
    const tree = buildMerkleTree(leaves, context.digest);
    const signed = signer.sign({
      kind: 'shared-reply',
      epoch,
      index,
      term,
      count: reachable.length,
      root: merkleRootOf(tree),
    });
    for (const [place, { client, requestDigest, results }] of reachable.entries()) {
      const path = inclusionProof(place, tree);
      counters.replies++;
      this.#send(client, {
        kind: 'shared-reply',
        signed,
        place,
        path,
        requestDigest,
        results,
      });
    }
  }

  /** N6: answers a request that was executed. */
  outcome(outcome: RequestOutcome): void {
    const isAnswered = this.#deps.replyPolicy?.repliesTo(outcome.digest) ?? true;
    if (isAnswered && outcome.results !== null) this.reply(outcome, outcome.results);
  }

  /** S4: refuses a request because this node already holds as many pending requests as it may. */
  overloaded({ statement }: ClientRequest): void {
    const detail = "this node's request queue is full; retry later";
    this.refuse(statement.client, { code: 'overloaded', first: statement.first, detail });
  }

  /**
   * Signs and sends the reply to a read. Pass `digest` if the result's digest is already known, to avoid hashing it
   * again.
   */
  readReply(
    { statement }: Pick<ReadRequest, 'statement'>,
    applied: LogIndex,
    result: Uint8Array,
    digest?: Hash,
  ): void {
    if (!this.#isReachable(statement.client)) return;
    const { signer, counters, epoch, context, core } = this.#deps;
    const signed = signer.sign({
      kind: 'read-reply',
      epoch,
      nonce: statement.nonce,
      queryDigest: answeredQueryDigest(statement, context.digest),
      applied,
      // C5: the index of the highest-ranked prepare certificate.
      prepared: core.basicStatus().prepared,
      resultDigest: digest ?? context.digest(result),
    });
    counters.replies++;
    this.#send(statement.client, { kind: 'read-reply', signed, result });
  }

  succession(client: ClientId, proof: EpochProof): void {
    if (this.#isReachable(client)) this.#send(client, this.#deps.signer.signSuccession(proof));
  }

  refuse(client: ClientId, body: RefusalBody): void {
    if (!this.#isReachable(client)) return;
    recordRefusal(this.#deps, client, body, this.#deps.nowMs());
    this.#send(client, this.#deps.signer.signRefusal(body));
  }

  #isReachable(client: ClientId): boolean {
    return this.#isOpen && this.#deps.links.isClientConnected(client);
  }

  #send(client: ClientId, message: NodeToClientMessage): void {
    const { links, counters, onSent, context } = this.#deps;
    const frame = encodeNodeToClientMessage(message, context.digest);
    const connections = links.sendToClient(client, frame);
    counters.framesOut += connections;
    // The client is charged for signing and encoding, even if no connection could queue the answer.
    onSent(client, frame.length * Math.max(1, connections));
  }
}
