/** N2, F4: tests served entries, and which node is to blame for errors. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { electionBaseOf } from '../../src/consensus/model/certificate.ts';
import {
  positionOf,
  type CheckpointCertificate,
  type Entry,
} from '../../src/consensus/model/entry.ts';
import type { Epoch, Hash, NodeId, Term } from '../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody } from '../../src/consensus/model/message.ts';
import type { Position } from '../../src/consensus/model/position.ts';
import {
  appendStatement,
  batchOf,
  certificateOf,
  entryOn,
  makeTestCluster,
  requestOf,
  termEntryOn,
  bundleOf,
} from '../../scripts/lib/fixtures/crypto.ts';
import {
  cluster,
  leader,
  server,
  chain,
  commit,
  verify,
  stringMatching,
  expectedAccusation,
  lastEntry,
  request,
  forgedRequest,
  badEntries,
  badlySignedEntries,
  misshapenEntries,
  makeAppendEntries,
} from './bad-entries.ts';

describe('N2, F4: Entries', () => {
  const body: FetchedEntriesBody = {
    entries: chain.slice(1, 3),
    headers: chain.slice(3).map(({ header }) => header),
    leader: appendStatement(cluster, leader, chain),
    commit: null,
  };
  const entries = (change: Partial<FetchedEntriesBody>, proven: readonly Position[] = []): object =>
    verify(
      cluster.signer(server).signBody({ kind: 'entries', body: { ...body, ...change } }),
      proven,
    );
  const all = (tail: Entry): Partial<FetchedEntriesBody> => ({
    entries: [...chain, tail],
    headers: [],
    leader: appendStatement(cluster, leader, [...chain, tail]),
  });

  it("are valid with headers up to the leader's head, without headers, and up to a commit certificate", () => {
    expect(entries({})).toMatchObject({ type: 'verified' });
    expect(entries({ entries: chain, headers: [] })).toMatchObject({ type: 'verified' });
    expect(entries({ leader: null })).toMatchObject({ type: 'verified' });
    const headers = body.headers.slice(0, 1);
    const atHeader = certificateOf(cluster, 'commit', chain.slice(3));
    expect(entries({ headers, leader: null, commit: atHeader })).toMatchObject({
      type: 'verified',
    });
  });

  it('are a chain: entries, then headers', () => {
    for (const change of [
      { entries: [], headers: [] },
      { entries: chain.slice(0, 2) },
      { entries: chain.toSpliced(1, 1) },
      { headers: body.headers.slice(1) },
      { headers: body.headers.map((header) => ({ ...header, parent: 'ab'.repeat(32) as Hash })) },
    ])
      expect(entries(change)).toMatchObject({
        type: 'invalid',
        reason: stringMatching(/chain|no entries/u),
      });
  });

  it('carry a signed leader statement of this epoch', () => {
    const signed = appendStatement(cluster, leader, chain);
    const unsigned = { ...signed, signature: new Uint8Array(64) };
    expect(entries({ leader: unsigned })).toMatchObject({ type: 'invalid' });
    const stranger = appendStatement(cluster, 'n99' as NodeId, chain);
    expect(entries({ leader: stranger })).toMatchObject({ type: 'unknown' });
    const later = appendStatement(cluster, leader, chain, { epoch: 1 as Epoch });
    expect(entries({ leader: later })).toMatchObject({ type: 'other-epoch' });
  });

  it('carry a valid commit certificate', () => {
    const short = { ...commit, responses: commit.responses.slice(1) };
    expect(entries({ commit: short })).toMatchObject({ type: 'invalid', reason: 'no quorum' });
  });

  it.each(badEntries)(
    "S1: %s below the leader's head accuses the leader, not the server",
    (_, entry, reason) => {
      expect(entries(all(entry))).toEqual(expectedAccusation(reason));
    },
  );

  it.each(misshapenEntries)('%s that no leader signed accuses the server', (_, entry, reason) => {
    const blame = { type: 'invalid', reason: stringMatching(reason) };
    expect(entries({ ...all(entry), leader: null })).toEqual(blame);
    // A statement that does not reach the end of the chain proves nothing about it.
    expect(entries({ ...all(entry), leader: body.leader })).toEqual(blame);
  });

  it.each(badlySignedEntries)('L3: %s that no leader signed accuses nobody', (_, entry, reason) => {
    const dropped = { type: 'unknown', reason: stringMatching(reason) };
    expect(entries({ ...all(entry), leader: null })).toEqual(dropped);
    expect(entries({ ...all(entry), leader: body.leader })).toEqual(dropped);
  });

  it('are not checked again if a commit certificate proves them', () => {
    const tail = entryOn(lastEntry, batchOf(forgedRequest));
    const committed = certificateOf(cluster, 'commit', [tail]);
    expect(entries({ ...all(tail), commit: committed })).toMatchObject({ type: 'verified' });
    const above = entryOn(tail, batchOf(forgedRequest));
    const further = { entries: [...chain, tail, above], headers: [] };
    expect(entries({ ...further, leader: null, commit: committed })).toMatchObject({
      type: 'unknown',
    });
    // A certificate for another chain proves nothing here.
    const elsewhere = certificateOf(cluster, 'commit', [entryOn(lastEntry, batchOf(request))]);
    expect(entries({ ...all(tail), leader: null, commit: elsewhere })).toMatchObject({
      type: 'unknown',
    });
  });

  it('contain requests that are not checked again up to a proven position of their own chain', () => {
    const tail = entryOn(lastEntry, batchOf(forgedRequest));
    const above = entryOn(tail, batchOf(request));
    const longer = { entries: [...chain, tail, above], headers: [], leader: null };
    for (const proven of [tail, above])
      expect(entries(longer, [positionOf(proven)])).toMatchObject({ type: 'verified' });
    const elsewhere = entryOn(lastEntry, batchOf(request));
    const beside = entryOn(elsewhere, batchOf(request));
    for (const proven of [lastEntry, elsewhere, beside])
      expect(entries(longer, [positionOf(proven)])).toMatchObject({ type: 'unknown' });
    expect(entries(all(tail), [positionOf(elsewhere)])).toMatchObject({ type: 'accused' });
  });

  const empty = requestOf(cluster, {}, [new Uint8Array()]);
  const sized = (bytes: number) =>
    requestOf(cluster, {}, [new Uint8Array(bytes - empty.bytes.length)]);
  const most = Array.from({ length: limits.requestsPerBatchTarget }, () => empty);
  const halfBytes = limits.batchBytesTarget / 2 - 4;
  const [half, largest] = [sized(halfBytes), sized(limits.requestBytesMax)];

  it.each([
    ['one more request', most, [...most, empty]],
    ['one more byte', [half, half], [half, sized(halfBytes + 1)]],
    ['a request beside the largest one', [largest], [largest, empty]],
  ])('N2: a full batch with %s is valid only if a quorum has accepted it', (_, fitting, more) => {
    const full = entryOn(lastEntry, { ...batchOf(...fitting), isMetered: true });
    const over = entryOn(lastEntry, batchOf(...more));
    for (const send of [
      (one: Entry) => verify(makeAppendEntries([one])),
      (one: Entry) => entries(all(one)),
    ]) {
      expect(send(full)).toHaveProperty('type', 'verified');
      expect(send(over)).toEqual(expectedAccusation(/a batch may have 512 with 524288/u));
    }
    expect(entries({ ...all(over), leader: null })).toHaveProperty('type', 'unknown');
    expect(entries(all(over), [positionOf(over)])).toHaveProperty('type', 'verified');
    const committed = certificateOf(cluster, 'commit', [over]);
    expect(entries({ ...all(over), commit: committed })).toHaveProperty('type', 'verified');
  });

  it("begin each term with its term entry, and terms neither fall nor exceed the leader's", () => {
    const base = electionBaseOf(certificateOf(cluster, 'prepare', [lastEntry]));
    const second = termEntryOn(cluster, lastEntry, 2, base);
    const two = [...chain, second];
    const led = (list: readonly Entry[], term: number): Partial<FetchedEntriesBody> => ({
      entries: list,
      headers: [],
      leader: appendStatement(cluster, leader, list, { term: term as Term }),
    });
    expect(entries(led(two, 2))).toMatchObject({ type: 'verified' });
    expect(entries(led(two, 1))).toEqual(
      expectedAccusation(/later term than the leader that sent it/u),
    );
    const unproven = entryOn(lastEntry, batchOf(request), { term: 2 });
    expect(entries(led([...chain, unproven], 2))).toEqual({
      ...expectedAccusation(/but has no election proof/u),
      term: 2,
    });
    const fallen = entryOn(second, batchOf(request), { term: 1 });
    expect(entries(led([...two, fallen], 2))).toEqual({
      ...expectedAccusation(/has a lower term/u),
      term: 2,
    });
  });

  it('M1, M5: are dropped without blame unless they begin within this epoch', () => {
    const later = makeTestCluster(4, { epoch: 1, genesis: { index: 9, term: 5 } });
    const first = termEntryOn(later, later.genesis, 6);
    const known = requestOf(later);
    const send = (list: readonly Entry[]): string =>
      later.makeVerifier().peerMessage(
        later.signer(server).signBody({
          kind: 'entries',
          body: { entries: list, headers: [], leader: null, commit: null },
        }),
      ).type;
    expect(send([first])).toBe('verified');
    expect(send([later.genesis, first])).toBe('other-epoch');
    for (const index of [0, 1, 9])
      expect(send([entryOn(first, { kind: 'term', bundle: bundleOf(later, 6) }, { index })])).toBe(
        'other-epoch',
      );
    expect(send([entryOn(first, batchOf(known))])).toBe('verified');
    expect(send([first, entryOn(first, batchOf(known), { epoch: 0 })])).toBe('invalid');
    // An abandoned branch of the previous epoch may be longer than the committed one.
    expect(send([entryOn(first, batchOf(known), { epoch: 0 })])).toBe('other-epoch');
    expect(send([first, entryOn(first, batchOf(known), { epoch: 2 })])).toBe('other-epoch');
    // M5: a late answer to a fetch from before this epoch.
    expect(send([entryOn(first, batchOf(known), { epoch: 0, index: 6 })])).toBe('other-epoch');
  });
});

describe('K3: a checkpoint entry', () => {
  const statement = {
    kind: 'checkpoint',
    epoch: 0 as Epoch,
    ...positionOf(lastEntry),
    snapshot: 'bb'.repeat(32) as Hash,
    keepsFrom: lastEntry.header.index,
  } as const;
  const signedBy = (signers: readonly NodeId[], change = {}) =>
    signers.map((id) => cluster.signer(id).sign({ ...statement, ...change }));
  const verdictOf = (checkpoints: CheckpointCertificate): object => {
    const entries = [...chain, entryOn(lastEntry, { kind: 'checkpoint', checkpoints })];
    const signed = appendStatement(cluster, leader, entries);
    const body = { entries, headers: [], leader: signed, commit: null };
    return verify(cluster.signer(server).signBody({ kind: 'entries', body }));
  };
  const [first, others] = [cluster.quorum[0]!, cluster.quorum.slice(1)];

  it('is valid with equal Checkpoints of a quorum', () => {
    expect(verdictOf(signedBy(cluster.quorum))).toMatchObject({ type: 'verified' });
  });

  it.each([
    ['too few Checkpoints', signedBy(others)],
    ['two snapshots', [...signedBy([first], { snapshot: lastEntry.hash }), ...signedBy(others)]],
    ['two entries', [...signedBy([first], { index: 1 }), ...signedBy(others)]],
    ['Checkpoints of another epoch', signedBy(cluster.quorum, { epoch: 1 })],
    ['a forged Checkpoint', [{ ...signedBy(others)[0]!, signer: first }, ...signedBy(others)]],
  ])('accuses its leader with %s', (_, checkpoints) => {
    expect(verdictOf(checkpoints)).toMatchObject({ type: 'accused', culprit: leader });
  });
});
