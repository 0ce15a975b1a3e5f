/**
 * A cluster of Tangaroa's cores. It trusts signatures, hash chains and the quorums of certificates, which the tests of
 * the crypto module check.
 */
import { createHash } from 'node:crypto';
import { equalBytes } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Core, CoreDeps, Effect, PeerActivity } from '../../../src/consensus/core.ts';
import {
  certifiedPosition,
  certificateRankOf,
  type EpochProof,
} from '../../../src/consensus/model/certificate.ts';
import type { ConfigurationChange } from '../../../src/consensus/model/change.ts';
import {
  DEFAULT_PARAMETERS,
  GENESIS_DEFAULTS,
  epochOfCurrentKey,
  memberOf,
  type Configuration,
} from '../../../src/consensus/model/configuration.ts';
import {
  configurationOfEntry,
  chainHasher,
  createEntry,
  positionOf,
  endsEpoch,
  type Entry,
  type EntryHasher,
} from '../../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClientId,
  type ClusterId,
  type Epoch,
  type Hash,
  type LogIndex,
  type NodeId,
  type Term,
} from '../../../src/consensus/model/ids.ts';
import type {
  PeerMessageBody,
  FetchedEntriesBody,
  PeerMessage,
} from '../../../src/consensus/model/message.ts';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { signingBytes } from '../../../src/consensus/model/signing.ts';
import type { NodeStatement, Signed } from '../../../src/consensus/model/statement.ts';
import { createTangaroa } from '../../../src/consensus/tangaroa/core.ts';
import { CoreHarness, idOf, assumeVerified, type NodeRef, type SentMessage } from './cores.ts';
import type { TestNode } from './node.ts';

export { idOf, assumeVerified as trust };

const CLUSTER = 'c'.repeat(64) as ClusterId;

export function digest(bytes: Uint8Array): Hash {
  return createHash('sha256').update(bytes).digest('hex') as Hash;
}

export function makeConfiguration(nodes: number): Configuration {
  const ids = Array.from({ length: nodes }, (_, i) => idOf(i + 1));
  return {
    ...GENESIS_DEFAULTS,
    voters: ids,
    members: ids.map((id, i) => ({
      id,
      publicKey: new Uint8Array(32).fill(i + 1),
      address: `127.0.0.1:${7000 + i}`,
      nextKey: null,
    })),
    clients: [],
    parameters: DEFAULT_PARAMETERS,
  };
}

export function makeGenesisEntry(
  configuration: Configuration,
  naming: EntryHasher = chainHasher(digest),
): Entry {
  return createEntry(
    {
      index: 1 as LogIndex,
      epoch: 0 as Epoch,
      term: 0 as Term,
      parent: ZERO_HASH,
      kind: 'configuration',
      timestamp: 0,
    },
    new Uint8Array([1, 2, 3]),
    { kind: 'configuration', configuration, reason: { type: 'genesis' } },
    naming,
  );
}

/** A statement with a signature that only names its signer. No code here checks signature bytes. */
export function signAs<S extends NodeStatement>(signer: NodeId, statement: S): Signed<S> {
  return { signer, statement, signature: new Uint8Array(64) };
}

/** The dependencies that do not come from a node's disk. By default, a node knows of no later epoch. */
export type TestCoreDeps = Omit<CoreDeps, 'proofOf' | 'keySince' | 'knownEpochEnd'> &
  Partial<CoreDeps>;

export function depsOf(self: NodeId): TestCoreDeps {
  return {
    digest,
    // The requests are enough to identify a batch.
    encodeContent: (content) => {
      const requests = content.kind === 'batch' ? content.requests.map((one) => one.digest) : null;
      return new TextEncoder().encode(describe(requests ?? content));
    },
    sign: (statement) => signAs(self, statement),
    signBody: (body: PeerMessageBody): PeerMessage => {
      const bodyDigest = digest(new TextEncoder().encode(describe(body)));
      return { ...body, signed: signAs(self, { kind: body.kind, bodyDigest }) };
    },
  };
}

/** A value as text. Equal values have equal texts. */
function describe(value: unknown): string {
  return JSON.stringify(value, (_, field: unknown) => {
    if (typeof field === 'bigint') return `${field}n`;
    return field instanceof Uint8Array ? Buffer.from(field).toString('hex') : field;
  });
}

let requestCount = 0;

/** A new request of a client in each call, unless the caller gives its number. */
export function makeRequest(
  client = 'aa',
  first = BigInt(++requestCount),
  bytes = 100,
  salt = '',
): ClientRequest {
  const statement = {
    kind: 'client-request',
    client: client.repeat(32).slice(0, 64) as ClientId,
    first,
    count: 1,
    commandsDigest: digest(new TextEncoder().encode(`${first} ${salt}`)),
    acknowledged: first > 1n ? first - 1n : 0n,
  } as const;
  const whole = new Uint8Array(bytes);
  whole.set(new TextEncoder().encode(`${client} ${first} ${salt}`));
  return {
    statement,
    signature: new Uint8Array(64),
    commands: [new Uint8Array([1])],
    bytes: whole,
    digest: digest(signingBytes(CLUSTER, statement.client, statement)),
  };
}

export interface CoreOptions extends Pick<CoreDeps, 'awaitedBy'> {
  /** By default, small batches fill the window, which tests more of the rules. */
  readonly eagerEntries?: number;
  /** B6: by default, nodes do not check whether they are old copies. */
  readonly detectsRollback?: boolean;
}

/** Performs the host's tasks for Tangaroa's core: it reads the disk, and serves entries to other nodes. */
export abstract class TangaroaCoreHarness extends CoreHarness {
  readonly #options: CoreOptions;
  readonly #heard = new Map<NodeId, Map<NodeId, { lastHeardMs: number }>>();
  /** K6: nodes whose state came from peers, so that their log begins with its last entry. */
  readonly withoutLog = new Set<NodeId>();

  constructor(configuration: Configuration, genesis: Entry, options: CoreOptions = {}) {
    super(configuration, genesis);
    this.#options = options;
  }

  abstract depsOf(id: NodeId): TestCoreDeps;

  /** A node without a core is a traitor, whose links are up. */
  override heard({ id: to }: TestNode): PeerActivity {
    const heard = new Map(this.#heard.get(to));
    for (const from of this.ids)
      if (this.nodes.find(({ id }) => id === from)?.up !== false && this.isLinked(from, to))
        heard.set(from, { lastHeardMs: this.now.monotonicMs });
    this.#heard.set(to, heard);
    return heard;
  }

  makeCore({ id, publicKey, disk }: TestNode, recovered: RecoveredState): Core {
    const configuration = configurationOfEntry(recovered.genesis);
    const history = [this.genesis, ...disk.proofs.map(({ entry }) => entry)].map(
      configurationOfEntry,
    );
    const { eagerEntries = limits.window, detectsRollback = false, ...given } = this.#options;
    const listed = memberOf(configuration, id)?.publicKey;
    // G4: a node votes only with the listed key.
    const votes = publicKey === null || (listed !== undefined && equalBytes(listed, publicKey));
    return createTangaroa(
      { self: id, configuration, eagerEntries, detectsRollback, votes, holdsNextVotingKey: true },
      {
        knownEpochEnd: () => null,
        ...this.depsOf(id),
        ...given,
        keySince: (node) => epochOfCurrentKey(history, node),
        proofOf: (epoch) => disk.proofs[epoch - 1] ?? null,
      },
      recovered,
      this.now,
    );
  }

  recover({ id, disk, applied }: TestNode): RecoveredState {
    const genesis = disk.proofs.at(-1)?.entry ?? this.genesis;
    const { epoch } = configurationOfEntry(genesis);
    const chain = [this.genesis, ...applied];
    // G6: see `recoverLog`.
    const last = chain.at(-1) as Entry;
    if (this.withoutLog.has(id)) chain.splice(0, chain.length - 1);
    else if (endsEpoch(last) && last.header.index > genesis.header.index) chain.pop();
    const committed = positionOf(chain.at(-1) as Entry);
    const { term, accepted, prepared, commit } = disk;
    const isOurs = commit !== null && certificateRankOf(commit).epoch === epoch;
    return {
      genesis,
      term: term?.epoch === epoch ? term : null,
      accepted: accepted?.epoch === epoch ? accepted : null,
      prepared: prepared !== null && certificateRankOf(prepared).epoch === epoch ? prepared : null,
      commit: isOurs && certifiedPosition(commit).index <= committed.index ? commit : null,
      committed,
      applied: last.header.index,
      recent: chain.map(({ header, hash }) => ({ header, hash })),
      tail: [...disk.entries.values()]
        .filter((entry) => entry.header.index > committed.index)
        .sort((a, b) => a.header.index - b.header.index),
      evidence: disk.evidence,
      vote: null,
    };
  }

  serve(
    { id, applied, disk }: TestNode,
    effect: Extract<Effect, { type: 'answer' | 'serve' | 'load' }>,
  ): readonly Effect[] {
    if (effect.type === 'load') throw new Error('this core loads nothing: plain Raft does');
    const send = (body: FetchedEntriesBody, after: number | null = null): readonly Effect[] => {
      const message = this.depsOf(id).signBody({ kind: 'entries', body });
      return [{ type: 'send', to: effect.to, message, after }];
    };
    if (effect.type === 'answer') return send(effect.body, effect.after);
    const { from, proof } = effect;
    const upTo = (last: number): readonly Entry[] =>
      applied.filter(({ header: { index } }) => index >= from && index <= last);
    const ended = disk.proofs.find(({ entry }) => entry.header.index >= from);
    if (ended !== undefined) return send(provenBy(ended, upTo(ended.entry.header.index)));
    if (proof === null) return [];
    const { committed, ...proven } = proof;
    return send({ entries: upTo(committed.index), ...proven });
  }
}

/** G5: the proof that ended an epoch also proves the entries of that epoch. */
function provenBy(proof: EpochProof, entries: readonly Entry[]): FetchedEntriesBody {
  const { entry, headers, certificate } = proof;
  const [certified] = certificate.headers;
  const isAbove = certified !== undefined && certified.index > entry.header.index;
  return {
    entries,
    headers: isAbove ? [...headers, certified] : [],
    leader: null,
    commit: certificate,
  };
}

export class TangaroaTestCluster extends TangaroaCoreHarness {
  constructor(size = 4, options: CoreOptions = {}, parameters = DEFAULT_PARAMETERS) {
    const configuration = { ...makeConfiguration(size), parameters };
    super(configuration, makeGenesisEntry(configuration), options);
    for (const id of configuration.voters) this.join(id);
  }

  depsOf(id: NodeId): TestCoreDeps {
    return depsOf(id);
  }

  receive(node: TestNode, { from, message }: SentMessage): void {
    const { now } = this;
    const { statement } = message.signed;
    // A verifier checks this first, and also refuses a Ready from a removed node.
    const isListed = memberOf(node.configuration, from) !== null;
    const isOther = 'epoch' in statement && statement.epoch !== node.configuration.epoch;
    if (isOther || (statement.kind === 'ready' && !isListed))
      node.step({ type: 'other-epoch', now, from, epoch: statement.epoch });
    else node.step({ type: 'received', now, from, message: assumeVerified(message) });
  }

  override propose(to: NodeRef, request: ClientRequest = makeRequest()): Hash {
    return super.propose(to, request);
  }

  /** D1, G4: gives a new key to a node that lost its log. */
  renew(name: NodeRef, publicKey: Uint8Array): void {
    this.nodes = this.nodes.filter(({ id }) => id !== idOf(name));
    this.join(name, publicKey);
  }

  /** G3: an administrator hands a change to a node. */
  change(to: NodeRef, change: ConfigurationChange): void {
    this.node(to).step({ type: 'change', now: this.now, change: assumeVerified(change) });
    this.node(to).step({ type: 'drained', now: this.now });
  }
}
