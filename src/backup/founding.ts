/**
 * B3: the proof that a new cluster continues an old log. The genesis of the new cluster is entry 1, as always. A
 * configuration without changes follows the old log's last entry, and begins epoch 1. So elections have the same base,
 * and the next entry the same index, as in a cluster that has run all the time.
 */
import type { EpochProof } from '../consensus/model/certificate.ts';
import { nameEntry, positionOf } from '../consensus/model/entry.ts';
import type { Entry, Linked } from '../consensus/model/entry.ts';
import type { ClientId, Epoch, Hash, LogIndex, NodeId, Term } from '../consensus/model/ids.ts';
import type { Signed, NodeStatement } from '../consensus/model/statement.ts';
import { makeClientSigner, makeSigner } from '../crypto/sign.ts';
import { nativeDigest as digest, nodeEd25519 } from '../platform/native-crypto.ts';
import type { Checkpoint } from '../replica/snapshots/checkpoints.ts';
import { encodeBody } from '../wire/body.ts';
import { configurationDigest } from '../wire/change.ts';
import type { Genesis } from '../wire/genesis.ts';
import { encodeContent } from '../wire/payload.ts';
import { namingOf } from '../wire/protocol.ts';

/** The secret keys that sign for a new cluster. */
export interface Founders {
  readonly genesis: Genesis;
  readonly administrator: { readonly id: ClientId; readonly secretKey: Uint8Array };
  /** The keys of all voters. */
  readonly voters: ReadonlyMap<NodeId, Uint8Array>;
}

const EPOCH = 0 as Epoch;
const TERM = 1 as Term;

/** `last` is the last entry of the old log. */
export function foundingProof(last: Linked, nowMs: number, founders: Founders): EpochProof {
  const entry = foundingEntry(last, nowMs, founders);
  const { header, hash } = entry;
  const position = positionOf(entry);
  const responses = signedByAll(founders, {
    kind: 'append-entries-response',
    epoch: EPOCH,
    term: TERM,
    accepted: position,
    prepared: position,
  });
  return {
    entry,
    headers: [],
    certificate: { phase: 'commit', headers: [header], hash, responses },
  };
}

/** N1: the log's time continues, unless wrong clocks have set it further ahead than the allowed drift. */
function foundingTime({ header }: Linked, nowMs: number, { configuration }: Genesis): number {
  const isAhead = header.timestamp > nowMs + configuration.parameters.clockDriftMs;
  return isAhead ? nowMs : Math.max(nowMs, header.timestamp);
}

function foundingEntry(last: Linked, nowMs: number, { genesis, administrator }: Founders): Entry {
  const { clusterId, document } = genesis;
  const configuration = { ...genesis.configuration, epoch: (EPOCH + 1) as Epoch };
  const wanted = configurationDigest(configuration, digest);
  const { id, secretKey } = administrator;
  const sign = makeClientSigner({ self: id, secretKey, clusterId }, { ed25519: nodeEd25519() });
  const signature = sign({ kind: 'change', configurationDigest: wanted });
  const reason = {
    type: 'signed',
    digest: wanted,
    signatures: [{ client: id, signature }],
  } as const;
  const content = { kind: 'configuration', configuration, reason } as const;
  const fields = {
    index: (last.header.index + 1) as LogIndex,
    epoch: EPOCH,
    term: TERM,
    parent: last.hash,
    kind: 'configuration',
    timestamp: foundingTime(last, nowMs, genesis),
  } as const;
  return nameEntry(fields, encodeContent(content), content, namingOf(document.protocol, digest));
}

/** K2: Checkpoints that all voters sign in epoch 1, so that nodes accept the state after the founding entry. */
export function foundingCheckpoints(
  { entry }: Pick<EpochProof, 'entry'>,
  snapshot: Hash,
  founders: Founders,
): readonly Checkpoint[] {
  const position = positionOf(entry);
  const keepsFrom = (position.index + 1) as LogIndex;
  return signedByAll(founders, {
    kind: 'checkpoint',
    epoch: (EPOCH + 1) as Epoch,
    ...position,
    snapshot,
    keepsFrom,
  });
}

function signedByAll<S extends NodeStatement>(
  { genesis: { clusterId, configuration }, voters }: Founders,
  statement: S,
): readonly Signed<S>[] {
  const deps = { ed25519: nodeEd25519(), encodeBody };
  return configuration.voters.map((self) => {
    const secretKey = voters.get(self) as Uint8Array;
    return makeSigner({ self, secretKey, clusterId, digest }, deps).sign(statement);
  });
}
