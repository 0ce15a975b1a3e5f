/** Exact values for the tests of this folder. */
import { limits } from '../../src/base/limits.ts';
import { makeEntry } from '../../scripts/lib/protocol/make-entry.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../src/consensus/model/header.ts';
import type {
  ClientId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  AppendEntriesSequence,
  Term,
} from '../../src/consensus/model/ids.ts';
import type { AppendEntries } from '../../src/consensus/model/message.ts';
import type { Position, CertificateRank } from '../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type {
  NodeStatement,
  RequestStatement,
  ResponseStatement,
  Signed,
  VoteStatement,
} from '../../src/consensus/model/statement.ts';
import { encodeEntryContent } from '../../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { context } from '../../scripts/lib/fixtures/arbitraries.ts';

export const epoch = (value: number): Epoch => value as Epoch;
export const term = (value: number): Term => value as Term;
export const hashOf = (byte: string): Hash => byte.repeat(32) as Hash;
export const positionAt = (index: number, byte: string): Position => ({
  index: index as LogIndex,
  hash: hashOf(byte),
});
export const rank = (e: number, t: number, i: number): CertificateRank => ({
  epoch: epoch(e),
  term: term(t),
  index: i as LogIndex,
});
export const sequence = (value: number): AppendEntriesSequence => value as AppendEntriesSequence;
export const client: ClientId = 'cc'.repeat(32) as ClientId;

export function signedBy<S extends NodeStatement>(signer: string, statement: S): Signed<S> {
  return { signer: signer as NodeId, statement, signature: new Uint8Array(64).fill(0x5a) };
}

export const header: EntryHeader = {
  index: 7 as LogIndex,
  epoch: epoch(1),
  term: term(3),
  parent: hashOf('aa'),
  kind: 'batch',
  timestamp: 1_700_000_000_000,
  payloadDigest: hashOf('bb'),
};

export const response: ResponseStatement = {
  kind: 'append-entries-response',
  epoch: epoch(1),
  term: term(3),
  accepted: positionAt(9, 'a9'),
  prepared: positionAt(7, 'a7'),
};

export const vote: VoteStatement = {
  kind: 'vote',
  epoch: epoch(1),
  term: term(3),
  baseRank: rank(1, 2, 6),
  base: positionAt(6, 'a6'),
};

export function requestOf(
  commands: readonly Uint8Array[],
  first = 1n,
  named: Pick<RequestStatement, 'session'> = {},
): ClientRequest {
  const commandsDigest = context.digest(encodeCommands(commands));
  const count = commands.length;
  return makeRequest(
    { kind: 'client-request', client, first, count, commandsDigest, acknowledged: 0n, ...named },
    new Uint8Array(64).fill(0x5c),
    commands,
    context,
  );
}

export function batchOf(requests: readonly ClientRequest[], index = 7): Entry {
  const { kind: _, payloadDigest: __, ...fields } = header;
  const content = { kind: 'batch', requests } as const;
  return makeEntry(
    { ...fields, kind: 'batch', index: index as LogIndex },
    encodeEntryContent(content),
    content,
    context.digest,
  );
}

export function appendEntries(entries: readonly Entry[]): AppendEntries {
  return {
    kind: 'append-entries',
    signed: signedBy('node-1', {
      kind: 'append-entries',
      epoch: epoch(1),
      term: term(3),
      previous: positionAt(6, 'a6'),
      head: positionAt(6 + entries.length, 'a8'),
      sequence: sequence(4),
    }),
    entries,
    commit: null,
  };
}

/** The largest command that fits into a request without others. */
export const LARGEST_COMMAND: number = limits.requestBytesMax - 150 - 4;
