/** A faulty node's side of a client's link: it turns true messages into false ones, and signs them correctly. */
import type { Random } from '../../../src/base/random.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import type { Epoch, Hash, LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import {
  REFUSAL_REASONS,
  type ClientMessage,
  type NodeToClientMessage,
  type ReadReply,
  type RefusalBody,
  type RefusalCode,
} from '../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { ReadReplyStatement } from '../../../src/consensus/model/statement.ts';
import type { NodeSigner } from '../../../src/crypto/sign.ts';
import { decodeBuiltInQueryResult } from '../../../src/machine/built-in-query.ts';
import { nativeDigest as digest } from '../../../src/platform/native-crypto.ts';
import { encodeResults, messageIdForRefusal } from '../../../src/wire/client.ts';
import {
  decodeEarlyReply,
  encodeEarlyReply,
  type EarlyReply,
} from '../../../src/wire/early-reply.ts';
import { decodeEvidenceAnswer, encodeEvidenceAnswer } from '../../../src/wire/evidence.ts';
import { buildMerkleTree, inclusionProof, merkleRootOf } from '../../../src/wire/hash-tree.ts';
import { decodeReadQuery, type ReadQuery } from '../../../src/wire/read-query.ts';
import {
  decodeExecutionRecord,
  encodeExecutionRecord,
  type RequestExecutionRecord,
} from '../../../src/wire/receipt.ts';
import { replyLeafHash } from '../../../src/wire/shared-reply.ts';
import { snapshotInfoCodec, type SnapshotInfo } from '../../../src/wire/snapshot-query.ts';
import { decodeWatchNotification, encodeWatchNotification } from '../../../src/wire/watch-query.ts';
import * as arbitrary from '../../lib/fixtures/arbitraries.ts';
import {
  bytes,
  encoded,
  flag,
  integer,
  list,
  nullable,
  oneOf,
  record,
  sampled,
  type Forger,
} from './forge.ts';
import { statusReport } from './report.ts';
import { builtInResult, commandResult, commandResults, text, u64 } from './results.ts';

const [epoch, term, index] = [integer<Epoch>(), integer<Term>(), integer<LogIndex>()];
const hash = sampled(arbitrary.hash);
const header = record<EntryHeader>({
  index,
  epoch,
  term,
  parent: hash,
  kind: sampled(arbitrary.header.map(({ kind }) => kind)),
  timestamp: integer(),
  payloadDigest: hash,
});
const execution = record<EarlyReply>({ term, index, requestDigest: hash, results: commandResults });
const earlyReply = encoded(execution, encodeEarlyReply, decodeEarlyReply);
const receipt = encoded(
  nullable(record<RequestExecutionRecord>({ header, results: commandResults })),
  encodeExecutionRecord,
  decodeExecutionRecord,
);
const snapshotInfo = record<SnapshotInfo>({
  machine: text,
  isDue: flag,
  bytes: integer(),
  checkpoints: (random, truth = []) => truth.map(() => random.pick(truth)),
});
const refusal = record<RefusalBody>({
  code: oneOf(Object.keys(REFUSAL_REASONS) as RefusalCode[]),
  first: u64,
  detail: text,
});
const readStatement = record<Omit<ReadReplyStatement, 'kind' | 'resultDigest'>>({
  epoch,
  nonce: sampled(arbitrary.hex(16)),
  queryDigest: hash,
  applied: index,
  prepared: index,
});

const ANSWERS: Readonly<Record<ReadQuery['type'], Forger<Uint8Array>>> = {
  machine: (random, truth = new Uint8Array()) =>
    (decodeBuiltInQueryResult(truth).ok ? builtInResult : commandResult)(random, truth),
  poll: builtInResult,
  awaited: builtInResult,
  'read-index': builtInResult,
  status: statusReport,
  receipt,
  // Early replies (C7) and receipts (R2) arrive under the nonce that has set the reply mode.
  'reply-mode': (random, truth = new Uint8Array()) =>
    (decodeEarlyReply(truth).ok ? earlyReply : receipt)(random, truth),
  watch: encoded(list(integer(0xffff)), encodeWatchNotification, decodeWatchNotification),
  evidence: encoded(
    nullable(sampled(arbitrary.evidence)),
    encodeEvidenceAnswer,
    decodeEvidenceAnswer,
  ),
  snapshot: encoded(snapshotInfo, snapshotInfoCodec.encode, snapshotInfoCodec.decode),
  'next-key': bytes(0, 96),
};

type Kind = NodeToClientMessage['kind'];

export class Liar {
  readonly #signer: NodeSigner;
  readonly #random: Random;
  /** By nonce. */
  readonly #queries = new Map<string, ReadQuery['type']>();
  /** The first true answer to each query, by the query's digest. Later it is a stale one. */
  readonly #firstAnswers = new Map<Hash, Uint8Array>();
  /** Lies refer to the client's latest messages, and to the latest true answers. */
  #messageId = 0n;
  #request: ClientRequest | undefined;
  #execution: EarlyReply | undefined;
  #answer: ReadReply | undefined;

  constructor(signer: NodeSigner, random: Random) {
    this.#signer = signer;
    this.#random = random;
  }

  /** Called for each message of the client, to any node. */
  overhear(message: ClientMessage): void {
    this.#messageId = messageIdForRefusal(message);
    if (message.kind === 'client-request') this.#request = message.request;
    if (message.kind === 'read')
      this.#queries.set(message.statement.nonce, decodeReadQuery(message.query).type);
  }

  /** A false message, usually of the same kind as the true one. */
  distort(truth: NodeToClientMessage): NodeToClientMessage | undefined {
    if (truth.kind === 'read-reply') {
      this.#answer = truth;
      const early = decodeEarlyReply(truth.result);
      if (early.ok) this.#execution = early.value;
    }
    if (truth.kind === 'client-reply')
      this.#execution = { ...truth.signed.statement, term: 1 as Term, results: truth.results };
    return this.#random.chance(1, 8) ? this.invent() : this.#messages[truth.kind]();
  }

  /** A false message of any kind; undefined if the client has sent nothing to which that kind could refer. */
  invent(): NodeToClientMessage | undefined {
    const kind = this.#random.pick(Object.keys(this.#messages) as Kind[]);
    // A false proof ends the link, and with it all other lies for a while.
    return kind === 'succession' && this.#random.chance(63, 64)
      ? undefined
      : this.#messages[kind]();
  }

  readonly #messages: {
    readonly [K in Kind]: () => Extract<NodeToClientMessage, { readonly kind: K }> | undefined;
  } = {
    'client-reply': () => {
      if (this.#request === undefined) return undefined;
      const { client, first } = this.#request.statement;
      const { term: _, results, ...fields } = this.#executionOf(this.#request);
      const [kind, resultsDigest] = ['client-reply', digest(encodeResults(results))] as const;
      const signed = this.#signer.sign({ ...fields, kind, client, first, resultsDigest });
      return { kind, signed, results };
    },
    'shared-reply': () => {
      if (this.#request === undefined) return undefined;
      const { requestDigest, results, ...entry } = this.#executionOf(this.#request);
      const [kind, count] = ['shared-reply', this.#random.pick([1, 5, 64])] as const;
      const leaf = replyLeafHash({ requestDigest, results }, digest);
      const tree = buildMerkleTree(Array<Hash>(count).fill(leaf), digest);
      const signed = this.#signer.sign({ ...entry, kind, count, root: merkleRootOf(tree) });
      const place = this.#random.below(count);
      return { kind, signed, place, path: inclusionProof(place, tree), requestDigest, results };
    },
    'read-reply': () => {
      if (this.#answer === undefined) return undefined;
      const { kind, signed } = this.#answer;
      const result = this.#resultFor(this.#answer);
      const fields = this.#random.chance(1, 4)
        ? readStatement(this.#random, signed.statement)
        : signed.statement;
      const statement = { ...fields, kind, resultDigest: digest(result) };
      return { kind, signed: this.#signer.sign(statement), result };
    },
    refusal: () =>
      this.#signer.signRefusal(
        refusal(this.#random, { code: 'forbidden', first: this.#messageId, detail: '' }),
      ),
    succession: () => this.#signer.signSuccession(sampled(arbitrary.epochProof)(this.#random)),
  };

  #executionOf(request: ClientRequest): EarlyReply & { readonly epoch: Epoch } {
    const random = this.#random;
    const lie = execution(random, this.#execution);
    return {
      ...lie,
      requestDigest: request.digest,
      epoch: random.chance(1, 16) ? epoch(random) : (0 as Epoch),
    };
  }

  #resultFor({ signed: { statement }, result }: ReadReply): Uint8Array {
    const random = this.#random;
    const stale = this.#firstAnswers.get(statement.queryDigest) ?? result;
    this.#firstAnswers.set(statement.queryDigest, stale);
    if (random.chance(1, 6)) return random.pick([stale, result]);
    if (random.chance(1, 16)) return random.pick(Object.values(ANSWERS))(random);
    return ANSWERS[this.#queries.get(statement.nonce) ?? 'machine'](random, result);
  }
}
