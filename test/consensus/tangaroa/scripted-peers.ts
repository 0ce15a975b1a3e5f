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
} from '../../../src/consensus/model/certificate.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import { leaderRotation } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { ResponseStatement } from '../../../src/consensus/model/statement.ts';
import { idOf, makeRequest, trust } from '../../../scripts/lib/cores/cluster.ts';
import { TICK_MS, type NodeRef } from '../../../scripts/lib/cores/cores.ts';
import {
  PeerMessageBuilder,
  toPosition,
  type AppendEntriesOverrides,
  type PeerMessageKind,
  type PeerMessageOfKind,
} from './message-builder.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;

export class ScriptedPeers extends PeerMessageBuilder {
  /** The node with a core. */
  readonly self: TestNode;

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
    if (!this.wants(message, idOf(from))) return;
    const used = this.self.core.trim?.(message) ?? message;
    this.step({ type: 'received', from: idOf(from), message: trust(used) });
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
  sent<K extends PeerMessageKind>(kind: K): readonly PeerMessageOfKind<K>[] {
    const messages = this.history.filter(({ message }) => message.kind === kind);
    return [...new Set(messages.map(({ message }) => message as PeerMessageOfKind<K>))];
  }

  /** The receivers of the messages of a kind, with repetitions. */
  sentTo(kind: PeerMessageKind): readonly NodeId[] {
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

  // The actions of the puppets.

  leaderOf(term: number): NodeId {
    const order = leaderRotation(this.configuration);
    return order[(term - 1) % order.length] as NodeId;
  }

  /** The leader of the last entry's term proposes these. */
  appends(entries: readonly Entry[], options: AppendEntriesOverrides = {}): void {
    const { term } = entries.at(-1)!.header;
    this.tell(this.leaderOf(term), this.append(this.leaderOf(term), term, entries, options));
  }

  /** The leader of the present term sends AppendEntries without entries. */
  heartbeats(head: Entry | Position, options: AppendEntriesOverrides = {}): void {
    const { term } = this.status;
    const said = { head: toPosition(head), ...options };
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
    let seen = this.history.length;
    let due: readonly { atMs: number; peer: NodeId; body: Partial<FetchedEntriesBody> }[] = [];
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      everyTick(passed);
      this.tick();
      const fetches = this.history
        .slice(seen)
        .filter(({ message }) => message.kind === 'fetch-entries');
      for (const { to: peer, message } of fetches) {
        const { from, head } = (message as PeerMessageOfKind<'fetch-entries'>).body;
        const { lateMs = 0, ...body } = answer(peer, from, head) ?? { lateMs: Infinity };
        due = [...due, { atMs: passed + lateMs, peer, body }];
      }
      seen = this.history.length;
      for (const { atMs, peer, body } of due) if (atMs <= passed) this.serves(body, peer);
      due = due.filter(({ atMs }) => atMs > passed);
    }
  }
}
