/**
 * Makes arbitrary values of the model for property tests. Those for messages are in `arbitrary-messages.ts`.
 *
 * The values are well formed, so that codecs accept them, but their signatures are random bytes, and their hashes link
 * nothing. Tests that need valid values sign them, as in `fixtures-crypto.ts`.
 */
import fc, { type Arbitrary } from 'fast-check';
import { toHex } from '../src/base/bytes.ts';
import { limits } from '../src/base/limits.ts';
import {
  electionBaseOf,
  type ElectionBase,
  type Certificate,
  type EpochProof,
  type SuspicionCertificate,
} from '../src/consensus/model/certificate.ts';
import {
  chainHasher,
  headerKindOf,
  type EntryContent,
  type Entry,
  type VoteBundle,
} from '../src/consensus/model/entry.ts';
import { ENTRY_KINDS, hashHeader, type EntryHeader } from '../src/consensus/model/header.ts';
import type { ConfigurationChange } from '../src/consensus/model/change.ts';
import {
  DEFAULT_PARAMETERS,
  type Configuration,
  type ProtocolParameters,
} from '../src/consensus/model/configuration.ts';
import type { EvidenceBody, ConflictingStatement } from '../src/consensus/model/equivocation.ts';
import { makeEntry } from '../scripts/sim/simulator/make-entry.ts';
import type {
  ClientId,
  ClusterId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  PublicKey,
  AppendEntriesSequence,
  Signature,
  Term,
} from '../src/consensus/model/ids.ts';
import type { Position, CertificateRank } from '../src/consensus/model/position.ts';
import type { ClientRequest } from '../src/consensus/model/request.ts';
import {
  SUSPECT_REASONS,
  type AppendEntriesStatement,
  type NodeStatement,
  type ReadyToVoteStatement,
  type RequestVoteStatement,
  type ResponseStatement,
  type Signed,
  type SilentVoterStatement,
  type SuspectStatement,
  type TransferLeadershipStatement,
  type VoteRefusalStatement,
  type VoteStatement,
} from '../src/consensus/model/statement.ts';
import { nativeDigest } from '../src/platform/native-crypto.ts';
import { configurationDigest, type NextConfiguration } from '../src/wire/change.ts';
import type { Role } from '../src/base/role.ts';
import { deriveClientId } from '../src/wire/configuration.ts';
import type { WireContext } from '../src/wire/context.ts';
import { encodeEntryContent } from '../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../src/wire/request.ts';

/** The cluster that the generated values belong to, and the hash function for them. */
export const context: WireContext = {
  clusterId: 'c1'.repeat(32) as ClusterId,
  digest: nativeDigest,
  naming: chainHasher(nativeDigest),
};

/** The maximum number of bytes in a blob, and of items in a list. It is enough to test each layout, and fast. */
const BLOB = 40;
const LIST = 4;

export const bytes = (maxLength: number = BLOB): Arbitrary<Uint8Array> =>
  fc.uint8Array({ maxLength });
const exactly = (length: number): Arbitrary<Uint8Array> =>
  fc.uint8Array({ minLength: length, maxLength: length });
/** `length` random bytes in hexadecimal. */
export const hex = (length: number): Arbitrary<string> => exactly(length).map(toHex);

export const hash: Arbitrary<Hash> = hex(32).map((text) => text as Hash);
export const clientId: Arbitrary<ClientId> = hex(32).map((text) => text as ClientId);
export const signature: Arbitrary<Signature> = exactly(64);
export const nodeId: Arbitrary<NodeId> = fc
  .stringMatching(/^[a-z0-9]([a-z0-9-]{0,6}[a-z0-9])?$/u)
  .map((text) => text as NodeId);

/** Small numbers make collisions likely, and large ones test the width of the encoding. */
const number = fc.oneof(fc.nat({ max: 5 }), fc.maxSafeNat());
export const epoch: Arbitrary<Epoch> = number.map((value) => value as Epoch);
export const term: Arbitrary<Term> = fc
  .oneof(fc.nat({ max: 5 }), fc.nat({ max: limits.termMax }))
  .map((value) => value as Term);
export const index: Arbitrary<LogIndex> = number.map((value) => value as LogIndex);
const sequence: Arbitrary<AppendEntriesSequence> = number.map(
  (value) => value as AppendEntriesSequence,
);
export const u64: Arbitrary<bigint> = fc.bigInt({ min: 0n, max: (1n << 64n) - 1n });

export const position: Arbitrary<Position> = fc.record({ index, hash });
export const rank: Arbitrary<CertificateRank> = fc.record({ epoch, term, index });

const kind = <K extends string>(name: K): Arbitrary<K> => fc.constant(name);

export const appendEntriesStatement: Arbitrary<AppendEntriesStatement> = fc.record({
  kind: kind('append-entries'),
  epoch,
  term,
  previous: position,
  head: position,
  sequence,
});
export const responseStatement: Arbitrary<ResponseStatement> = fc.record({
  kind: kind('append-entries-response'),
  epoch,
  term,
  accepted: position,
  prepared: position,
});
export const suspectStatement: Arbitrary<SuspectStatement> = fc.record({
  kind: kind('suspect'),
  epoch,
  wanted: term,
  reason: fc.constantFrom(...SUSPECT_REASONS),
});
const base = { epoch, term, baseRank: rank, base: position };
export const requestVoteStatement: Arbitrary<RequestVoteStatement> = fc.record({
  kind: kind('request-vote'),
  ...base,
});
export const voteStatement: Arbitrary<VoteStatement> = fc.record({ kind: kind('vote'), ...base });
export const voteRefusalStatement: Arbitrary<VoteRefusalStatement> = fc.record({
  kind: kind('vote-refusal'),
  ...base,
});
export const readyStatement: Arbitrary<ReadyToVoteStatement> = fc.record({
  kind: kind('ready'),
  epoch,
  committed: index,
  linked: fc.boolean(),
  timeMs: number,
});
export const silentStatement: Arbitrary<SilentVoterStatement> = fc.record({
  kind: kind('silent'),
  epoch,
  node: nodeId,
  timeMs: number,
});
export const transferStatement: Arbitrary<TransferLeadershipStatement> = fc.record({
  kind: kind('transfer-leadership'),
  epoch,
  term,
  wanted: term,
});

export function signed<S extends NodeStatement>(statement: Arbitrary<S>): Arbitrary<Signed<S>> {
  return fc.record({ signer: nodeId, statement, signature });
}

/** One to four signatures, signers ascending. */
export function signatures<S extends NodeStatement>(
  statement: Arbitrary<S>,
): Arbitrary<readonly Signed<S>[]> {
  return fc
    .uniqueArray(signed(statement), { minLength: 1, maxLength: LIST, selector: (s) => s.signer })
    .map((list) => list.sort((a, b) => (a.signer < b.signer ? -1 : 1)));
}

export const header: Arbitrary<EntryHeader> = fc.record({
  index,
  epoch,
  term,
  parent: hash,
  kind: fc.constantFrom(...ENTRY_KINDS),
  timestamp: number,
  payloadDigest: hash,
});
export const headers: Arbitrary<readonly EntryHeader[]> = fc.array(header, { maxLength: LIST });

export function certificate<P extends Certificate['phase']>(phase: P): Arbitrary<Certificate<P>> {
  return fc
    .record({
      headers: fc.array(header, { minLength: 1, maxLength: LIST }),
      responses: signatures(responseStatement),
    })
    .map(({ headers: list, responses }) => {
      const first = hashHeader(list[0] as EntryHeader, context.digest);
      return { phase, headers: list, hash: first, responses };
    });
}
export const anyCertificate: Arbitrary<Certificate> = fc.oneof(
  certificate('prepare'),
  certificate('commit'),
);
export const suspicion: Arbitrary<SuspicionCertificate> = fc.record({
  suspects: signatures(suspectStatement),
});
export const bundle: Arbitrary<VoteBundle> = fc.record({ votes: signatures(voteStatement) });
export const baseValue: Arbitrary<ElectionBase> = fc.oneof(
  anyCertificate.map(electionBaseOf),
  fc.record({ rank, position, certificate: fc.constant(null) }),
);

/** A request that can be decoded. Its signature is invalid. */
export const request: Arbitrary<ClientRequest> = fc
  .record({
    client: clientId,
    session: fc.option(fc.uint8Array({ minLength: 8, maxLength: 8 }).map(toHex), {
      nil: undefined,
    }),
    first: fc.bigInt({ min: 1n, max: (1n << 64n) - 300n }),
    acknowledged: u64,
    signature,
    commands: fc.array(bytes(), { minLength: 1, maxLength: LIST }),
  })
  .map(({ session, signature: claimed, commands, ...numbers }) => {
    const commandsDigest = context.digest(encodeCommands(commands));
    const named = session === undefined ? {} : { session };
    return makeRequest(
      { kind: 'client-request', ...numbers, ...named, count: commands.length, commandsDigest },
      claimed,
      commands,
      context,
    );
  });

const parameters: Arbitrary<ProtocolParameters> = fc.record({
  heartbeatIntervalMs: fc.integer({ min: 1, max: 1_000 }),
  electionTimeoutMs: fc.integer({ min: 2_000, max: 60_000 }),
  requestTimeoutMs: fc.integer({ min: 2_000, max: 60_000 }),
  clockDriftMs: fc.integer({ min: 1, max: 60_000 }),
  capacityBytes: fc.integer({ min: 2 * LIST * limits.requestBytesMax, max: 2 ** 31 }),
});

/** Roles with and without prefixes (P1). */
const ROLES: readonly Role[] = [
  'reader',
  'writer',
  'admin',
  'reader,writer:acme/',
  'writer:Übersee',
];

const LISTS = ['voter', 'rotated', 'joining', 'standby', 'suspended'] as const;

const testimony: Arbitrary<ConflictingStatement> = fc.record({
  signed: fc.oneof(signed(appendEntriesStatement), signed(responseStatement)),
  headers,
});
export const evidence: Arbitrary<EvidenceBody> = fc.record({
  culprit: nodeId,
  epoch,
  index,
  first: testimony,
  second: testimony,
});

/** A joint or plain configuration, with standbys, suspended nodes and clients. */
export const configuration: Arbitrary<Configuration> = fc
  .record({
    ids: fc.uniqueArray(nodeId, { minLength: 1, maxLength: 2 * LIST }),
    lists: fc.array(fc.constantFrom(...LISTS), { minLength: 2 * LIST, maxLength: 2 * LIST }),
    first: fc.option(nodeId),
    deadAfterMs: fc.option(fc.integer({ min: 1_000, max: 60_000 })),
    replacesConvicted: fc.boolean(),
    // All keys derive from one seed, which guarantees that they differ. Random bytes could collide.
    seed: fc.nat({ max: 255 }),
    roles: fc.array(fc.constantFrom(...ROLES), { maxLength: LIST }),
    // Q1: most configurations have no limits, like those of earlier releases.
    limits: fc.oneof(
      fc.constant([]),
      fc.subarray([
        { prefix: '', bytes: 2 ** 33 },
        { prefix: 'acme/', bytes: 1 },
      ]),
    ),
    encrypted: fc.boolean(),
    sealed: fc.oneof(fc.constant([]), fc.subarray(['', 'acme/', 'ben/'])),
    epoch,
    parameters: fc.oneof(parameters, fc.constant(DEFAULT_PARAMETERS)),
  })
  .map(({ ids, lists, seed, roles, epoch: ofEpoch, ...chosen }): Configuration => {
    ids.sort();
    const key = (which: number): PublicKey => new Uint8Array(32).fill(seed).fill(which, 0, 1);
    const clients = roles.map((role, i) => {
      const id = deriveClientId(key(100 + i), ofEpoch, nativeDigest);
      return { id, name: `client-${i}`, publicKey: key(100 + i), role, listed: ofEpoch };
    });
    const members = ids.map((id, i) => ({
      id,
      publicKey: key(i),
      address: `127.0.0.1:${7000 + i}`,
      nextKey: i > 0 && lists[i] === 'rotated' ? key(50 + i) : null,
    }));
    // The first node is always a voter.
    const inList = (...names: readonly (typeof LISTS)[number][]): NodeId[] =>
      ids.filter((_, i) =>
        names.includes(i === 0 ? 'voter' : (lists[i] as (typeof LISTS)[number])),
      );
    const target = inList('rotated', 'joining');
    return {
      ...chosen,
      epoch: ofEpoch,
      voters: inList('voter', 'rotated'),
      target: target.length === 0 ? null : target,
      standbys: inList('standby'),
      suspended: inList('suspended'),
      members,
      clients,
      administrators: 1,
    };
  });

export const change: Arbitrary<ConfigurationChange> = fc
  .record({
    configuration,
    signatures: fc
      .uniqueArray(fc.record({ client: clientId, signature }), {
        minLength: 1,
        maxLength: LIST,
        selector: ({ client }) => client,
      })
      .map((list) => list.sort((a, b) => (a.client < b.client ? -1 : 1))),
  })
  .map((said) => ({ ...said, digest: configurationDigest(said.configuration, nativeDigest) }));

export const successor: Arbitrary<NextConfiguration> = fc.oneof(
  change.map(({ configuration: next, ...by }) => ({
    configuration: next,
    reason: { type: 'signed' as const, ...by },
  })),
  fc.record({
    configuration,
    reason: fc.oneof(
      fc.record({ type: kind('ready'), ready: signatures(readyStatement) }),
      fc.record({
        type: kind('dead'),
        silent: signatures(silentStatement),
        ready: signed(readyStatement),
      }),
      fc.record({ type: kind('restored'), from: hash.map((each) => each as string as ClusterId) }),
      fc.record({ type: kind('convicted'), evidence, ready: signed(readyStatement) }),
    ),
  }),
);
const configurationContent = successor.map((said) => ({
  kind: 'configuration' as const,
  ...said,
}));

const checkpointStatement = fc.record({
  kind: kind('checkpoint'),
  epoch,
  index,
  hash,
  snapshot: hash,
  keepsFrom: index,
});

/** All contents of payloads, except `malformed` and the genesis. */
export const content: Arbitrary<Exclude<EntryContent, { kind: 'malformed' }>> = fc.oneof(
  fc.record({
    kind: kind('batch'),
    requests: fc.array(request, { minLength: 1, maxLength: LIST }),
  }),
  fc.record({ kind: kind('checkpoint'), checkpoints: signatures(checkpointStatement) }),
  fc.record({ kind: kind('term'), bundle }),
  configurationContent,
);

function entryOf(said: typeof content): Arbitrary<Entry> {
  return fc
    .record({ index, epoch, term, parent: hash, timestamp: number, content: said })
    .map((fields) => {
      const { content: of, ...rest } = fields;
      return makeEntry(
        { ...rest, kind: headerKindOf(of) },
        encodeEntryContent(of),
        of,
        nativeDigest,
      );
    });
}
export const entry: Arbitrary<Entry> = entryOf(content);
export const entries: Arbitrary<readonly Entry[]> = fc.array(entry, { maxLength: 3 });

export const epochProof: Arbitrary<EpochProof> = fc.record({
  entry: entryOf(configurationContent),
  headers,
  certificate: certificate('commit'),
});
