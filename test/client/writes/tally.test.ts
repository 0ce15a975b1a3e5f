/** C3: tests that the client needs f+1 replies of different voters in one epoch, with every field equal. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  countReply,
  findDisagreeingVoters,
  type NormalizedReply,
  type ReplyTally,
} from '../../../src/client/writes/tally.ts';
import type { Check } from '../../../src/client/trust.ts';
import type {
  ClientId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  Term,
} from '../../../src/consensus/model/ids.ts';
import type { ClientReply, ReadReply, SharedReply } from '../../../src/consensus/model/message.ts';
import { faultsTolerated, crashOnlyFaultModel } from '../../../src/consensus/model/quorum.ts';
import type { ReplyStatement } from '../../../src/consensus/model/statement.ts';

const FOUR = ['n1', 'n2', 'n3', 'n4'] as NodeId[];
const SEVEN = ['a', 'b', 'c', 'd', 'e', 'f', 'g'] as NodeId[];
const good = (): Check => 'valid';

function reply(signer: string, change: Partial<ReplyStatement> = {}): ClientReply {
  const statement: ReplyStatement = {
    kind: 'client-reply',
    epoch: 0 as Epoch,
    client: 'aa' as ClientId,
    first: 1n,
    requestDigest: 'bb' as Hash,
    index: 7 as LogIndex,
    resultsDigest: 'cc' as Hash,
    ...change,
  };
  const signed = { signer: signer as NodeId, statement, signature: new Uint8Array(64) };
  return { kind: 'client-reply', signed, results: [] };
}

function feed(
  voters: readonly NodeId[],
  replies: readonly NormalizedReply[],
  check: (reply: ClientReply | ReadReply | SharedReply) => Check,
  faults = faultsTolerated,
) {
  const tally: ReplyTally = new Map();
  return replies.map((each) => countReply(tally, voters, each, { check, faults }));
}

const believes = (
  voters: readonly NodeId[],
  replies: readonly NormalizedReply[],
  check = good,
): boolean => feed(voters, replies, check).some(({ agreed: believed }) => believed !== null);

describe('C3', () => {
  test('C3: the client accepts f+1 equal replies, but not f', () => {
    expect(believes(FOUR, [reply('n1')])).toBe(false);
    expect(believes(FOUR, [reply('n1'), reply('n2')])).toBe(true);
    expect(believes(SEVEN, [reply('a'), reply('b')])).toBe(false);
    expect(believes(SEVEN, [reply('a'), reply('b'), reply('c')])).toBe(true);
  });

  test('C3: a signer counts once, however many replies it sends', () => {
    const other = { index: 8 as LogIndex };
    expect(believes(FOUR, [reply('n1'), reply('n1'), reply('n1')])).toBe(false);
    expect(believes(FOUR, [reply('n1'), reply('n1', other), reply('n1')])).toBe(false);
    expect(believes(FOUR, [reply('n1', other), reply('n1'), reply('n2')])).toBe(true);
    // The last reply of a signer replaces its first one.
    expect(believes(FOUR, [reply('n1'), reply('n1', other), reply('n2')])).toBe(false);
  });

  const changes: [string, Partial<ReplyStatement>][] = [
    ['epoch', { epoch: 1 as Epoch }],
    ['client', { client: 'ab' as ClientId }],
    ['first number', { first: 2n }],
    ['request digest', { requestDigest: 'bc' as Hash }],
    ['index', { index: 8 as LogIndex }],
    ['results', { resultsDigest: 'cd' as Hash }],
  ];
  test.each(changes)('C3: replies that differ in the %s are not equal', (_, change) => {
    expect(believes(FOUR, [reply('n1'), reply('n2', change)])).toBe(false);
    expect(believes(FOUR, [reply('n1'), reply('n2', change), reply('n3')])).toBe(true);
  });

  test('in a cluster that tolerates only crashes, the client accepts one reply, if a voter sent it', () => {
    const counted = feed(SEVEN, [reply('m1'), reply('b')], good, crashOnlyFaultModel);
    expect(counted.map(({ agreed: believed }) => believed?.signed.signer ?? null)).toEqual([
      null,
      'b',
    ]);
  });

  test('M6: the client checks no signature before it has enough equal replies', () => {
    const checked: string[] = [];
    const check = ({ signed }: ClientReply | ReadReply | SharedReply): Check => {
      checked.push(signed.signer);
      return 'valid';
    };
    const different = { index: 9 as LogIndex };
    feed(FOUR, [reply('n1'), reply('n2', different)], check);
    expect(checked).toEqual([]);
    feed(FOUR, [reply('n1'), reply('n2', different), reply('n3')], check);
    expect(checked).toEqual(['n1', 'n3']);
  });

  test('C3: a forged reply does not count, and its link is blamed', () => {
    const check = ({ signed }: ClientReply | ReadReply | SharedReply): Check =>
      signed.signer === 'n1' ? { invalid: 'forged' } : 'valid';
    const [first, second, third] = feed(FOUR, [reply('n1'), reply('n2'), reply('n3')], check);
    expect(first).toEqual({ agreed: null, invalid: [] });
    expect(second).toEqual({ agreed: null, invalid: [{ node: 'n1', reason: 'forged' }] });
    expect(third?.agreed?.signed.signer).toBe('n2');
  });

  test('C3: the client accepts only true results, whatever f faulty nodes send, in any order', async () => {
    const truth = 7 as LogIndex;
    const index = fc.constantFrom(truth, 8 as LogIndex, 9 as LogIndex);
    const honest = fc
      .shuffledSubarray(['c', 'd', 'e', 'f', 'g'])
      .map((ids) => ids.map((id) => reply(id, { index: truth })));
    const lies = fc.array(
      fc.tuple(fc.constantFrom('a', 'b'), index).map(([id, said]) => reply(id, { index: said })),
      { maxLength: 12 },
    );
    const order = fc.iterator(fc.boolean(), { minLength: Infinity });
    await fc.assert(
      fc.property(honest, lies, order, (truths, untruths, coin) => {
        const mixed: ClientReply[] = [];
        const [left, right] = [[...truths], [...untruths]];
        for (const first of coin) {
          const next = first ? (left.shift() ?? right.shift()) : (right.shift() ?? left.shift());
          if (next === undefined) break;
          mixed.push(next);
        }
        const believed = feed(SEVEN, mixed, good).flatMap((counted) => counted.agreed ?? []);
        expect(believed.every(({ signed }) => signed.statement.index === truth)).toBe(true);
        if (truths.length >= 3) expect(believed.length).toBeGreaterThan(0);
      }),
    );
  });
});

describe('C7: early replies', () => {
  const early = (
    signer: string,
    term: number,
    change?: Partial<ReplyStatement>,
  ): NormalizedReply => {
    const committed = reply(signer, change);
    const answer = { kind: 'read-reply', signed: committed.signed, result: new Uint8Array() };
    return { ...committed, preparedIn: term as Term, answer: answer as unknown as ReadReply };
  };

  test('C7: the client accepts early replies of a quorum, if they are of one term', () => {
    expect(believes(FOUR, [early('n1', 3), early('n2', 3)])).toBe(false);
    expect(believes(FOUR, [early('n1', 3), early('n2', 3), early('n3', 4)])).toBe(false);
    expect(believes(FOUR, [early('n1', 3), early('n2', 3), early('n3', 3)])).toBe(true);
    const other = early('n3', 3, { resultsDigest: 'cd' as Hash });
    expect(believes(FOUR, [early('n1', 3), early('n2', 3), other])).toBe(false);
  });

  test('C7: an ordinary reply counts as an early reply of every term', () => {
    expect(believes(FOUR, [early('n1', 3), reply('n2')])).toBe(false);
    expect(believes(FOUR, [early('n1', 3), reply('n2'), early('n3', 3)])).toBe(true);
    expect(believes(FOUR, [early('n1', 3), reply('n2'), early('n3', 4)])).toBe(false);
    expect(believes(FOUR, [early('n1', 3), early('n2', 4), reply('n1'), reply('n2')])).toBe(true);
  });

  test('C7: a voter that has prepared the entry again counts in the later term', () => {
    const later = [early('n1', 3), early('n2', 4), early('n3', 4)];
    expect(believes(FOUR, [...later, early('n1', 4)])).toBe(true);
    expect(believes(FOUR, [early('n1', 4), early('n1', 3), ...later.slice(1)])).toBe(true);
  });
});

describe('the list of nodes that answer differently', () => {
  const answers = (...digests: readonly string[]): ReplyTally => {
    const tally: ReplyTally = new Map();
    for (const [at, digest] of digests.entries())
      countReply(tally, FOUR, reply(FOUR[at] ?? '', { resultsDigest: digest as Hash }), {
        check: good,
        faults: faultsTolerated,
      });
    return tally;
  };
  const named = (
    tally: ReplyTally,
    check: (reply: ClientReply | ReadReply | SharedReply) => Check = good,
  ) => findDisagreeingVoters(tally, FOUR, { check, faults: faultsTolerated });

  test('C3: is empty unless more than f voters contradict each answer', () => {
    expect(named(answers('1'))).toEqual([]);
    expect(named(answers('1', '2'))).toEqual([]);
    expect(named(answers('1', '2', '3'))).toEqual(['n1', 'n2', 'n3']);
  });

  test.each([
    ['a quorum has prepared one entry', 7, [1, 1, 1], 3],
    ['they were prepared in different terms', 7, [1, 2, 2], 0],
    ['one was only prepared', 7, [1, undefined, undefined], 0],
    ['the request was void', 0, [undefined, undefined, undefined], 0],
  ])(
    'C7: three results prove an execution only in a committed entry: %s',
    (_, index, terms, length) => {
      const tally: ReplyTally = new Map();
      for (const [at, term] of terms.entries()) {
        const sent = reply(FOUR[at]!, { index: index as LogIndex, resultsDigest: `${at}` as Hash });
        tally.set(FOUR[at]!, { reply: { ...sent, preparedIn: term as Term }, verified: true });
      }
      expect(named(tally)).toHaveLength(length);
    },
  );

  test('C3: ignores answers with forged signatures', () => {
    const isForged = ({ signed }: ClientReply | ReadReply | SharedReply): Check =>
      signed.signer === 'n1' ? { invalid: 'bad signature' } : 'valid';
    expect(named(answers('1', '2', '3'), isForged)).toEqual([]);
  });
});
