/** N2, S1: tests verdicts on entries that a leader signed, and which node is to blame. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type Epoch,
  type Hash,
  type LogIndex,
  type NodeId,
  type Term,
} from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import {
  appendStatement,
  batchOf,
  bundleOf,
  entryOn,
  responseOf,
  termEntryOn,
  itemAt,
} from '../../scripts/lib/fixtures/crypto.ts';
import {
  cluster,
  leader,
  server,
  chain,
  commit,
  makeAppendEntries,
  verify,
  expectedAccusation,
  lastEntry,
  request,
  badEntries,
} from './bad-entries.ts';

const elsewhere = 'ab'.repeat(32) as Hash;
const end = positionOf(lastEntry);
const { genesis } = cluster;

/** The verdict, and the reason. */
const judge = (message: PeerMessage): string => {
  const { type, reason = '' } = verify(message);
  return `${type} ${reason}`.trim();
};
const unsigned = (message: ReturnType<typeof makeAppendEntries>, signer = leader): PeerMessage => ({
  ...message,
  signed: { ...message.signed, signer, signature: new Uint8Array(64) },
});

describe('N2: AppendEntries', () => {
  const heartbeat = { entries: [] };
  const sameTime = entryOn(lastEntry, batchOf(request), { timestamp: lastEntry.header.timestamp });
  const bySomeVoter = appendStatement(cluster, itemAt(cluster.nodes, 2), chain);
  const few = { ...commit, responses: commit.responses.slice(1) };
  const stranger = appendStatement(cluster, 'n99' as NodeId, chain);
  it.each<readonly [string, PeerMessage, RegExp]>([
    ['may have entries', makeAppendEntries(chain), /^verified$/u],
    [
      'may have entries that continue earlier ones',
      makeAppendEntries(chain.slice(2)),
      /^verified$/u,
    ],
    [
      'may have no entries, as a heartbeat',
      makeAppendEntries(chain, { previous: end }, heartbeat),
      /^verified$/u,
    ],
    ['may have a commit certificate', makeAppendEntries(chain, {}, { commit }), /^verified$/u],
    [
      'may have no invalid commit certificate',
      makeAppendEntries(chain, {}, { commit: few }),
      /^invalid no quorum$/u,
    ],
    [
      'N1: may have two entries with the same time',
      makeAppendEntries([...chain, sameTime]),
      /^verified$/u,
    ],
    [
      'may come from any voter, because the core checks which one leads',
      { ...makeAppendEntries(chain), signed: bySomeVoter },
      /^verified$/u,
    ],
    [
      'needs a valid signature',
      unsigned(makeAppendEntries(chain)),
      /^invalid bad append-entries signature/u,
    ],
    [
      'may not come from an unknown node',
      { ...makeAppendEntries(chain), signed: stranger },
      /^unknown/u,
    ],
    [
      'is not checked if it belongs to another epoch',
      makeAppendEntries(chain, { epoch: 1 as Epoch }),
      /^other-epoch$/u,
    ],
  ])('%s', (_, message, verdict) => {
    expect(judge(message)).toMatch(verdict);
  });

  it.each<readonly [string, PeerMessage]>([
    ['the last entry missing', makeAppendEntries(chain, {}, { entries: chain.slice(0, -1) })],
    ['the first entry missing', makeAppendEntries(chain, {}, { entries: chain.slice(1) })],
    ['no entries below a new head', makeAppendEntries(chain, {}, heartbeat)],
    ['an entry missing between', makeAppendEntries(chain, {}, { entries: chain.toSpliced(2, 1) })],
    [
      'an entry twice',
      makeAppendEntries(chain, {}, { entries: chain.toSpliced(2, 0, itemAt(chain, 2)) }),
    ],
    ['another head', makeAppendEntries(chain, { head: { ...end, hash: elsewhere } })],
    [
      'a head elsewhere',
      makeAppendEntries(chain, { head: { ...end, index: (end.index + 1) as LogIndex } }),
    ],
    [
      'another previous',
      makeAppendEntries(chain, { previous: { index: 1 as LogIndex, hash: elsewhere } }),
    ],
    ['a head below it', makeAppendEntries(chain, { previous: { ...end, index: 9 as LogIndex } })],
    [
      'a heartbeat of two indexes',
      makeAppendEntries(chain, { previous: { ...end, index: 1 as LogIndex } }, heartbeat),
    ],
    [
      'a heartbeat of two hashes',
      makeAppendEntries(chain, { previous: { ...end, hash: elsewhere } }, heartbeat),
    ],
  ])('%s: the sender lies, and no other node is accused', (_, message) => {
    expect(judge(message)).toMatch(/^invalid .*do not link/u);
  });

  it.each(badEntries)('S1: %s accuses the leader, if it signed that', (_, entry, reason) => {
    const message = makeAppendEntries([...chain, entry]);
    expect(verify(message)).toEqual(expectedAccusation(reason));
    expect(judge(unsigned(message))).toMatch(/^invalid/u);
  });
});

describe('S1: a leader is to blame for', () => {
  const { votes } = bundleOf(cluster, 1);
  const opening = (kept: typeof votes, of: object = {}): Entry =>
    entryOn(genesis, { kind: 'term', bundle: { votes: kept } }, { term: 1, ...of });
  const configuration = { ...cluster.configuration, epoch: 1 as Epoch };
  const reason = { type: 'signed', digest: ZERO_HASH, signatures: [] } as const;
  const successor = entryOn(lastEntry, { kind: 'configuration', configuration, reason });
  const forged = votes.map((vote) => ({ ...vote, signature: new Uint8Array(64) }));
  it.each<readonly [string, readonly Entry[], RegExp]>([
    [
      'an entry of another epoch',
      [...chain, entryOn(lastEntry, batchOf(request), { epoch: 1 })],
      /epoch and term/u,
    ],
    [
      'G3: a configuration that may not follow',
      [...chain, successor],
      /no administrator would remain/u,
    ],
    ['E4: votes of another term', [opening(bundleOf(cluster, 2).votes)], /votes of another term/u],
    [
      'E4: an opening on another base',
      [opening(votes, { parent: elsewhere })],
      /not follow the log position that/u,
    ],
    [
      'E4: an opening above its base',
      [opening(votes, { index: 3 })],
      /does not follow the log position that/u,
    ],
    ['E4: votes of no quorum', [opening(votes.slice(1))], /no quorum/u],
    ['E4: no votes', [opening([])], /has no votes/u],
    ['E4: forged votes', [opening(forged)], /bad vote signature/u],
  ])('%s', (_, entries, why) => {
    expect(verify(makeAppendEntries(entries))).toEqual(expectedAccusation(why));
  });

  it("entries of another term than the statement's, but not for an invalid first entry of a term", () => {
    expect(verify(makeAppendEntries(chain, { term: 2 as Term }))).toEqual({
      ...expectedAccusation(/not from the epoch and term of its message/u),
      term: 2,
    });
    expect(judge(makeAppendEntries([termEntryOn(cluster, genesis, 1)]))).toBe('verified');
  });
});

it('only the signature of a Response is checked', () => {
  const signed = responseOf(cluster, server, 1, end);
  const message = { kind: 'append-entries-response', signed } as const;
  expect(judge(message)).toBe('verified');
  expect(judge({ ...message, signed: { ...signed, signer: leader } })).toMatch(/^invalid/u);
  const other = responseOf(cluster, server, 1, end, undefined, 1);
  expect(judge({ ...message, signed: other })).toBe('other-epoch');
});
