/**
 * Builds the parts of one message: statements, quorums and entries. Later fields fit the earlier ones, so hashes and the
 * member's own signatures are right, however odd the content is. Others' signatures are genuine, misplaced or false.
 */
import { limits } from '../../../src/base/limits.ts';
import type { Random } from '../../../src/base/random.ts';
import {
  certificateRankOf,
  certifiedPosition,
  compareBySigner,
  type Certificate,
  type SuspicionCertificate,
} from '../../../src/consensus/model/certificate.ts';
import {
  leaveJointConfiguration,
  type ConfigurationChange,
  type EpochChangeReason,
  type VoterReplacement,
} from '../../../src/consensus/model/change.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import {
  createEntry,
  headerKindOf,
  parentPosition,
  positionOf,
  type CheckpointCertificate,
  type Entry,
  type EntryContent,
  type VoteBundle,
} from '../../../src/consensus/model/entry.ts';
import type {
  ConflictingStatement,
  EvidenceBody,
} from '../../../src/consensus/model/equivocation.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import type {
  ClientId,
  Hash,
  LogIndex,
  NodeId,
  Signature,
} from '../../../src/consensus/model/ids.ts';
import type { FetchEntriesBody, PeerMessageBody } from '../../../src/consensus/model/message.ts';
import { NO_POSITION, type Position } from '../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type {
  BodyDigestStatement,
  ClientStatement,
  NodeStatement,
  Signed,
  SignedOf,
  VoteStatement,
} from '../../../src/consensus/model/statement.ts';
import { applyVoterReplacement } from '../../../src/consensus/model/voter-replacement.ts';
import type { NodeSigner } from '../../../src/crypto/sign.ts';
import { configurationDigest } from '../../../src/wire/change.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../../../src/wire/request.ts';
import { Fields, type Bias, type Fitting, type Situation } from './fields.ts';

/** The keys of the faulty member, and of one faulty client. */
export interface FaultyKeys {
  readonly self: NodeId;
  readonly signer: NodeSigner;
  readonly context: WireContext;
  readonly client: ClientId;
  readonly signAsClient: (statement: ClientStatement) => Signature;
}

type Kind = NodeStatement['kind'];
type Content = Exclude<EntryContent, { kind: 'malformed' }>;
type Chain = readonly Entry[];
type Base = Pick<VoteStatement, 'base' | 'baseRank'>;

const FALSE_SIGNATURE: Signature = new Uint8Array(64).fill(255);
/** It is invalid, so it changes nothing that honest clients expect. `../queries` generates valid commands. */
const COMMAND = Uint8Array.of(1);

export function lastOf(chain: Chain): Entry {
  return chain.at(-1) as Entry;
}

export function headersOf(chain: Chain): readonly EntryHeader[] {
  return chain.map(({ header }) => header);
}

export class Parts extends Fields {
  readonly keys: FaultyKeys;
  /** The entries that were invented for this message. */
  readonly invented: Entry[] = [];

  constructor(situation: Situation, random: Random, bias: Bias, keys: FaultyKeys) {
    super(situation, random, bias);
    this.keys = keys;
  }

  known<K extends Kind>(kind: K): SignedOf<K> | undefined {
    return this.recent(this.situation.knowledge.statements(kind));
  }

  /** Usually the member's own statement, and otherwise a replayed or forged one. */
  signed<K extends Kind>(kind: K, fitting?: Fitting<K>): SignedOf<K> {
    if (!this.isOdd()) return this.#signedBy(this.keys.self, kind, fitting);
    return (
      this.maybe(() => this.known(kind)) ?? this.#signedBy(this.field('nodeId'), kind, fitting)
    );
  }

  #signedBy<K extends Kind>(signer: NodeId, kind: K, fitting?: Fitting<K>): SignedOf<K> {
    const statement = this.statement(kind, fitting);
    return signer === this.keys.self
      ? this.keys.signer.sign(statement)
      : { signer, statement, signature: FALSE_SIGNATURE };
  }

  /** Nodes look at a message before they verify it, so sometimes even its own signer is false. */
  withBody<B extends PeerMessageBody>(
    body: B,
  ): B & { readonly signed: Signed<BodyDigestStatement> } {
    const { signed } = this.keys.signer.signBody(body) as {
      readonly signed: Signed<BodyDigestStatement>;
    };
    const [self, receiver] = [signed.signer, this.situation.status.id];
    const signer = this.pick(self, self, receiver, this.field('nodeId', self));
    return { ...body, signed: { ...signed, signer } };
  }

  /** The genuine statements that `fit`, and the member's own. Missing ones are forged or left out. */
  #quorum<K extends Kind>(
    kind: K,
    own: Fitting<K>,
    fit: (statement: SignedOf<K>['statement']) => boolean,
  ): readonly SignedOf<K>[] {
    const { configuration, knowledge } = this.situation;
    const { self } = this.keys;
    const all = configuration.members.map(({ id }) => id);
    const forges = this.random.chance(1, 4);
    const misquoted = this.misplaces() ? this.random.pick(all) : null;
    const signed = (kind === 'ready' || this.isOdd() ? all : configuration.voters).flatMap((id) => {
      const genuine = knowledge
        .statements(kind)
        .findLast(({ signer, statement }) => signer === id && fit(statement));
      if (genuine && id === misquoted) return { ...genuine, statement: this.statement(kind, own) };
      return id === self || (forges && !genuine) ? this.#signedBy(id, kind, own) : (genuine ?? []);
    });
    return this.list(signed.length > 0 ? signed.sort(compareBySigner) : [this.signed(kind, own)]);
  }

  /** The fields of a known statement, if there is one. */
  like<K extends Kind>(kind: K): SignedOf<K>['statement'] {
    return this.known(kind)?.statement ?? this.statement(kind);
  }

  bundle(vote: Omit<VoteStatement, 'kind'> = this.like('vote')): VoteBundle {
    return {
      votes: this.#quorum(
        'vote',
        vote,
        ({ term, base }) => term === vote.term && base.hash === vote.base.hash,
      ),
    };
  }

  suspicion(wanted: number): SuspicionCertificate {
    const { epoch } = this.situation.status;
    return {
      suspects: this.#quorum(
        'suspect',
        { wanted },
        (each) => each.epoch === epoch && each.wanted >= wanted,
      ),
    };
  }

  checkpoints(): CheckpointCertificate {
    const own = this.like('checkpoint');
    return this.#quorum(
      'checkpoint',
      own,
      ({ epoch, hash }) => epoch === own.epoch && hash === own.hash,
    );
  }

  /** A certificate for the first entry of `chain`. */
  certificate<Phase extends 'prepare' | 'commit'>(
    phase: Phase,
    chain: Chain = this.#extend(this.knownChain(), this.pick(0, 0, 0, 1)),
  ): Certificate<Phase> {
    const {
      header: { epoch, term },
      hash,
    } = chain[0] as Entry;
    const end = positionOf(lastOf(chain));
    const hashes = new Set(chain.map((entry) => entry.hash));
    const counted = phase === 'commit' ? 'prepared' : 'accepted';
    const own = { epoch, term, accepted: end, prepared: end };
    const isMisplaced = this.misplaces();
    const fits = (at: Position): boolean =>
      isMisplaced ? at.index < end.index : hashes.has(at.hash);
    const responses = this.#quorum(
      'append-entries-response',
      own,
      (each) => each.term === term && fits(each[counted]),
    );
    return { phase, hash, headers: headersOf(chain), responses };
  }

  anyCertificate(): Certificate {
    return this.certificate(this.pick('prepare', 'commit'));
  }

  baseOf(certificate: Certificate | null): Base {
    return certificate === null
      ? { baseRank: this.field('rank'), base: positionOf(this.situation.epochStart) }
      : { baseRank: certificateRankOf(certificate), base: certifiedPosition(certificate) };
  }

  request(): ClientRequest {
    const { client, signAsClient, context } = this.keys;
    const known = this.recent(this.situation.knowledge.requests);
    if (known !== undefined && this.random.chance(1, 3)) return known;
    const commands = this.list([COMMAND]);
    const statement = {
      kind: 'client-request',
      client: this.field('clientId', this.pick(client, client, undefined)),
      first: this.field('u64', BigInt(this.random.between(1, 16))),
      acknowledged: this.field('u64'),
      count: commands.length,
      commandsDigest: context.digest(encodeCommands(commands)),
      session: this.isOdd() ? this.newHex().slice(-16) : undefined,
    } as const;
    const signature = statement.client === client ? signAsClient(statement) : FALSE_SIGNATURE;
    return makeRequest(statement, signature, commands, context);
  }

  change(): ConfigurationChange {
    const { configuration: present, knowledge } = this.situation;
    const { client, signAsClient, context } = this.keys;
    const known = this.maybe(() => this.recent(knowledge.changes));
    if (known && !this.misplaces()) return known;
    const epoch = this.field('epoch', present.epoch + 1);
    const configuration = { ...present, epoch, first: this.field('nodeId') };
    const digest = configurationDigest(configuration, context.digest);
    const signature = signAsClient({ kind: 'change', configurationDigest: digest });
    const own = { client: this.field('clientId', this.pick(client, undefined)), signature };
    return { configuration, digest, signatures: known?.signatures ?? this.list([own]) };
  }

  evidence(): EvidenceBody {
    const [epoch, term, index] = [this.field('epoch'), this.field('term'), this.field('index')];
    const isLeader = this.pick(true, false);
    const half = (): ConflictingStatement => {
      const parent = { index: (index - 1) as LogIndex, hash: this.newHex() as Hash };
      const chain = this.#extend([this.#entryAfter(parent, 'batch')], this.pick(0, 0, 1), 'batch');
      const end = positionOf(lastOf(chain));
      return {
        signed: isLeader
          ? this.signed('append-entries', { epoch, term, head: end })
          : this.signed('append-entries-response', { epoch, term, accepted: end }),
        headers: chain.length > 1 || this.isOdd() ? headersOf(chain) : [],
      };
    };
    return {
      culprit: this.field('nodeId', this.keys.self),
      epoch,
      index,
      first: half(),
      second: half(),
    };
  }

  #nextEpoch(): Content {
    const { configuration: present } = this.situation;
    const first = this.field('nodeId');
    const ready = this.known('ready') ?? this.signed('ready');
    const { configuration, ...signed } = this.change();
    type Next = readonly [Configuration, EpochChangeReason];
    const replace = (reason: VoterReplacement): Next => [
      applyVoterReplacement(present, reason, first),
      reason,
    ];
    const byReason: Record<Exclude<EpochChangeReason['type'], 'genesis'>, () => Next> = {
      signed: () => [configuration, { type: 'signed', ...signed }],
      restored: () => [configuration, { type: 'restored', from: this.keys.context.clusterId }],
      ready: () => [
        leaveJointConfiguration(present, first),
        { type: 'ready', ready: this.#quorum('ready', {}, ({ epoch }) => epoch === present.epoch) },
      ],
      convicted: () => replace({ type: 'convicted', ready, evidence: this.evidence() }),
      dead: () => {
        const own = this.like('silent');
        return replace({
          type: 'dead',
          ready,
          silent: this.#quorum('silent', own, ({ node }) => node === own.node),
        });
      },
    };
    const possible = present.target === null ? byReason.convicted : byReason.ready;
    const [next, reason] = this.pick(possible, this.random.pick(Object.values(byReason)))();
    return {
      kind: 'configuration',
      configuration: this.misplaces() ? configuration : next,
      reason,
    };
  }

  #entryAfter(base: Position, only?: Content['kind']): Entry {
    const { status, knowledge } = this.situation;
    const parent =
      this.invented.findLast(({ hash }) => hash === base.hash) ?? knowledge.entry(base.hash);
    const parentTerm = parent?.header.term ?? status.term;
    const [epoch, term] = [
      this.field('epoch'),
      this.field('term', this.pick(status.term, status.term, parentTerm)),
    ];
    const vote = { epoch, term, base, baseRank: { epoch, term: parentTerm, index: base.index } };
    const byKind: Record<Content['kind'], () => Content> = {
      batch: () => ({
        kind: 'batch',
        requests: this.list([this.request()]),
        isMetered: this.field('flag'),
      }),
      term: () => ({
        kind: 'term',
        bundle: this.bundle(this.isOdd() || this.misplaces() ? undefined : vote),
      }),
      checkpoint: () => ({ kind: 'checkpoint', checkpoints: this.checkpoints() }),
      configuration: () => this.#nextEpoch(),
    };
    const usual = only ?? (parentTerm < term ? 'term' : 'batch');
    const isUsual = only !== undefined || this.random.chance(3, 5);
    const content = (isUsual ? byKind[usual] : this.random.pick(Object.values(byKind)))();
    const fields = {
      index: this.field('index', base.index + 1),
      epoch,
      term,
      parent: this.field('hash', base.hash),
      kind: headerKindOf(content),
      timestamp: this.field('u53'),
    };
    const payload = this.isOdd()
      ? this.pick(new Uint8Array(), this.knownEntry().payload)
      : encodeEntryContent(content);
    const entry = createEntry(fields, payload, content, this.keys.context.naming);
    this.invented.push(entry);
    return entry;
  }

  #extend(chain: Chain, count: number, only?: Content['kind']): Chain {
    const longer = [...chain];
    for (let i = 0; i < count; i++) longer.push(this.#entryAfter(positionOf(lastOf(longer)), only));
    return longer;
  }

  /** An entry whose content quotes the signatures of others. */
  quotingEntry(): Entry {
    return this.#entryAfter(this.field('position'), this.pick('term', 'configuration'));
  }

  knownChain(last: Entry = this.knownEntry()): Chain {
    return this.situation.knowledge.chainTo(
      last,
      this.pick(1, 1, 2, this.random.below(limits.certificateHeadersMax / 2)),
    );
  }

  /** Known entries, invented ones, or both. Rarely there are as many as a limit allows. `asked` is an open fetch. */
  chain(asked?: FetchEntriesBody): Chain {
    const { knowledge } = this.situation;
    if (this.random.chance(1, 2)) {
      const head = asked && this.maybe(() => knowledge.entry(asked.head.hash));
      const known = head
        ? knowledge.chainTo(head, head.header.index + 1 - asked.from)
        : this.knownChain();
      return this.#extend(known, this.pick(0, 0, 1));
    }
    const first = this.#entryAfter(
      this.field('position', this.pick(undefined, undefined, this.like('vote').base)),
    );
    if (this.random.chance(299, 300)) return this.#extend([first], this.pick(0, 0, 0, 1, 2));
    const limit = this.pick(
      limits.certificateHeadersMax,
      limits.acceptAheadMax,
      limits.witnessedIndexesMax,
    );
    return this.#extend([first], limit - this.pick(0, 1, 2), 'batch');
  }

  /** A leader's statement about a chain. */
  headOf(chain: Chain): SignedOf<'append-entries'> {
    const { header } = chain[0] as Entry;
    const previous = header.index === 0 ? NO_POSITION : parentPosition(header);
    return this.signed('append-entries', { previous, head: positionOf(lastOf(chain)) });
  }
}
