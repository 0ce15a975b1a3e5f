/** Makes valid evidence: the statements that a node with this key would sign if it contradicted itself. */
import { utf8 } from '../../src/base/bytes.ts';
import { hashHeader, type EntryHeader } from '../../src/consensus/model/header.ts';
import type { EvidenceKind } from '../../src/consensus/model/evidence.ts';
import type { EvidenceBody, ConflictingStatement } from '../../src/consensus/model/equivocation.ts';
import type {
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  AppendEntriesSequence,
  Term,
} from '../../src/consensus/model/ids.ts';
import { NO_POSITION, type Position } from '../../src/consensus/model/position.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { makeSigner, type NodeSigner, type SignerOptions } from '../../src/crypto/sign.ts';
import { encodeBody } from '../../src/wire/body.ts';

export interface EvidencePlan {
  readonly epoch?: number;
  readonly term?: number;
  readonly kind?: EvidenceKind;
  readonly index?: number;
  /** The number of entries from `index` to the head of the first AppendEntries. With 0 it names the index itself. */
  readonly above?: number;
  /** Another seed makes other entries. */
  readonly seed?: string;
}

export function signerOf(
  { self, secretKey, clusterId }: Omit<SignerOptions, 'digest'>,
  ed25519: Ed25519,
): NodeSigner {
  return makeSigner({ self, secretKey, clusterId, digest: nativeDigest }, { ed25519, encodeBody });
}

export function makeEvidence(
  culprit: NodeId,
  signer: NodeSigner,
  plan: EvidencePlan = {},
): EvidenceBody {
  const {
    epoch: number = 0,
    term = 7,
    kind = 'append-entries',
    index = 412,
    above = 2,
    seed = '',
  } = plan;
  const epoch = number as Epoch;
  const base = { epoch, term: term as Term };
  const parent: Position = { index: (index - 1) as LogIndex, hash: hashOf(`parent ${seed}`) };
  const testimony = (which: string, count: number, sequence: number): ConflictingStatement => {
    const headers = chain(parent, base, count + 1, `${which} ${seed}`);
    const head = positionOf(headers.at(-1) as EntryHeader);
    if (kind === 'append-entries-response') {
      const signed = signer.sign({ kind, ...base, accepted: head, prepared: NO_POSITION });
      return { signed, headers: [] };
    }
    const previous = parent;
    const statement = {
      kind,
      ...base,
      previous,
      head,
      sequence: sequence as AppendEntriesSequence,
    };
    return { signed: signer.sign(statement), headers: count === 0 ? [] : headers };
  };
  return {
    culprit,
    epoch,
    index: index as LogIndex,
    first: testimony('left', kind === 'append-entries' ? above : 0, 31),
    second: testimony('right', 0, 32),
  };
}

function chain(
  parent: Position,
  base: Pick<EntryHeader, 'epoch' | 'term'>,
  count: number,
  seed: string,
): readonly EntryHeader[] {
  const headers: EntryHeader[] = [];
  let below = parent;
  while (headers.length < count) {
    const header: EntryHeader = {
      index: (below.index + 1) as LogIndex,
      ...base,
      parent: below.hash,
      kind: 'batch',
      timestamp: 1_790_000_000_000 + headers.length,
      payloadDigest: hashOf(`${seed} ${headers.length}`),
    };
    headers.push(header);
    below = positionOf(header);
  }
  return headers;
}

function positionOf(header: EntryHeader): Position {
  return { index: header.index, hash: hashHeader(header, nativeDigest) };
}

function hashOf(text: string): Hash {
  return nativeDigest(utf8(text));
}
