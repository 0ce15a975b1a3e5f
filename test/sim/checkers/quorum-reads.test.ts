/** C5, C8: tests what the checker demands of the answers on which a read is based. */
import { expect, test } from 'vitest';
import type { QuorumReadAnswers } from '../../../src/client/ports.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { EpochProof } from '../../../src/consensus/model/certificate.ts';
import type { ReadReply } from '../../../src/consensus/model/message.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../../src/consensus/model/record.ts';
import { QuorumReadChecker } from '../../../scripts/sim/simulator/checkers/quorum-reads.ts';
import { encodeMinIndexQuery } from '../../../src/wire/min-index-query.ts';

/** n4 is a traitor. Epoch 0 ended with entry 5. */
const CLUSTER: Parameters<QuorumReadChecker['served']>[1] = {
  history: {
    configurationOf: () => ({ voters: ['n1', 'n2', 'n3', 'n4'] }) as unknown as Configuration,
    proofsAfter: (epoch) =>
      epoch > 0 ? [] : [{ entry: { header: { index: 5 } } } as unknown as EpochProof],
  },
  isHonest: (node) => node !== 'n4',
};

const answer = (signer: string, epoch: number, applied: number, prepared = applied) =>
  ({ signed: { signer, statement: { epoch, applied, prepared } } }) as unknown as ReadReply;

/** Returns the violated rule, or null. */
function broken(
  counted: QuorumReadAnswers['counted'],
  lowest = counted,
  since: number | null = null,
) {
  try {
    new QuorumReadChecker().served({ since, counted, lowest }, CLUSTER);
    return null;
  } catch (error) {
    return /C5 \([a-z+]+\)/u.exec(String(error))?.[0] ?? String(error);
  }
}

test('a read is based on f+1 voters of one epoch, whose states are recent enough', () => {
  const three = [answer('n1', 1, 7), answer('n2', 1, 7), answer('n3', 1, 8)];
  expect(broken(three.slice(0, 2), three)).toBe('C5 (bound)');
  expect(broken(three.slice(0, 2), [...three, answer('n4', 1, 6)])).toBe(null);
  expect(broken(three.slice(0, 2), [], 7)).toBe(null);
  expect(broken(three.slice(0, 2), [], 8)).toBe('C5 (bound)');
  expect(broken(three.slice(2), three)).toBe('C5 (voters)');
  expect(broken([...three, answer('n4', 0, 9)], three)).toBe('C5 (epoch)');
});

test('an honest voter shows no state after the end of its epoch, a traitor may', () => {
  const lowest = ['n1', 'n2', 'n3'].map((voter) => answer(voter, 0, 4));
  expect(broken([answer('n1', 0, 4), answer('n4', 0, 5)], lowest)).toBe(null);
  expect(broken([answer('n1', 0, 5), answer('n4', 0, 5)], lowest)).toBe('C5 (end)');
});

test('a read rests on no answer that a node gave to another client', () => {
  const [own, foreign] = ['n1', 'n2'].map((voter, at) => {
    const { signed } = answer(voter, 1, 7);
    return { signed: { ...signed, signature: Uint8Array.of(at) } };
  });
  const checker = new QuorumReadChecker();
  const serve = () => checker.served({ since: 7, counted: [own!, foreign!], lowest: [] }, CLUSTER);
  expect(serve).not.toThrow();
  checker.answeredThief(foreign!);
  expect(serve).toThrow('it counted what n2 answered another client');
});

test('a reader waits for an entry that an honest node has held, or for the next one', () => {
  const checker = new QuorumReadChecker();
  const entry = (index: number) => ({ type: 'entry', entry: { header: { index } } }) as StoreRecord;
  checker.storing('n1' as NodeId, [entry(7), entry(6)]);
  const waiting = (since: number) => () =>
    checker.asked({ query: encodeMinIndexQuery({ since, query: Uint8Array.of(1) }) });
  expect(waiting(8)).not.toThrow();
  expect(waiting(9)).toThrow('waits for entry 9, and no honest node has held one above 7');
});
