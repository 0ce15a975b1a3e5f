/**
 * Makes valid values of the model: keys, a configuration with its genesis, signers for every node, and entries,
 * certificates and bundles. Tests make invalid values from them by changing one thing.
 */
import { assert } from '../src/base/assert.ts';
import { fromHex, utf8 } from '../src/base/bytes.ts';
import type {
  ElectionBase,
  Certificate,
  SuspicionCertificate,
} from '../src/consensus/model/certificate.ts';
import {
  configurationOfEntry,
  chainHasher,
  headerKindOf,
  positionOf,
  type EntryContent,
  type Entry,
  type VoteBundle,
} from '../src/consensus/model/entry.ts';
import type { EntryHeader } from '../src/consensus/model/header.ts';
import {
  DEFAULT_PARAMETERS,
  GENESIS_DEFAULTS,
  type Configuration,
} from '../src/consensus/model/configuration.ts';
import { makeEntry } from '../scripts/sim/simulator/make-entry.ts';
import {
  ZERO_HASH,
  type ClusterId,
  type Epoch,
  type Hash,
  type LogIndex,
  type NodeId,
  type AppendEntriesSequence,
  type Term,
} from '../src/consensus/model/ids.ts';
import { NO_POSITION, type Position } from '../src/consensus/model/position.ts';
import { quorumSize } from '../src/consensus/model/quorum.ts';
import type { ClientRequest } from '../src/consensus/model/request.ts';
import type {
  AppendEntriesStatement,
  RequestStatement,
  ResponseStatement,
  Signed,
  VoteStatement,
} from '../src/consensus/model/statement.ts';
import { nativeDigest } from '../src/platform/native-crypto.ts';
import type { Ed25519 } from '../src/crypto/ed25519.ts';
import { EpochHistory } from '../src/crypto/epochs.ts';
import { Keyring } from '../src/crypto/keyring.ts';
import { makeClientSigner, makeSigner, type NodeSigner } from '../src/crypto/sign.ts';
import { encodeBody } from '../src/wire/body.ts';
import { deriveClientId } from '../src/wire/configuration.ts';
import { encodeEntryContent } from '../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../src/wire/request.ts';
import { fakeEd25519, testSecretKey } from '../scripts/sim/simulator/fake-ed25519.ts';
import { ProofVerifier } from '../scripts/sim/simulator/proof-verifier.ts';

export { fakeEd25519, testSecretKey };

/** The item at `i`, or from the end if `i` is negative. Fails if there is none. */
export function itemAt<T>(list: readonly T[], i: number): T {
  const value = list.at(i);
  assert(value !== undefined, `no item ${i} in a list of ${list.length}`);
  return value;
}

export function hex(text: string): Uint8Array {
  const bytes = fromHex(text);
  assert(bytes !== null, `not hexadecimal: ${text}`);
  return bytes;
}

export function nodeName(i: number): NodeId {
  return `n${String(i).padStart(2, '0')}` as NodeId;
}

export interface TestClusterOptions {
  readonly ed25519?: Ed25519;
  /** The default is n00, n01 … */
  readonly nameOf?: (i: number) => NodeId;
  readonly epoch?: number;
  /** The genesis of the epoch: its entry's index and term. */
  readonly genesis?: { readonly index: number; readonly term: number };
  /** The number of learners. They are the last nodes. */
  readonly learners?: number;
  /** The number of administrators, besides the clients alice and bob. */
  readonly administrators?: number;
  /** Changes the configuration. */
  readonly adapt?: (configuration: Configuration) => Configuration;
}

export type TestCluster = ReturnType<typeof makeTestCluster>;

const ADMINISTRATORS = ['carol', 'dora', 'emil'];

/** A cluster of `size` nodes with two clients and a genesis entry, and their signers and verifiers. */
export function makeTestCluster(size = 4, options: TestClusterOptions = {}) {
  const ed25519 = options.ed25519 ?? fakeEd25519;
  const clusterId = 'c1'.repeat(32) as ClusterId;
  const context = { clusterId, digest: nativeDigest, naming: chainHasher(nativeDigest) };
  const epoch = (options.epoch ?? 0) as Epoch;
  const nodes = Array.from({ length: size }, (_, i) => (options.nameOf ?? nodeName)(i));
  const secretKeys = new Map(nodes.map((id, i) => [id, testSecretKey(i)]));
  const administrators = ADMINISTRATORS.slice(0, options.administrators ?? 0);
  const clients = ['alice', 'bob', ...administrators].map((name, i) => {
    const secretKey = testSecretKey(1_000 + i);
    const publicKey = ed25519.publicKey(secretKey);
    const id = deriveClientId(publicKey, epoch, nativeDigest);
    return { id, name, publicKey, secretKey };
  });
  const voters = nodes.slice(0, size - (options.learners ?? 0));
  const plain: Configuration = {
    ...GENESIS_DEFAULTS,
    epoch,
    voters,
    standbys: nodes.slice(voters.length),
    members: nodes.map((id, i) => ({
      id,
      publicKey: ed25519.publicKey(testSecretKey(i)),
      address: `127.0.0.1:${7000 + i}`,
      nextKey: null,
    })),
    clients: clients.map(({ id, name, publicKey }) => ({
      id,
      name,
      publicKey,
      role: administrators.includes(name) ? ('admin' as const) : ('writer' as const),
      listed: epoch,
    })),
    parameters: DEFAULT_PARAMETERS,
  };
  const configuration = options.adapt?.(plain) ?? plain;
  const genesis = makeEntry(
    {
      index: (options.genesis?.index ?? 1) as LogIndex,
      epoch: Math.max(0, epoch - 1) as Epoch,
      term: (options.genesis?.term ?? 0) as Term,
      parent: ZERO_HASH,
      kind: 'configuration',
      timestamp: 1_000,
    },
    utf8('genesis'),
    { kind: 'configuration', configuration, reason: { type: 'genesis' } },
    nativeDigest,
  );
  const keyring = new Keyring({ configuration, genesis });
  /** `beginning`: the entry that begins the verifier's epoch. */
  const verifierOf = (beginning: Entry = genesis): ProofVerifier =>
    new ProofVerifier(
      {
        keyring: new Keyring({
          configuration: configurationOfEntry(beginning),
          genesis: beginning,
        }),
        clusterId,
        digest: nativeDigest,
        pastConfiguration: (past) => (past === epoch ? configuration : null),
      },
      { ed25519 },
    );
  const signer = (id: NodeId, secretKey?: Uint8Array): NodeSigner =>
    makeSigner(
      {
        self: id,
        secretKey: secretKey ?? secretKeys.get(id) ?? testSecretKey(9_999),
        clusterId,
        digest: nativeDigest,
      },
      { ed25519, encodeBody },
    );
  const signers = new Map(nodes.map((id) => [id, signer(id)]));
  return {
    ed25519,
    context,
    clusterId,
    epoch,
    nodes,
    clients,
    secretKeys,
    configuration,
    genesis,
    epochs: new EpochHistory(genesis),
    keyring,
    firstTerm: keyring.firstTerm,
    quorum: nodes.slice(0, quorumSize(size)),
    verifier: verifierOf(),
    makeVerifier: verifierOf,
    signer: (id: NodeId, secretKey?: Uint8Array): NodeSigner =>
      (secretKey === undefined ? signers.get(id) : null) ?? signer(id, secretKey),
  };
}

export interface EntryFields {
  readonly term?: number;
  readonly epoch?: number;
  readonly timestamp?: number;
  readonly index?: number;
  readonly parent?: Hash;
}

/** An entry above `parent`, by default with its epoch and term. */
export function entryOn(
  parent: { readonly header: EntryHeader; readonly hash: Hash },
  content: Exclude<EntryContent, { kind: 'malformed' }>,
  fields: EntryFields = {},
): Entry {
  const { header } = parent;
  return makeEntry(
    {
      index: (fields.index ?? header.index + 1) as LogIndex,
      epoch: (fields.epoch ?? header.epoch) as Epoch,
      term: (fields.term ?? header.term) as Term,
      parent: fields.parent ?? parent.hash,
      kind: headerKindOf(content),
      timestamp: fields.timestamp ?? header.timestamp + 1,
    },
    encodeEntryContent(content),
    content,
    nativeDigest,
  );
}

/** A signed request of one of the cluster's clients. */
export function requestOf(
  cluster: TestCluster,
  overrides: Partial<RequestStatement> & {
    readonly from?: number;
    readonly secretKey?: Uint8Array;
  } = {},
  commands: readonly Uint8Array[] = [utf8('put')],
): ClientRequest {
  const { from = 0, secretKey, ...fields } = overrides;
  const client = itemAt(cluster.clients, from);
  const statement: RequestStatement = {
    kind: 'client-request',
    client: client.id,
    first: 1n,
    count: commands.length,
    commandsDigest: nativeDigest(encodeCommands(commands)),
    acknowledged: 0n,
    ...fields,
  };
  const sign = makeClientSigner(
    {
      self: statement.client,
      secretKey: secretKey ?? client.secretKey,
      clusterId: cluster.clusterId,
    },
    cluster,
  );
  return makeRequest(statement, sign(statement), commands, cluster.context);
}

export function batchOf(
  ...requests: readonly ClientRequest[]
): Extract<EntryContent, { kind: 'batch' }> {
  return { kind: 'batch', requests };
}

/** A chain above the genesis: the first `term` entry of the epoch, then `count` batches. */
export function chainOf(cluster: TestCluster, count: number, term?: number): readonly Entry[] {
  const entries = [termEntryOn(cluster, cluster.genesis, term ?? cluster.firstTerm)];
  for (let i = 0; i < count; i++) {
    const request = requestOf(cluster, { first: BigInt(i + 1), acknowledged: BigInt(i) });
    entries.push(entryOn(itemAt(entries, -1), batchOf(request)));
  }
  return entries;
}

/**
 * The entry of E4, with the bundle of `term`, above `parent`. This is the genesis of the epoch, or the entry that
 * `base` proves.
 */
export function termEntryOn(
  cluster: TestCluster,
  parent: Entry,
  term: number,
  base: ElectionBase = cluster.keyring.genesis,
): Entry {
  return entryOn(
    parent,
    { kind: 'term', bundle: bundleOf(cluster, term, base) },
    { term, epoch: cluster.epoch },
  );
}

export function responseOf(
  cluster: TestCluster,
  voter: NodeId,
  term: number,
  accepted: Position,
  prepared: Position = NO_POSITION,
  epoch: number = cluster.epoch,
): Signed<ResponseStatement> {
  return cluster.signer(voter).sign({
    kind: 'append-entries-response',
    epoch: epoch as Epoch,
    term: term as Term,
    accepted,
    prepared,
  });
}

/**
 * N5: certifies that `chain[0]` is prepared or committed. The Response of voter i names `chain[reach[i]]`, by default
 * the last entry.
 */
export function certificateOf<Phase extends 'prepare' | 'commit'>(
  cluster: TestCluster,
  phase: Phase,
  chain: readonly Entry[],
  reach: readonly number[] = cluster.quorum.map(() => chain.length - 1),
): Certificate<Phase> {
  const first = itemAt(chain, 0);
  const responses = reach.map((at, i) => {
    const position = positionOf(itemAt(chain, at));
    return responseOf(
      cluster,
      itemAt(cluster.nodes, i),
      first.header.term,
      position,
      phase === 'commit' ? position : NO_POSITION,
    );
  });
  return { phase, headers: chain.map(({ header }) => header), hash: first.hash, responses };
}

export function voteOf(
  cluster: TestCluster,
  voter: NodeId,
  term: number,
  { rank, position }: ElectionBase,
): Signed<VoteStatement> {
  return cluster.signer(voter).sign({
    kind: 'vote',
    epoch: cluster.epoch,
    term: term as Term,
    baseRank: rank,
    base: position,
  });
}

export function bundleOf(
  cluster: TestCluster,
  term: number,
  base: ElectionBase = cluster.keyring.genesis,
  voters: readonly NodeId[] = cluster.quorum,
): VoteBundle {
  return { votes: voters.map((voter) => voteOf(cluster, voter, term, base)) };
}

export function suspicionOf(
  cluster: TestCluster,
  wanted: number,
  voters: readonly NodeId[] = cluster.quorum,
): SuspicionCertificate {
  return {
    suspects: voters.map((voter) =>
      cluster.signer(voter).sign({
        kind: 'suspect',
        epoch: cluster.epoch,
        wanted: wanted as Term,
        reason: 'silent',
      }),
    ),
  };
}

/** The leader's statement about a chain, from the parent of its first entry to its last entry. */
export function appendStatement(
  cluster: TestCluster,
  leader: NodeId,
  entries: readonly Entry[],
  overrides: Partial<AppendEntriesStatement> = {},
): Signed<AppendEntriesStatement> {
  const first = itemAt(entries, 0);
  const last = itemAt(entries, -1);
  return cluster.signer(leader).sign({
    kind: 'append-entries',
    epoch: cluster.epoch,
    term: last.header.term,
    previous: { index: (first.header.index - 1) as LogIndex, hash: first.header.parent },
    head: positionOf(last),
    sequence: 1 as AppendEntriesSequence,
    ...overrides,
  });
}
