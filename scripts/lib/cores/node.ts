/** One core of either protocol, with its disk. The cluster (`cores.ts`) creates the core, and delivers its messages. */
import type { Core, Effect, FinishedRequest, CoreInput } from '../../../src/consensus/core.ts';
import type {
  Certificate,
  CommitCertificate,
  EpochProof,
} from '../../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { EvidenceBody } from '../../../src/consensus/model/equivocation.ts';
import type {
  AcceptedPositionRecord,
  RecoveredState,
  StoreRecord,
  TermRecord,
  RaftVoteRecord,
} from '../../../src/consensus/model/record.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { CoreHarness } from './cores.ts';

type Of<T extends Effect['type'], M = PeerMessage> = Extract<Effect<M>, { type: T }>;

/** The data that survives a crash: the newest record of each kind, and all entries, evidence and proofs. */
export class TestNodeDisk {
  term: TermRecord | null = null;
  accepted: AcceptedPositionRecord | null = null;
  vote: RaftVoteRecord | null = null;
  prepared: Certificate | null = null;
  commit: CommitCertificate | null = null;
  readonly entries = new Map<Hash, Entry>();
  readonly evidence: EvidenceBody[] = [];
  /** G5: the proofs of epoch 1 and later ones. */
  readonly proofs: EpochProof[] = [];

  write(record: StoreRecord): void {
    switch (record.type) {
      case 'entry':
        return void this.entries.set(record.entry.hash, record.entry);
      case 'drop':
        return void this.entries.delete(record.position.hash);
      case 'term':
      case 'accepted':
      case 'vote':
        return void Object.assign(this, { [record.type]: record.record });
      case 'prepared':
      case 'commit':
        return void Object.assign(this, { [record.type]: record.certificate });
      case 'evidence':
        return void this.evidence.push(record.body);
      case 'epoch':
        return void this.proofs.push(record.proof);
      case 'base':
      case 'halt':
        throw new Error(`a core writes no ${record.type} record: its host does`);
    }
  }
}

export class TestNode<
  M extends { readonly kind: string } = PeerMessage,
  C extends Core<M> = Core<M>,
> {
  readonly id: NodeId;
  /** G4: the node's only key, if it is not the listed one. */
  readonly publicKey: Uint8Array | null;
  readonly disk = new TestNodeDisk();
  /** The entries that the state machine got. */
  applied: Entry[] = [];
  core!: C;
  up = true;
  /** While this is false, writes wait, and nothing becomes durable. */
  writes = true;
  readonly reports: string[] = [];
  /** The code and the message with which the node stopped. */
  halted: string | null = null;
  lastWords = '';
  readonly repeated: ClientRequest[] = [];
  readonly overloaded: ClientRequest[] = [];
  readonly readIndexes: Of<'read-index'>['index'][] = [];
  /** C7: the prepared entries, for early replies. */
  readonly prepared: Of<'prepared'>[] = [];
  readonly #cluster: CoreHarness<M, C>;
  #pending: Of<'store'>[] = [];
  #held: Of<'send', M>[] = [];
  /** G6: the next core starts from this state, once the writes of the previous core are durable. */
  #successor: RecoveredState | null = null;

  constructor(id: NodeId, cluster: CoreHarness<M, C>, publicKey: Uint8Array | null = null) {
    this.id = id;
    this.publicKey = publicKey;
    this.#cluster = cluster;
  }

  start(): void {
    this.up = true;
    this.writes = true;
    this.#pending = [];
    this.#held = [];
    this.#successor = null;
    const recovered = this.#cluster.recover(this);
    this.#cluster.started?.(this, recovered);
    this.#begin(recovered);
  }

  #begin(recovered: RecoveredState): void {
    this.core = this.#cluster.makeCore(this, recovered);
    this.step({ type: 'tick', now: this.#cluster.now });
  }

  /**
   * Loses everything that was not durable. The first `written` pending writes become durable, but the core does not
   * learn this.
   */
  crash(written = 0): void {
    for (const { records } of this.#pending.slice(0, written)) this.#write(records);
    this.up = false;
  }

  get configuration(): Configuration {
    return configurationOfEntry(this.disk.proofs.at(-1)?.entry ?? this.#cluster.genesis);
  }

  /** The digests of the requests that the state machine got, in order. */
  get ordered(): readonly Hash[] {
    return this.applied.flatMap(({ content }) =>
      content.kind === 'batch' ? content.requests.map((request) => request.digest) : [],
    );
  }

  step(input: CoreInput<M>): void {
    if (!this.up) return;
    this.carryOut(this.core.step(input));
    if (this.writes) this.flush();
  }

  /** Makes every waiting write durable. */
  flush(): void {
    while (this.up && this.#pending.length > 0) {
      const stored = this.#pending;
      this.#pending = [];
      for (const { records } of stored) this.#write(records);
      const { ticket } = stored.at(-1) as Of<'store'>;
      const ready = this.#held.filter(({ after }) => (after ?? 0) <= ticket);
      this.#held = this.#held.filter(({ after }) => (after ?? 0) > ticket);
      for (const { to, message, except } of ready) this.#cluster.post(this.id, to, message, except);
      if (this.#successor !== null) {
        const recovered = this.#successor;
        this.#successor = null;
        this.#held = [];
        return this.#begin({ ...recovered, applied: recovered.committed.index });
      }
      this.carryOut(this.core.step({ type: 'stored', now: this.#cluster.now, ticket }));
    }
  }

  #write(records: readonly StoreRecord[]): void {
    for (const record of records) this.disk.write(record);
    this.#cluster.stored?.(this, records);
  }

  /** Carries out the effects of the core, in order. */
  carryOut(effects: readonly Effect<M>[]): void {
    for (const effect of effects) {
      this.#cluster.watch?.(this, effect);
      this.#perform(effect);
    }
  }

  #perform(effect: Effect<M>): void {
    switch (effect.type) {
      case 'store':
        return void this.#pending.push(effect);
      case 'send':
        if (effect.after !== null) return void this.#held.push(effect);
        return this.#cluster.post(this.id, effect.to, effect.message, effect.except);
      case 'apply':
        return this.#apply(effect.entries);
      case 'answer':
      case 'serve':
      case 'load':
        return this.carryOut(this.#cluster.serve(this, effect));
      case 'prepared':
        return void this.prepared.push(effect);
      case 'repeated':
      case 'overloaded':
        return void this[effect.type].push(effect.request);
      case 'read-index':
        return void this.readIndexes.push(effect.index);
      case 'look-up':
        // This node has no sessions. `calm.test.ts` tests the lookup.
        return;
      case 'report':
        // The host adds the name of the reporting node under this key.
        if ('node' in effect.detail)
          throw new Error(`${effect.code} names another node as its own`);
        return void this.reports.push(effect.code);
      case 'succeed':
        return void (this.#successor = effect.recovered);
      case 'slow-leader-replaced':
        return void this.reports.push(effect.type);
      case 'settled':
        return;
      case 'halt':
        this.halted = effect.code;
        this.lastWords = effect.text;
    }
  }

  #apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.applied.push(entry);
      this.#cluster.applied(this, entry);
      const { index } = entry.header;
      const now = this.#cluster.now;
      this.carryOut(this.core.step({ type: 'applied', now, index, executed: executedOf(entry) }));
    }
  }
}

/** The state machine's report about an entry's requests, all of them executed. */
function executedOf({ header, content }: Entry): readonly FinishedRequest[] {
  const requests = content.kind === 'batch' ? content.requests : [];
  return requests.map(({ statement, digest: requestDigest }) => ({
    client: statement.client,
    requestDigest,
    first: statement.first,
    count: statement.count,
    index: header.index,
    floor: statement.acknowledged,
  }));
}
