/** A leader's valid chain, and invalid entries that it signed above it. */
import { expect } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { electionBaseOf } from '../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import { makeEntry } from '../../scripts/lib/protocol/make-entry.ts';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import type { AppendEntries, PeerMessage } from '../../src/consensus/model/message.ts';
import type { Position } from '../../src/consensus/model/position.ts';
import type { AppendEntriesStatement } from '../../src/consensus/model/statement.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { makeRequest } from '../../src/wire/request.ts';
import {
  appendStatement,
  batchOf,
  bundleOf,
  certificateOf,
  chainOf,
  entryOn,
  makeTestCluster,
  requestOf,
  itemAt,
} from '../../scripts/lib/fixtures/crypto.ts';

export const cluster = makeTestCluster(4);
export const leader = itemAt(cluster.nodes, 0);
export const server = itemAt(cluster.nodes, 3);
export const chain = chainOf(cluster, 4);
export const commit = certificateOf(cluster, 'commit', chain.slice(1, 3));

export function makeAppendEntries(
  entries: readonly Entry[],
  overrides: Partial<AppendEntriesStatement> = {},
  beside: Partial<AppendEntries> = {},
): AppendEntries {
  const signed = appendStatement(cluster, leader, entries, overrides);
  return { kind: 'append-entries', signed, entries, commit: null, ...beside };
}

export function verify(
  message: PeerMessage,
  proven: readonly Position[] = [],
): { readonly type: string; readonly reason?: string } {
  return cluster.makeVerifier().peerMessage(message, proven);
}

export const stringMatching = (reason: RegExp): unknown => expect.stringMatching(reason);
export const expectedAccusation = (reason: RegExp): object => ({
  type: 'accused',
  culprit: leader,
  epoch: 0,
  term: 1,
  reason: stringMatching(reason),
});

/** Invalid entries above `chain`, by their error. */
export const lastEntry = itemAt(chain, -1);
export const request = requestOf(cluster, { first: 9n, acknowledged: 8n });
export const forgedRequest = makeRequest(
  request.statement,
  new Uint8Array(64),
  request.commands,
  cluster.context,
);
export const malformedEntry = makeEntry(
  { ...entryOn(lastEntry, batchOf(request)).header },
  utf8('rubbish'),
  { kind: 'malformed', reason: 'ends early' },
  portableDigest,
);
export const bundle = bundleOf(cluster, 1, {
  ...electionBaseOf(commit),
  position: positionOf(lastEntry),
});
type BadEntry = readonly [string, Entry, RegExp];
export const badlySignedEntries: readonly BadEntry[] = [
  [
    'a request with a bad signature',
    entryOn(lastEntry, batchOf(request, forgedRequest)),
    /invalid signature on a request/u,
  ],
  [
    'a request signed by another client',
    entryOn(
      lastEntry,
      batchOf(requestOf(cluster, { secretKey: itemAt(cluster.clients, 1).secretKey })),
    ),
    /invalid signature on a request/u,
  ],
  [
    'a request of an unknown client',
    entryOn(lastEntry, batchOf(requestOf(cluster, { client: 'ee'.repeat(32) as ClientId }))),
    /not in the configuration/u,
  ],
];
export const misshapenEntries: readonly BadEntry[] = [
  ['a malformed payload', malformedEntry, /malformed: ends early/u],
  ['an empty batch of requests', entryOn(lastEntry, batchOf()), /an empty batch of requests/u],
  [
    'C2: a request beyond the window of its session',
    entryOn(
      lastEntry,
      batchOf(requestOf(cluster, { first: 257n, acknowledged: 0n }, [utf8('a'), utf8('b')])),
    ),
    /beyond its session's window/u,
  ],
  [
    "N1: a timestamp below its parent's",
    entryOn(lastEntry, batchOf(request), { timestamp: lastEntry.header.timestamp - 1 }),
    /timestamp/u,
  ],
  ['a term that begins twice', entryOn(lastEntry, { kind: 'term', bundle }), /already open/u],
];
export const badEntries: readonly BadEntry[] = [...misshapenEntries, ...badlySignedEntries];
