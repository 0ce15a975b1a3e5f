/** V1, V3: tests that evidence convicts only a node that contradicted itself. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../src/consensus/model/header.ts';
import type { Epoch, Hash, LogIndex, NodeId, Term } from '../../src/consensus/model/ids.ts';
import type { EvidenceBody, ConflictingStatement } from '../../src/consensus/model/equivocation.ts';
import { NO_POSITION, type Position } from '../../src/consensus/model/position.ts';
import type { AppendEntriesStatement } from '../../src/consensus/model/statement.ts';
import {
  appendStatement,
  batchOf,
  chainOf,
  entryOn,
  makeTestCluster,
  requestOf,
  responseOf,
  itemAt,
} from '../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4);
const [culprit, other] = cluster.nodes as [NodeId, NodeId];
const stranger = 'n99' as NodeId;
const trunk = chainOf(cluster, 1);
const small = requestOf(cluster);

/** Entries of a separate branch above the common chain. */
function branch(seed: number, count = 3): readonly Entry[] {
  const entries = [
    entryOn(itemAt(trunk, -1), batchOf(requestOf(cluster, { first: BigInt(seed) }))),
  ];
  while (entries.length < count) entries.push(entryOn(itemAt(entries, -1), batchOf(small)));
  return entries;
}
const left = branch(10);
const right = branch(20);
const rightEnd = positionOf(itemAt(right, 2));
const [a, b] = [positionOf(itemAt(left, 0)), positionOf(itemAt(right, 0))];
const headersOf = (entries: readonly Entry[]): readonly EntryHeader[] =>
  entries.map(({ header }) => header);

interface Said extends Partial<AppendEntriesStatement> {
  readonly signer?: NodeId;
  readonly headers?: readonly EntryHeader[];
}

/** An AppendEntries up to the last of these entries, with the headers that link it to the index in question. */
function appended(entries: readonly Entry[], said: Said = {}): ConflictingStatement {
  const { signer = culprit, headers = headersOf(entries), ...change } = said;
  return { signed: appendStatement(cluster, signer, entries, change), headers };
}
const headOf = (entries: readonly Entry[], said: Said = {}): ConflictingStatement =>
  appended(entries.slice(0, 1), { headers: [], ...said });

function responded(accepted: Position, prepared: Position = NO_POSITION): ConflictingStatement {
  return { signed: responseOf(cluster, culprit, 1, accepted, prepared), headers: [] };
}

const good: EvidenceBody = {
  culprit,
  epoch: 0 as Epoch,
  index: a.index,
  first: appended(left),
  second: headOf(right),
};
const unsigned = ({ signed, headers }: ConflictingStatement): ConflictingStatement => ({
  signed: { ...signed, signature: new Uint8Array(64) },
  headers,
});
const at = (index: number, hash: string): ConflictingStatement =>
  responded({ index: index as LogIndex, hash: hash.repeat(32) as Hash });
const epoch = 1 as Epoch;

describe('V1: evidence', () => {
  it.each<readonly [string, Partial<EvidenceBody>]>([
    ['heads at one index', {}],
    ['heads in the other order', { first: good.second, second: good.first }],
    ['heads with the entries below them', { second: appended(right) }],
    [
      'the position that an AppendEntries names as previous',
      { second: appended(right.slice(1), { headers: [] }) },
    ],
    ['accepted positions', { first: responded(a), second: responded(b) }],
    [
      'an accepted and a prepared position',
      { first: responded(a), second: responded(rightEnd, b) },
    ],
    ['the first possible index', { index: 1 as LogIndex, first: at(1, 'ab'), second: at(1, 'cd') }],
    [
      'the maximum number of headers between them',
      { first: appended(branch(10, limits.fetchHeadersMax)) },
    ],
  ])('consists of two statements of one term with different hashes: %s', (_, change) => {
    expect(cluster.makeVerifier().evidence({ ...good, ...change }).type).toBe('verified');
  });

  const unlinked = /do not link/u;
  const terms = /two different terms/u;
  const none = /do not contradict each other/u;
  const linked = { ...responded(rightEnd), headers: headersOf(right) };
  const odd = { index: 0 as LogIndex, first: at(0, 'ab'), second: responded(NO_POSITION) };
  const changedHeader = { ...itemAt(headersOf(left), 0), timestamp: 5 };
  it.each<readonly [string, Partial<EvidenceBody>, RegExp]>([
    ['one statement twice', { first: responded(a), second: responded(a) }, none],
    ['a leader that adds entries', { second: headOf(left) }, none],
    // N2's exception: the voter accepted the left chain, and then a certificate of the term proved the right one.
    [
      'V3: an entry that a Response does not name',
      { first: responded(a), second: linked },
      unlinked,
    ],
    [
      'V3: an entry that a Response does not name, without headers',
      { first: responded(a), second: responded(rightEnd) },
      unlinked,
    ],
    ['two kinds of statements', { second: responded(b) }, /two different kinds/u],
    [
      'a second statement of another node',
      { second: headOf(right, { signer: other }) },
      /not signed by the accused/u,
    ],
    [
      'a first statement of another node',
      { first: appended(left, { signer: other }) },
      /not signed by the accused/u,
    ],
    [
      'statements of another node than the accused one',
      { culprit: other },
      /not signed by the accused/u,
    ],
    [
      'an unsigned first statement',
      { first: unsigned(good.first) },
      /bad append-entries signature/u,
    ],
    [
      'an unsigned second statement',
      { second: unsigned(good.second) },
      /bad append-entries signature/u,
    ],
    ['two terms', { second: headOf(right, { term: 2 as Term }) }, terms],
    ['two epochs', { second: headOf(right, { epoch }) }, terms],
    ['statements of another epoch than the named one', { epoch }, terms],
    [
      'evidence of another epoch',
      { epoch, first: appended(left, { epoch }), second: headOf(right, { epoch }) },
      /other-epoch/u,
    ],
    [
      'statements of a node that is not a voter',
      {
        culprit: stranger,
        first: appended(left, { signer: stranger }),
        second: headOf(right, { signer: stranger }),
      },
      /n99/u,
    ],
    ['statements about index 0', odd, /no valid log index/u],
    ['too many headers', { first: appended(branch(10, limits.fetchHeadersMax + 1)) }, unlinked],
    ...(
      [
        ['headers of another chain', headersOf(right)],
        ['headers that end early', headersOf(left.slice(0, 2))],
        ['headers that begin above the index', headersOf(left.slice(1))],
        ['headers that begin below the index', headersOf([itemAt(trunk, 1), ...left])],
        ['a header missing', headersOf([itemAt(left, 0), itemAt(left, 2)])],
        ['no headers', []],
        ['a header changed', headersOf(left).with(0, changedHeader)],
      ] as const
    ).map(([what, headers]) => [what, { first: { ...good.first, headers } }, unlinked] as const),
  ])('convicts nobody by %s', (_, change, reason) => {
    const verdict = cluster.makeVerifier().evidence({ ...good, ...change });
    expect('reason' in verdict ? verdict.reason : verdict.type).toMatch(reason);
  });
});
