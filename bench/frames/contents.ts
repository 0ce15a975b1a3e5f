/**
 * The costliest changes and entries. Each list is as long as its limit allows, and its items pass as many checks as the
 * sender's own key and replays can achieve. The tables are typed by kind, so a new kind does not compile without a row.
 */
import { limits } from '../../src/base/limits.ts';
import type { Role } from '../../src/base/role.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { ConfigurationChange, EpochChangeReason } from '../../src/consensus/model/change.ts';
import type { ClientRecord } from '../../src/consensus/model/configuration.ts';
import type { CheckpointCertificate, EntryContent } from '../../src/consensus/model/entry.ts';
import type { EvidenceBody } from '../../src/consensus/model/equivocation.ts';
import type { Epoch, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../src/consensus/model/position.ts';
import type { ReadyToVoteStatement, Signed } from '../../src/consensus/model/statement.ts';
import { applyVoterReplacement } from '../../src/consensus/model/voter-replacement.ts';
import { deriveClientId } from '../../src/wire/configuration.ts';
import { batchOf, itemAt, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { chunksOf, times } from '../costs/meter.ts';
import {
  ADMINISTRATOR,
  BUNDLE,
  changeOf,
  CLIENT,
  cluster,
  contentOfChange,
  FOLLOWER,
  lazily,
  LEADER,
  nextSerial,
  positionAt,
  RECEIVER,
  requests,
  signedByQuorum,
  signSlowly,
  STANDBY,
  TERM,
  withSlowSignature,
  type Content,
} from './cluster.ts';

/** Functions that make a value, by name. */
export type Variants<Args extends unknown[], Value> = Readonly<
  Record<string, (...args: Args) => Value>
>;

export function mapVariants<From, To>(
  all: Readonly<Record<string, From>>,
  map: (each: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(all).map(([name, each]) => [name, map(each)]));
}

const { epoch, configuration } = cluster;
const FREE_CLIENTS = limits.clientsMax - configuration.clients.length;
const keys = lazily(() =>
  times(limits.clientsMax, (at) => cluster.ed25519.publicKey(testSecretKey(5_000 + at))),
);

/** A new role with as many prefixes as fit. */
function longRole(): Role {
  const prefixes = times(26, (at) => `,writer:${String.fromCodePoint(65 + ((at * 11) % 26))}`);
  return `writer:${nextSerial()}${prefixes.join('')}`;
}

function withClients(count: number, roleOf: () => Role): { clients: ClientRecord[] } {
  const listed = 1 as Epoch;
  const added = keys()
    .slice(0, count)
    .map((publicKey, at) => {
      const id = deriveClientId(publicKey, listed, cluster.context.digest);
      return { id, name: `z${1_000 + at}`, publicKey, role: roleOf(), listed };
    });
  return { clients: [...configuration.clients, ...added] };
}

/** G4: a node checks the keys of a signed change once. So the receivers have seen this one before they are measured. */
export const signedChange: () => ConfigurationChange = lazily(() =>
  changeOf(
    withClients(16, () => 'reader'),
    ADMINISTRATOR,
  ),
);

export const CHANGES: Variants<[], ConfigurationChange> = {
  'unsigned keys': () =>
    changeOf(
      withClients(FREE_CLIENTS, () => 'reader'),
      CLIENT,
    ),
  'unsigned long roles': () => changeOf(withClients(64, longRole), CLIENT),
  'unsigned short roles': () =>
    changeOf(
      withClients(FREE_CLIENTS, () => `writer:${nextSerial() % 1e6}`),
      CLIENT,
    ),
  'a repeated signed change': signedChange,
};

/** The payload of a configuration whose roles together are too long. */
function tooManyRoles(): Uint8Array {
  const writer = new ByteWriter(400_000).u8(2).u53(1);
  writer.u32(1).text('n1').raw(itemAt(keys(), 0)).text('a:1').u8(0).u8(1);
  writer.u8(0).u8(0).u32(limits.clientsMax);
  for (const [at, key] of keys().entries())
    writer
      .text(`z${1_000 + at}`)
      .raw(key)
      .u8(3)
      .text(longRole())
      .u53(0);
  return writer.raw(new Uint8Array(41)).finish();
}

export function readyOf(signer: NodeId): Signed<ReadyToVoteStatement> {
  const committed = 2 as LogIndex;
  return cluster
    .signer(signer)
    .sign({ kind: 'ready', epoch, committed, linked: true, timeMs: 1_000 });
}

function slowEvidence(culprit: NodeId): EvidenceBody {
  const index = nextSerial() as LogIndex;
  const half = (byte: string): EvidenceBody['first'] => {
    const positions = { accepted: positionAt(index, byte), prepared: NO_POSITION };
    const kind = 'append-entries-response';
    return { signed: signSlowly(culprit, { kind, epoch, term: TERM, ...positions }), headers: [] };
  };
  return { culprit, epoch, index, first: half('aa'), second: half('bb') };
}

export function checkpointsOf(sender: NodeId, index = 2): CheckpointCertificate {
  const { hash } = positionAt(index);
  const fields = { ...positionAt(index), snapshot: hash, keepsFrom: 1 as LogIndex };
  const honest = signedByQuorum({ kind: 'checkpoint', epoch, ...fields });
  return withSlowSignature(sender, honest, { keepsFrom: nextSerial() as LogIndex });
}

/** Makes the contents of one message, which has at most `max` entries. */
type Contents = Variants<[sender: NodeId, max: number], readonly Content[]>;

/** The largest configurations fill a frame sooner than its list of entries. */
const LARGE_PER_FRAME = 64;

function repeated(max: number, content: Content): Content[] {
  const isLarge = 'configuration' in content && content.configuration.clients.length > 32;
  return times(isLarge ? Math.min(max, LARGE_PER_FRAME) : max, () => content);
}

function unjustified(reason: () => EpochChangeReason): Contents[string] {
  const next = (): typeof configuration => ({
    ...configuration,
    ...withClients(FREE_CLIENTS, () => 'reader'),
    epoch: 1 as Epoch,
    first: LEADER,
  });
  return (_, max) =>
    repeated(max, { kind: 'configuration', configuration: next(), reason: reason() });
}

const BY_REASON: Record<EpochChangeReason['type'], Contents> = {
  // The decoder refuses the genesis of another cluster by its digest.
  genesis: { 'another genesis': (_, max) => times(max, () => new Uint8Array(2_048)) },
  restored: { 'a restore': unjustified(() => ({ type: 'restored', from: cluster.clusterId })) },
  signed: mapVariants(CHANGES, (make) => (_, max) => repeated(max, contentOfChange(make()))),
  ready: {
    'ready nodes': unjustified(() => ({ type: 'ready', ready: cluster.nodes.map(readyOf) })),
  },
  dead: {
    'a dead voter': unjustified(() => {
      const silent = signedByQuorum({ kind: 'silent', epoch, node: RECEIVER, timeMs: 1_000 });
      return { type: 'dead', silent, ready: readyOf(STANDBY) };
    }),
  },
  convicted: {
    convictions: (sender, max) => {
      const ready = readyOf(STANDBY);
      const culprit = sender === STANDBY ? FOLLOWER : sender;
      return times(max, () => {
        const reason = { type: 'convicted', ready, evidence: slowEvidence(culprit) } as const;
        const next = applyVoterReplacement(configuration, reason, RECEIVER);
        return { kind: 'configuration', configuration: next, reason };
      });
    },
  },
};

function merge(tables: Readonly<Record<string, Contents>>): Contents {
  return Object.fromEntries(Object.values(tables).flatMap((table) => Object.entries(table)));
}

const BY_KIND: Record<EntryContent['kind'], Contents> = {
  batch: {
    'full batches': (_, max) =>
      chunksOf(requests(), limits.requestsPerBatchTarget)
        .slice(0, max)
        .map((chunk) => batchOf(...chunk)),
    // The proof of an epoch has no space for more.
    'one long batch': () => [{ kind: 'batch', requests: requests().slice(0, 2_900) }],
  },
  checkpoint: {
    checkpoints: (sender, max) => {
      const quorum = checkpointsOf(sender);
      return times(max, () => {
        const keepsFrom = nextSerial() as LogIndex;
        return {
          kind: 'checkpoint',
          checkpoints: withSlowSignature(sender, quorum, { keepsFrom }),
        };
      });
    },
  },
  term: {
    votes: (sender, max) =>
      repeated(max, { kind: 'term', bundle: { votes: withSlowSignature(sender, BUNDLE.votes) } }),
  },
  malformed: { 'too many roles': (_, max) => times(Math.min(max, 12), tooManyRoles) },
  configuration: merge(BY_REASON),
};

export const CONTENTS: Contents = merge(BY_KIND);
