/**
 * R2: collects the receipt of a request after the client has accepted its result. Voters sign the result unasked or on
 * request, until a quorum has signed the same one. Meanwhile no later request acknowledges this one, so that nodes keep
 * its result.
 */
import { toHex } from '../../base/bytes.ts';
import { list } from '../../base/text.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { ClientReply, ReadReply } from '../../consensus/model/message.ts';
import { quorumSize } from '../../consensus/model/quorum.ts';
import { READ_NONCE_BYTES } from '../../consensus/model/signing.ts';
import { encodeResults } from '../../wire/client.ts';
import { decodeExecution, encodeReceiptQuery } from '../../wire/receipt.ts';
import type { Execution } from '../../wire/receipt.ts';
import { formatReceipt } from '../../wire/receipt-file.ts';
import { isRead, madeOf, readResult } from '../answers.ts';
import type { Reply } from '../answers.ts';
import { describeMissing } from '../errors.ts';
import type { TangaroaError } from '../errors.ts';
import { closed, failed, noReceipt } from '../explain.ts';
import type { Executed } from '../explain.ts';
import type { Outstanding } from './in-flight.ts';
import type { Link } from '../connection/link.ts';
import type { SharedDeps } from '../shared-deps.ts';
import type { GiveUp } from '../deadlines.ts';
import type { Told } from './tally.ts';
import type { Command } from './queue.ts';
import { isOfVoter } from '../reads/voter-answers.ts';

/**
 * When the client asks again those voters that did not answer, or did not know the request yet. Queries are seldom
 * lost.
 */
const ASK_AGAIN_MS = 1_000;
/**
 * After this time, later requests acknowledge a request whose receipt is still missing. Nodes remember only a few
 * requests per process, so it would block later ones.
 */
const KEEP_MS = 5_000;

interface Gathering {
  readonly request: Outstanding;
  readonly command: Command;
  readonly reply: Reply;
  /** The reply that f+1 voters agree on. */
  readonly believed: ClientReply;
  /** The encoded receipt query (R1), once the client has had to ask a voter. */
  frame: Uint8Array | null;
  /** Answers by voters of this epoch that agree with the accepted reply. */
  readonly answers: Map<NodeId, ReadReply>;
  /** Voters of earlier releases, which do not support the receipt query. */
  readonly outdated: Set<NodeId>;
  readonly sinceMs: number;
  askAtMs: number;
}

export class Receipts {
  readonly #deps: SharedDeps;
  readonly #gatherings = new Set<Gathering>();

  constructor(deps: SharedDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#gatherings.size;
  }

  /** The lowest number that later requests must not acknowledge yet. */
  get oldest(): bigint | undefined {
    const keptSinceMs = this.#deps.clock.monotonicMs() - KEEP_MS;
    let oldest: bigint | undefined;
    for (const { request, sinceMs } of this.#gatherings) {
      const { first } = request.statement;
      if (sinceMs > keptSinceMs && (oldest === undefined || first < oldest)) oldest = first;
    }
    return oldest;
  }

  /** Starts to collect signatures. `request` was executed, and contains only `command`. */
  gather(request: Outstanding, command: Command, reply: Reply, believed: ClientReply): void {
    const nowMs = this.#deps.clock.monotonicMs();
    const gathering: Gathering = {
      request,
      command,
      reply,
      believed,
      frame: null,
      answers: new Map(),
      outdated: new Set(),
      sinceMs: nowMs,
      askAtMs: nowMs + ASK_AGAIN_MS,
    };
    this.#gatherings.add(gathering);
    for (const [node, { reply: counted, verified }] of request.tally)
      if (verified && counted.answer?.kind === 'read-reply' && isAbout(counted.answer, request))
        this.#hear(gathering, node, counted.answer);
    // The client asks only the voters that have replied, because the others have not executed the request yet. After
    // shared replies (C10) it asks all, because some voters send none.
    const replies = [...request.tally.values()];
    const areShared = replies.some(({ reply: { answer } }) => answer?.kind === 'shared-reply');
    const { voters } = this.#deps.identity.configuration;
    this.#ask(gathering, areShared ? voters : request.tally.keys());
  }

  /**
   * Called for an ordinary reply to a finished request. If the request needs a receipt, the sender can now sign one.
   */
  executed({ signed }: ClientReply): void {
    for (const gathering of this.#gatherings)
      if (gathering.request.digest === signed.statement.requestDigest)
        this.#ask(gathering, [signed.signer]);
  }

  #ask(gathering: Gathering, nodes: Iterable<NodeId>): void {
    if (!this.#gatherings.has(gathering)) return;
    for (const node of nodes) {
      const link = gathering.answers.has(node) ? null : this.#deps.links.get(node);
      if (link?.send((gathering.frame ??= this.#question(gathering))) === true) link.expectAnswer();
    }
  }

  #question({ request: { statement } }: Gathering): Uint8Array {
    const { identity, randomBytes } = this.#deps;
    const { session = '' } = statement;
    const nonce = session + toHex(randomBytes(READ_NONCE_BYTES - session.length / 2));
    return identity.read(nonce, encodeReceiptQuery(statement));
  }

  received(link: Link, reply: ReadReply): void {
    // Only answers to the right query count, because any other statement of a faulty node would invalidate the receipt.
    const gathering = [...this.#gatherings].find(({ request }) => isAbout(reply, request));
    if (gathering === undefined || !isOfVoter(this.#deps.identity, link, reply)) return;
    this.#hear(gathering, link.id, reply);
  }

  /** Counts an answer that this voter has signed. */
  #hear(gathering: Gathering, node: NodeId, answer: ReadReply): void {
    const execution = decodeExecution(answer.result);
    if (!execution.ok) return this.#refused(gathering, node, answer.result);
    if (execution.value === null || !this.#agrees(execution.value, gathering)) return;
    gathering.answers.set(node, answer);
    // Equal answers may still name different entries at that index.
    const { resultDigest } = answer.signed.statement;
    const same = [...gathering.answers].filter(
      ([, { signed }]) => signed.statement.resultDigest === resultDigest,
    );
    const isProven = this.#deps.identity.isQuorum(same.map(([voter]) => voter));
    if (isProven) this.#finish(gathering, execution.value, new Map(same));
  }

  #agrees({ header, results }: Execution, { believed }: Gathering): boolean {
    const { index, resultsDigest } = believed.signed.statement;
    return header.index === index && this.#deps.digest(encodeResults(results)) === resultsDigest;
  }

  /** A node of an earlier release rejects the query. The other nodes may still form a quorum. */
  #refused(gathering: Gathering, node: NodeId, result: Uint8Array): void {
    const error = readResult(result);
    if (error?.type !== 'error' || error.code !== 'invalid-query') return;
    const { outdated } = gathering;
    outdated.add(node);
    const { configuration, isQuorum } = this.#deps.identity;
    if (isQuorum(configuration.voters.filter((id) => !outdated.has(id)))) return;
    const text = `${list([...outdated].sort())} run an earlier release, which gives no receipts: upgrade them`;
    this.#fail(gathering, (done) => failed('incompatible', text, done));
  }

  #finish(
    gathering: Gathering,
    execution: Execution,
    answers: ReadonlyMap<NodeId, ReadReply>,
  ): void {
    const { request, command, reply } = gathering;
    const { identity } = this.#deps;
    const signatures = [...answers].map(([signer, { signed }]) => {
      const { nonce, applied, prepared } = signed.statement;
      return { signer, nonce, applied, prepared, signature: signed.signature };
    });
    const receipt = formatReceipt({
      clusterId: identity.context.clusterId,
      receipt: {
        ...execution,
        request: request.statement,
        commands: [command.bytes],
        epoch: identity.configuration.epoch,
        signatures: signatures.sort((a, b) => (a.signer < b.signer ? -1 : 1)),
      },
    });
    this.#gatherings.delete(gathering);
    command.caller.resolve({ ...reply, provenance: { ...reply.provenance, receipt } });
  }

  /** The caller of a command gives up. Returns null if no receipt is being gathered for it. */
  leave(command: Command, why: GiveUp): TangaroaError | null {
    const gathering = [...this.#gatherings].find((each) => each.command === command);
    if (gathering === undefined) return null;
    this.#gatherings.delete(gathering);
    const done = executedBy(gathering);
    if (why.type === 'aborted') return failed('aborted', 'aborted', { ...done, cause: why.reason });
    const { identity, links } = this.#deps;
    const { voters } = identity.configuration;
    const signers = [...gathering.answers.keys()].sort();
    const missing = links.missing().filter(({ node }) => voters.includes(node));
    const away = missing.length === 0 ? '' : `; ${describeMissing(missing)}`;
    const text =
      `${signers.length} of ${voters.length} voters have signed the receipt within ${why.afterMs} ms, where ` +
      `${quorumSize(voters.length)} must (${list(signers) || 'none'}${away})`;
    return noReceipt(text, { ...done, missing });
  }

  #fail(gathering: Gathering, errorOf: (done: Executed) => TangaroaError): void {
    this.#gatherings.delete(gathering);
    gathering.command.caller.reject(errorOf(executedBy(gathering)));
  }

  /** A receipt needs signatures of a single epoch, so the client asks all voters again. */
  enter(): void {
    for (const gathering of this.#gatherings) {
      gathering.answers.clear();
      gathering.outdated.clear();
      this.#ask(gathering, this.#deps.identity.configuration.voters);
    }
  }

  tick(nowMs: number): void {
    for (const gathering of this.#gatherings)
      if (nowMs >= gathering.askAtMs) {
        gathering.askAtMs = nowMs + ASK_AGAIN_MS;
        this.#ask(gathering, this.#deps.identity.configuration.voters);
      }
  }

  /** Fails all pending receipts. The nodes have evicted the results, because too many processes use the client key. */
  forgotten(): void {
    const text = 'the nodes have forgotten the session of this process';
    for (const gathering of [...this.#gatherings])
      this.#fail(gathering, (done) => noReceipt(text, done));
  }

  close(): void {
    for (const gathering of [...this.#gatherings])
      this.#fail(gathering, ({ outcome }) => closed(outcome));
  }
}

function executedBy({ command: { type }, reply: { result, provenance } }: Gathering): Executed {
  const outcome = isRead(type) ? 'not-applied' : 'applied';
  return { outcome, retryable: isRead(type), answer: madeOf(type, result, provenance) };
}

/** Whether a reply answers the receipt query (R1) for this request, in the session of this process. */
export function isAbout(
  { signed }: ReadReply,
  { question, statement }: Pick<Outstanding, 'question' | 'statement'>,
): boolean {
  const { nonce, queryDigest } = signed.statement;
  return queryDigest === question && nonce.startsWith(statement.session ?? '');
}

/** Decodes the answer to a receipt query (R1); null if it is malformed or has no result. */
export function executionIn({ result }: ReadReply): Told | null {
  const execution = decodeExecution(result);
  if (!execution.ok || execution.value === null) return null;
  const { header, results } = execution.value;
  return { index: header.index, results };
}
