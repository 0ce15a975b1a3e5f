/** Plays all voters and clients of a cluster, and signs the entries, certificates and proofs that they would sign. */
import { ByteWriter } from '../../src/base/writer.ts';
import {
  electionBaseOf,
  type CommitCertificate,
  type EpochProof,
} from '../../src/consensus/model/certificate.ts';
import {
  leaveJointConfiguration,
  nextVotingKey,
  type EpochChangeReason,
} from '../../src/consensus/model/change.ts';
import {
  memberOf,
  type ClientRecord,
  type Configuration,
  type Member,
} from '../../src/consensus/model/configuration.ts';
import {
  configurationOfEntry,
  createEntry,
  headerKindOf,
  positionOf,
  type Entry,
  type EntryContent,
  type HashedHeader,
} from '../../src/consensus/model/entry.ts';
import type { Epoch, LogIndex, NodeId, PublicKey, Term } from '../../src/consensus/model/ids.ts';
import { quorumSize } from '../../src/consensus/model/quorum.ts';
import type { StoreRecord, TermRecord } from '../../src/consensus/model/record.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type { NodeStatement, Signed } from '../../src/consensus/model/statement.ts';
import { Keyring } from '../../src/crypto/keyring.ts';
import { makeClientSigner, type NodeSigner } from '../../src/crypto/sign.ts';
import {
  bestNativeEd25519,
  nativeDigest as digest,
  secureRandomBytes,
} from '../../src/platform/native-crypto.ts';
import type { GeneratedCluster } from '../../src/storage/cluster-files.ts';
import { configurationDigest } from '../../src/wire/change.ts';
import { deriveClientId } from '../../src/wire/configuration.ts';
import { createWireContext, type WireContext } from '../../src/wire/context.ts';
import { encodeEntryContent } from '../../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { makeEvidence, signerOf } from '../support/valid-evidence.ts';

const ed25519 = bestNativeEd25519();

export class History {
  readonly context: WireContext;
  readonly proofs: EpochProof[] = [];
  /** What a node would have stored since the caller last emptied this list. */
  readonly records: StoreRecord[] = [];
  configuration: Configuration;
  last: HashedHeader;
  /** The time between two entries. */
  paceMs = 0;
  #beginning: Entry;
  #term: TermRecord | null = null;
  #commit: CommitCertificate | null = null;
  #sessions = 0;
  #sequence = 0n;
  readonly #secrets = new Map<string, Uint8Array>();

  constructor({ genesis, nodes, clients, own }: GeneratedCluster) {
    this.context = createWireContext(genesis, digest);
    this.configuration = genesis.configuration;
    this.last = this.#beginning = genesis.entry;
    for (const { secretKey } of [...nodes, ...clients, ...own]) this.newKey(secretKey);
  }

  newKey(secretKey = secureRandomBytes(32)): PublicKey {
    const publicKey = ed25519.publicKey(secretKey);
    this.#secrets.set(digest(publicKey), secretKey);
    return publicKey;
  }

  secretOf(publicKey: PublicKey): Uint8Array {
    return this.#secrets.get(digest(publicKey))!;
  }

  /** A client for the next configuration. */
  newClient(name: string): ClientRecord {
    const [publicKey, listed] = [this.newKey(), (this.configuration.epoch + 1) as Epoch];
    return {
      id: deriveClientId(publicKey, listed, digest),
      name,
      publicKey,
      role: 'writer',
      listed,
    };
  }

  configurationOf(epoch: Epoch): Configuration {
    return configurationOfEntry(this.proofs[epoch - 1]!.entry);
  }

  client(name: string): ClientRecord {
    return this.configuration.clients.find((each) => each.name === name)!;
  }

  member(id: NodeId): Member {
    return memberOf(this.configuration, id)!;
  }

  signedByQuorum<S extends NodeStatement>(statement: S): readonly Signed<S>[] {
    const { voters } = this.configuration;
    return voters.slice(0, quorumSize(voters.length)).map((id) => this.#signer(id).sign(statement));
  }

  /** Passes over entries and terms that nobody keeps. The next entry must be a change, whose proof needs no parent. */
  skip(count: number): void {
    const { header, hash } = this.last;
    const [index, term] = [(header.index + count) as LogIndex, (header.term + count) as Term];
    this.last = { header: { ...header, index, term }, hash };
  }

  /** E4: elects the next leader, and commits its first entry. */
  elect(): void {
    const { configuration } = this;
    const { epoch } = configuration;
    const term = (this.last.header.term + 1) as Term;
    const lock =
      this.#commit === null
        ? new Keyring(this.#beginning).epochStart
        : electionBaseOf(this.#commit);
    const vote = { kind: 'vote', epoch, term, baseRank: lock.rank, base: lock.position } as const;
    const bundle = { votes: this.signedByQuorum(vote) };
    this.#term = { epoch, term, proof: { type: 'bundle', bundle }, lock };
    this.commit({ kind: 'term', bundle }, term);
  }

  /** Appends an entry with a commit certificate of its own, as after a quiet second. */
  commit(
    content: Exclude<EntryContent, { kind: 'malformed' }>,
    term = this.last.header.term,
  ): Entry {
    const { epoch } = this.configuration;
    const { header, hash: parent } = this.last;
    const index = (header.index + 1) as LogIndex;
    const timestamp = header.timestamp + this.paceMs;
    const fields = { index, epoch, term, parent, kind: headerKindOf(content), timestamp };
    const entry = createEntry(fields, encodeEntryContent(content), content, this.context.naming);
    const position = positionOf(entry);
    const kind = 'append-entries-response';
    const responses = this.signedByQuorum({
      kind,
      epoch,
      term,
      accepted: position,
      prepared: position,
    });
    this.#commit = { phase: 'commit', headers: [entry.header], hash: entry.hash, responses };
    this.records.push({ type: 'entry', entry }, { type: 'commit', certificate: this.#commit });
    this.last = entry;
    return entry;
  }

  get certificate(): CommitCertificate {
    return this.#commit!;
  }

  /** D1: what a voter has promised after the last entry. */
  get promises(): readonly StoreRecord[] {
    const { epoch, term } = this.last.header;
    const accepted = {
      epoch,
      term,
      position: positionOf(this.last),
      highestAbandonedIndex: 0 as LogIndex,
    };
    return [
      { type: 'term', record: this.#term! },
      { type: 'accepted', record: accepted },
      { type: 'prepared', certificate: { ...this.certificate, phase: 'prepare' } },
    ];
  }

  /** C2: the first request of a new process of this client, or else the next one of the last process. */
  request(
    { id, publicKey }: ClientRecord,
    commands: readonly Uint8Array[],
    isNewProcess: boolean,
  ): ClientRequest {
    if (isNewProcess) this.#sessions++;
    const first = this.#sequence + 1n;
    this.#sequence += BigInt(commands.length);
    const statement = {
      kind: 'client-request',
      client: id,
      session: digest(new ByteWriter(8).u53(this.#sessions).finish()).slice(0, 16),
      first,
      count: commands.length,
      commandsDigest: digest(encodeCommands(commands)),
      acknowledged: first - 1n,
    } as const;
    return makeRequest(
      statement,
      this.#clientSigner({ id, publicKey })(statement),
      commands,
      this.context,
    );
  }

  /** G3: a change that the client `admin` signs. */
  change(fields: Partial<Configuration>): void {
    const next = {
      ...this.configuration,
      ...fields,
      epoch: (this.configuration.epoch + 1) as Epoch,
    };
    const admin = this.client('admin');
    const signed = configurationDigest(next, digest);
    const signature = this.#clientSigner(admin)({ kind: 'change', configurationDigest: signed });
    this.#endEpoch(next, {
      type: 'signed',
      digest: signed,
      signatures: [{ client: admin.id, signature }],
    });
  }

  /** G7: the next voters are ready, and take over. */
  completeChange(): void {
    const { epoch, target } = this.configuration;
    const { index: committed, timestamp } = this.last.header;
    const statement = {
      kind: 'ready',
      epoch,
      committed,
      linked: true,
      timeMs: timestamp + this.paceMs,
    } as const;
    const ready = target!.map((id) =>
      this.#signer(id, nextVotingKey(this.member(id))).sign(statement),
    );
    this.#endEpoch(leaveJointConfiguration(this.configuration, target![0]!), {
      type: 'ready',
      ready,
    });
  }

  /** V1: a voter contradicts itself at `count` indexes. */
  equivocate(id: NodeId, count: number): void {
    const { term, index } = this.last.header;
    const { epoch } = this.configuration;
    for (let at = 1; at <= count; at++) {
      const body = makeEvidence(id, this.#signer(id), { epoch, term: term + 1, index: index + at });
      this.records.push({ type: 'evidence', body });
    }
  }

  #endEpoch(configuration: Configuration, reason: EpochChangeReason): void {
    const entry = this.commit({ kind: 'configuration', configuration, reason });
    const proof = { entry, headers: [], certificate: this.certificate };
    this.proofs.push(proof);
    this.records.push({ type: 'epoch', proof });
    this.configuration = configuration;
    this.#beginning = entry;
    this.#commit = null;
  }

  #signer(self: NodeId, publicKey = this.member(self).publicKey): NodeSigner {
    const { clusterId } = this.context;
    return signerOf({ self, secretKey: this.secretOf(publicKey), clusterId }, ed25519);
  }

  #clientSigner({ id: self, publicKey }: Pick<ClientRecord, 'id' | 'publicKey'>) {
    const { clusterId } = this.context;
    return makeClientSigner({ self, secretKey: this.secretOf(publicKey), clusterId }, { ed25519 });
  }
}
