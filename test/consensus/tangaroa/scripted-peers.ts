/**
 * One core under test. The other voters are scripted peers, or puppets: they send what a test specifies, with the verbs
 * that traitors have in scenario files (`appends`, `responds`, `suspects` …). The core gets their messages at once if
 * it would verify them (M6).
 */
import type { CoreStatus, CoreInput } from '../../../src/consensus/core.ts';
import type {
  ElectionBase,
  Certificate,
  CommitCertificate,
  SuspicionCertificate,
} from '../../../src/consensus/model/certificate.ts';
import type { EntryContent, Entry, VoteBundle } from '../../../src/consensus/model/entry.ts';
import { electionBaseOf } from '../../../src/consensus/model/certificate.ts';
import { leaderRotation } from '../../../src/consensus/model/configuration.ts';
import { headerKindOf, positionOf } from '../../../src/consensus/model/entry.ts';
import type {
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  AppendEntriesSequence,
  Term,
} from '../../../src/consensus/model/ids.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  PeerMessageBody,
  FetchedEntriesBody,
  PeerMessage,
  RequestVote,
  SuspectMessage,
  Vote,
  VoteRefusal,
} from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { ResponseStatement, SuspectReason } from '../../../src/consensus/model/statement.ts';
import { makeEntry } from '../../../src/tools/simulator/make-entry.ts';
import {
  TangaroaTestCluster,
  depsOf,
  digest,
  idOf,
  makeRequest,
  signAs,
  trust,
} from './cluster.ts';
import type { NodeRef } from './cores.ts';
import { TICK_MS } from './cores.ts';
import type { TestNode } from './node.ts';

const EPOCH = 0 as Epoch;

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
type Kind = PeerMessage['kind'];
type Message<K extends Kind> = Extract<PeerMessage, { kind: K }>;

interface AppendOptions {
  readonly previous?: Position;
  readonly head?: Position;
  readonly sequence?: number;
  readonly commit?: CommitCertificate;
}

export class ScriptedPeers extends TangaroaTestCluster {
  /** The node with a core. */
  readonly self: TestNode;
  #sequence = 0;

  constructor(number: number, size = 4) {
    super(size);
    this.self = this.node(number);
    this.nodes = [this.self];
    // The messages of the core stay in `history`, and reach nobody.
    this.passes = () => false;
    this.forget();
  }

  get status(): CoreStatus {
    return this.self.core.status();
  }

  // Passes an input to the core.
  step(input: DistributiveOmit<CoreInput, 'now'>): void {
    this.self.step({ ...input, now: this.now });
  }

  tell(from: NodeRef, message: PeerMessage): void {
    if (this.wants(message, idOf(from)))
      this.step({ type: 'received', from: idOf(from), message: trust(message) });
  }

  /** M6: whether the core wants a message to be verified. */
  wants(message: PeerMessage, from: NodeId = message.signed.signer): boolean {
    return this.self.core.wants(message, from);
  }

  requested(request: ClientRequest = makeRequest()): ClientRequest {
    this.step({ type: 'requested', request: trust(request) });
    return request;
  }

  // The output of the core.
  /** The messages of a kind that the core sent, each one once. */
  sent<K extends Kind>(kind: K): readonly Message<K>[] {
    const messages = this.history.filter(({ message }) => message.kind === kind);
    return [...new Set(messages.map(({ message }) => message as Message<K>))];
  }

  /** The receivers of the messages of a kind, with repetitions. */
  sentTo(kind: Kind): readonly NodeId[] {
    return this.history.filter(({ message }) => message.kind === kind).map(({ to }) => to);
  }

  /** How often the core sent this message to a node. */
  times(message: PeerMessage | undefined, to: NodeRef): number {
    return this.history.filter((sent) => sent.message === message && sent.to === idOf(to)).length;
  }

  /** The core's Responses, oldest first. */
  get responses(): readonly ResponseStatement[] {
    return this.sent('append-entries-response').map(({ signed }) => signed.statement);
  }

  /** The terms that the core asked for, and the reasons, such as `2 silent`. */
  get requestedTerms(): readonly string[] {
    const said = this.sent('suspect').map(({ signed }) => signed.statement);
    return said.map(({ wanted, reason }) => `${wanted} ${reason}`);
  }

  forget(): void {
    this.queue = [];
    this.history.length = 0;
  }

  // Entries.

  entry(
    parent: Entry,
    inTerm: number,
    content: Exclude<EntryContent, { kind: 'malformed' }>,
    timestamp = Math.max(parent.header.timestamp, content.kind === 'batch' ? this.now.wallMs : 0),
    payload = depsOf(idOf(9)).encodeContent(content),
  ): Entry {
    const fields = {
      index: (parent.header.index + 1) as LogIndex,
      epoch: EPOCH,
      term: inTerm as Term,
      parent: parent.hash,
      kind: headerKindOf(content),
      timestamp,
    };
    return makeEntry(fields, payload, content, digest);
  }

  /** The first entry of a term, on its base. */
  termEntry(
    inTerm: number,
    parent: Entry = this.genesis,
    base: ElectionBase = this.genesisBase,
  ): Entry {
    return this.entry(parent, inTerm, { kind: 'term', bundle: this.bundle(inTerm, base) });
  }

  batch(
    parent: Entry,
    inTerm: number = parent.header.term,
    requests: readonly ClientRequest[] = [makeRequest()],
  ): Entry {
    return this.entry(parent, inTerm, { kind: 'batch', requests });
  }

  /** A chain of a term entry on the genesis, and `count - 1` batches above it. */
  chain(inTerm: number, count: number): readonly Entry[] {
    return this.above([this.termEntry(inTerm)], count);
  }

  /**
   * Extends these entries with batches until there are `count`. Each batch has a payload of `bytes`, if that is given.
   */
  above(entries: readonly Entry[], count: number, bytes?: number): readonly Entry[] {
    const chain = [...entries];
    const content = { kind: 'batch', requests: [makeRequest()] } as const;
    while (chain.length < count) {
      const parent = chain.at(-1)!;
      const { term } = parent.header;
      chain.push(
        bytes === undefined
          ? this.batch(parent)
          : this.entry(parent, term, content, undefined, new Uint8Array(bytes)),
      );
    }
    return chain;
  }

  // Proofs.

  get genesisBase(): ElectionBase {
    const rank = { epoch: EPOCH, term: 0 as Term, index: 1 as LogIndex };
    return { rank, position: positionOf(this.genesis), certificate: null };
  }

  /** A base with a prepare certificate for the entry. */
  baseOn(entry: Entry, signers?: readonly NodeRef[]): ElectionBase {
    return electionBaseOf(this.certificate('prepare', [entry], signers));
  }

  bundle(inTerm: number, base: ElectionBase = this.genesisBase, signers = [1, 2, 3]): VoteBundle {
    return { votes: signers.map((signer) => this.vote(signer, inTerm, base).signed) };
  }

  suspicion(wanted: number, signers = [1, 3, 4]): SuspicionCertificate {
    return { suspects: signers.map((voter) => this.suspect(voter, wanted).signed) };
  }

  /** A certificate for the first of `entries`, by Responses that name the last one. */
  certificate<P extends 'prepare' | 'commit'>(
    phase: P,
    entries: readonly Entry[],
    signers: readonly NodeRef[] = [1, 3, 4],
  ): Certificate<P> {
    const [first, last] = [entries[0]!, entries.at(-1)!];
    const { term } = first.header;
    const prepared = phase === 'commit' ? last : null;
    return {
      phase,
      headers: entries.map(({ header }) => header),
      hash: first.hash,
      responses: signers.map((voter) => this.response(voter, term, last, prepared).signed),
    };
  }

  // Messages.

  append(
    leader: NodeRef,
    inTerm: number,
    entries: readonly Entry[],
    { commit, ...said }: AppendOptions = {},
  ): AppendEntries {
    const first = entries[0]?.header;
    const head = said.head ?? positionOf(entries.at(-1) ?? this.genesis);
    const below = first && { index: (first.index - 1) as LogIndex, hash: first.parent };
    const statement = {
      kind: 'append-entries',
      epoch: EPOCH,
      term: inTerm as Term,
      previous: said.previous ?? below ?? head,
      head,
      sequence: (said.sequence ?? ++this.#sequence) as AppendEntriesSequence,
    } as const;
    const signed = signAs(idOf(leader), statement);
    return { kind: 'append-entries', signed, entries, commit: commit ?? null };
  }

  response(
    voter: NodeRef,
    inTerm: number,
    accepted: Entry | Position | null,
    prepared: Entry | Position | null = null,
  ): AppendEntriesResponse {
    const kind = 'append-entries-response';
    const named = { accepted: placeOf(accepted), prepared: placeOf(prepared) };
    const statement = { kind, epoch: EPOCH, term: inTerm as Term, ...named } as const;
    return { kind, signed: signAs(idOf(voter), statement) };
  }

  suspect(
    voter: NodeRef,
    wanted: number,
    reason: SuspectReason = 'silent',
    certificate: Certificate | null = null,
  ): SuspectMessage {
    const statement = { kind: 'suspect', epoch: EPOCH, wanted: wanted as Term, reason } as const;
    return { kind: 'suspect', signed: signAs(idOf(voter), statement), certificate };
  }

  requestVote(
    candidate: NodeRef,
    inTerm: number,
    base: ElectionBase = this.genesisBase,
  ): RequestVote {
    return {
      kind: 'request-vote',
      signed: signAs(idOf(candidate), about('request-vote', inTerm, base)),
      certificate: base.certificate,
      suspicion: inTerm === 1 ? null : this.suspicion(inTerm),
    };
  }

  vote(voter: NodeRef, inTerm: number, base: ElectionBase = this.genesisBase): Vote {
    return { kind: 'vote', signed: signAs(idOf(voter), about('vote', inTerm, base)) };
  }

  refusal(voter: NodeRef, inTerm: number, certificate: Certificate): VoteRefusal {
    const kind = 'vote-refusal';
    const signed = signAs(idOf(voter), about(kind, inTerm, electionBaseOf(certificate)));
    return { kind, signed, certificate };
  }

  /** A message whose signature covers the digest of its body. */
  body<B extends PeerMessageBody>(signer: NodeRef, body: B): Message<B['kind']> {
    const bodyDigest = 'e'.repeat(64) as Hash;
    const signed = signAs(idOf(signer), { kind: body.kind, bodyDigest });
    return { ...body, signed } as unknown as Message<B['kind']>;
  }

  // The actions of the puppets.

  leaderOf(term: number): NodeId {
    const order = leaderRotation(this.configuration);
    return order[(term - 1) % order.length] as NodeId;
  }

  /** The leader of the last entry's term proposes these. */
  appends(entries: readonly Entry[], options: AppendOptions = {}): void {
    const { term } = entries.at(-1)!.header;
    this.tell(this.leaderOf(term), this.append(this.leaderOf(term), term, entries, options));
  }

  /** The leader of the present term sends AppendEntries without entries. */
  heartbeats(head: Entry | Position, options: AppendOptions = {}): void {
    const { term } = this.status;
    const said = { head: placeOf(head), ...options };
    this.tell(this.leaderOf(term), this.append(this.leaderOf(term), term, [], said));
  }

  /** Puppets send Responses in the term of the accepted entry. */
  responds(voters: readonly NodeRef[], accepted: Entry, prepared: Entry | null = null): void {
    const { term } = accepted.header;
    for (const voter of voters) this.tell(voter, this.response(voter, term, accepted, prepared));
  }

  suspects(voters: readonly NodeRef[], wanted: number): void {
    for (const voter of voters) this.tell(voter, this.suspect(voter, wanted));
  }

  /** All puppets ask for the term, so the core enters it. */
  enters(wanted: number): void {
    for (const id of this.ids) if (id !== this.self.id) this.suspects([id], wanted);
  }

  votes(voters: readonly NodeRef[], term: number, base: ElectionBase = this.genesisBase): void {
    for (const voter of voters) this.tell(voter, this.vote(voter, term, base));
  }

  /** The candidate of the term asks for votes. */
  asks(term: number, base: ElectionBase = this.genesisBase): void {
    this.tell(this.leaderOf(term), this.requestVote(this.leaderOf(term), term, base));
  }

  refuses(voter: NodeRef, term: number, certificate: Certificate): void {
    this.tell(voter, this.refusal(voter, term, certificate));
  }

  /** A puppet sends a Proof with a commit certificate. */
  shows(voter: NodeRef, commit: CommitCertificate): void {
    const term = { type: 'commit', certificate: commit } as const;
    this.tell(voter, this.body(voter, { kind: 'proof', body: { term, commit } }));
  }

  /** The puppet that was asked last answers a fetch. */
  serves(
    body: Partial<FetchedEntriesBody>,
    by: NodeRef | undefined = this.sentTo('fetch-entries').at(-1),
  ): void {
    if (by === undefined) throw new Error('nobody was asked');
    const whole = { entries: [], headers: [], leader: null, commit: null, ...body };
    this.tell(by, this.body(by, { kind: 'entries', body: whole }));
  }

  /**
   * Lets time pass. `answer` returns the answer to each fetch, or null for none. Its arguments are the peer, the first
   * index, and the head.
   */
  serving(
    ms: number,
    answer: (
      peer: NodeId,
      from: number,
      head: Position,
    ) => (Partial<FetchedEntriesBody> & { lateMs?: number }) | null,
    everyTick: (ms: number) => void = () => {},
  ): void {
    let seen = this.sentTo('fetch-entries').length;
    let due: readonly { atMs: number; peer: NodeId; body: Partial<FetchedEntriesBody> }[] = [];
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      everyTick(passed);
      this.tick();
      const fetches = this.history.filter(({ message }) => message.kind === 'fetch-entries');
      for (const { to: peer, message } of fetches.slice(seen)) {
        const { from, head } = (message as Message<'fetch-entries'>).body;
        const { lateMs = 0, ...body } = answer(peer, from, head) ?? { lateMs: Infinity };
        due = [...due, { atMs: passed + lateMs, peer, body }];
      }
      seen = fetches.length;
      for (const { atMs, peer, body } of due) if (atMs <= passed) this.serves(body, peer);
      due = due.filter(({ atMs }) => atMs > passed);
    }
  }
}

function placeOf(place: Entry | Position | null): Position {
  if (place === null) return NO_POSITION;
  return 'header' in place ? positionOf(place) : place;
}

function about<K extends 'vote' | 'vote-refusal' | 'request-vote'>(
  kind: K,
  term: number,
  { rank, position }: ElectionBase,
) {
  return { kind, epoch: EPOCH, term: term as Term, baseRank: rank, base: position };
}
