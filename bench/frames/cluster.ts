/** The cluster whose frames are measured: four voters and a standby with real keys, in the first term of epoch 0. */
import { limits } from '../../src/base/limits.ts';
import type { CommitCertificate } from '../../src/consensus/model/certificate.ts';
import type { ConfigurationChange } from '../../src/consensus/model/change.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import {
  positionOf,
  type Entry,
  type EntryContent,
  type HashedHeader,
} from '../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../src/consensus/model/header.ts';
import type {
  AppendEntriesSequence,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  Term,
} from '../../src/consensus/model/ids.ts';
import type { AppendEntries } from '../../src/consensus/model/message.ts';
import type { Position } from '../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import { signingBytes } from '../../src/consensus/model/signing.ts';
import type { NodeStatement, Signed } from '../../src/consensus/model/statement.ts';
import { Keyring } from '../../src/crypto/keyring.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import { bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { configurationDigest } from '../../src/wire/change.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import { decodeEntryContent, encodeEntryContent } from '../../src/wire/payload.ts';
import { smallOrderSigner } from '../../scripts/attack/attacker/small-order-signer.ts';
import * as fixtures from '../../scripts/lib/fixtures/crypto.ts';
import { makeEntry } from '../../scripts/lib/protocol/make-entry.ts';
import { times } from '../costs/meter.ts';

export const LEADER: NodeId = fixtures.nodeName(0);
/** The node that receives the frames, unless only a leader wants them. */
export const RECEIVER: NodeId = fixtures.nodeName(1);
const BYSTANDER: NodeId = fixtures.nodeName(2);
/** It leads term 4. */
export const FOLLOWER: NodeId = fixtures.nodeName(3);
export const STANDBY: NodeId = fixtures.nodeName(4);
export const TERM = 1 as Term;
export const FOLLOWERS_TERM = 4 as Term;

export const cluster: fixtures.TestCluster = fixtures.makeTestCluster(5, {
  ed25519: bestNativeEd25519(),
  learners: 1,
  administrators: 1,
  adapt: (plain) => ({ ...plain, replacesConvicted: true }),
});
export const CLIENT = fixtures.itemAt(cluster.clients, 0);
export const ADMINISTRATOR = fixtures.itemAt(cluster.clients, 2);

/** Defers work that only some rows need, and does it once. */
export function lazily<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => (made ??= make());
}

let serial = 1;
/** A number that makes each statement or role new to all caches. */
export const nextSerial = (): number => ++serial;

export function positionAt(index: number, byte = 'cd'): Position {
  return { index: index as LogIndex, hash: byte.repeat(32) as Hash };
}

/** The fixtures' genesis has no payload that a log could store. */
function storableGenesis(): Genesis {
  const { configuration, clusterId, context } = cluster;
  const reason = { type: 'restored', from: clusterId } as const;
  const payload = encodeEntryContent({ kind: 'configuration', configuration, reason });
  const content = decodeEntryContent('configuration', payload, context);
  const entry = makeEntry(cluster.genesis.header, payload, content, context.digest);
  const document = { protocol: 'tangaroa', nonce: '' } as Genesis['document'];
  return { document, clusterId, configuration, entry };
}

export const GENESIS: Genesis = storableGenesis();
const QUORUM = [LEADER, BYSTANDER, FOLLOWER];
export const BUNDLE = fixtures.bundleOf(
  cluster,
  TERM,
  new Keyring(GENESIS.entry).epochStart,
  QUORUM,
);
export const OPENING: Entry = fixtures.entryOn(
  GENESIS.entry,
  { kind: 'term', bundle: BUNDLE },
  { term: TERM },
);

export const requests: () => readonly ClientRequest[] = lazily(() =>
  times(limits.unprovenSignaturesMax, (at) =>
    fixtures.requestOf(cluster, { first: BigInt(at + 1), acknowledged: BigInt(at) }),
  ),
);

/** The content of an entry, or a configuration's payload that no encoder writes. */
export type Content = Exclude<EntryContent, { kind: 'malformed' }> | Uint8Array;

/** A chain of entries above a position that does not exist. */
export function invent(contents: readonly Content[], term: Term = TERM): Entry[] {
  let last: HashedHeader = { header: { ...OPENING.header, term }, hash: positionAt(2).hash };
  const above = (content: Content): Entry => {
    if (!(content instanceof Uint8Array)) return fixtures.entryOn(last, content);
    const index = (last.header.index + 1) as LogIndex;
    const fields = { ...last.header, index, parent: last.hash, kind: 'configuration' } as const;
    return makeEntry(fields, content, { kind: 'malformed', reason: '' }, cluster.context.digest);
  };
  return contents.map((content) => (last = above(content)));
}

/** As many linked headers as any list may have. They open terms, as those of an epoch's proof must. */
export const longChain: () => readonly Entry[] = lazily(() =>
  invent(times(limits.fetchHeadersMax, () => ({ kind: 'term', bundle: BUNDLE }))),
);

export const headersOf = (entries: readonly Entry[]): EntryHeader[] =>
  entries.map(({ header }) => header);

/** The entry that opens the term is the leader's first message, and any other is a later one. */
export function appendOf(signer: NodeId, entries: readonly Entry[]): AppendEntries {
  const sequence = (entries[0] === OPENING ? 1 : nextSerial()) as AppendEntriesSequence;
  const signed = fixtures.appendStatement(cluster, signer, entries, { sequence });
  return { kind: 'append-entries', signed, entries, commit: null };
}

export function signedByQuorum<S extends NodeStatement>(statement: S): Signed<S>[] {
  return QUORUM.map((id) => cluster.signer(id).sign(statement));
}

const slowSigners = lazily(
  () => new Map([...cluster.secretKeys].map(([id, key]) => [id, smallOrderSigner(key)])),
);

/** L3: signs so that only the cofactored equation holds. */
export function signSlowly<S extends NodeStatement>(signer: NodeId, statement: S): Signed<S> {
  const bytes = signingBytes(cluster.clusterId, signer, statement);
  return { signer, statement, signature: slowSigners().get(signer)?.(bytes) ?? new Uint8Array() };
}

/** A sender can replay the statements of others, and sign its own again. */
export function withSlowSignature<S extends NodeStatement>(
  sender: NodeId,
  all: readonly Signed<S>[],
  fields: Partial<S> = {},
): Signed<S>[] {
  return all.map((each) =>
    each.signer === sender ? signSlowly(sender, { ...each.statement, ...fields }) : each,
  );
}

/** A certificate for the first of these entries, whose signers name the last. */
export function certificateOf(sender: NodeId, entries: readonly Entry[]): CommitCertificate {
  const top = positionOf(fixtures.itemAt(entries, -1));
  const kind = 'append-entries-response';
  const statement = {
    kind,
    epoch: cluster.epoch,
    term: TERM,
    accepted: top,
    prepared: top,
  } as const;
  const responses = withSlowSignature(sender, signedByQuorum(statement));
  const { hash } = fixtures.itemAt(entries, 0);
  return { phase: 'commit', headers: headersOf(entries), hash, responses };
}

export function changeOf(
  fields: Partial<Configuration>,
  { id, secretKey }: typeof CLIENT,
): ConfigurationChange {
  const configuration = { ...cluster.configuration, epoch: 1 as Epoch, ...fields };
  const digest = configurationDigest(configuration, cluster.context.digest);
  const sign = makeClientSigner({ self: id, secretKey, clusterId: cluster.clusterId }, cluster);
  const signature = sign({ kind: 'change', configurationDigest: digest });
  return { configuration, digest, signatures: [{ client: id, signature }] };
}

export function contentOfChange({ configuration, ...signed }: ConfigurationChange): Content {
  return { kind: 'configuration', configuration, reason: { type: 'signed', ...signed } };
}
