/** W25: no two programs hold a lock, and no key is left behind, in any order of events. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { lockQueueRange } from '../../../src/etcd/api/recipes/queue-cache.ts';
import type { EtcdTransaction } from '../../../src/etcd/machine/transaction-layout.ts';
import { sampled } from '../../support/size.ts';
import { exploreLocks, type LockModelOptions } from './lock-model.ts';

type Rule = NonNullable<LockModelOptions['rewrite']>;

const ONE_RETRY = [[0, 1], [1]] as const;

async function expectNoViolation(options: LockModelOptions): Promise<void> {
  expect((await exploreLocks(options)).violations).toEqual({});
}

test.for<LockModelOptions>([
  { programs: [[0], [1]], cancelsLate: true },
  { programs: [[0, 1, 0]] },
])('W25: both properties hold for %j', expectNoViolation);

test.for(
  sampled<LockModelOptions>(1, [
    { programs: ONE_RETRY, cancelsLate: true },
    { programs: [[0, 1], [0]], cancelsLate: true },
    { programs: [[0, 0], [1]], cancelsLate: true },
    { programs: [[0, 0], [0]], cancelsLate: true },
  ]),
)('W25: both properties hold for %j', { tags: ['long'] }, expectNoViolation);

/** Replaces removals. `replace` gets one that compares only the key's create revision, and that revision. */
function removing(replace: (removal: EtcdTransaction, created: bigint) => EtcdTransaction): Rule {
  return (command, { events }) => {
    const [compare] = command.compares;
    if (compare?.target !== 'modified') return command;
    const number = BigInt(events[Number(compare.number)]?.[0]?.created ?? 0);
    return replace({ ...command, compares: [{ ...compare, target: 'created', number }] }, number);
  };
}

const always = removing((removal) => removal);
const unlessFirst = removing((removal, created) => {
  const keys = lockQueueRange(utf8('l'));
  const isFirst = { target: 'created', keys, relation: 'greater', number: created - 1n } as const;
  return { type: 'transaction', compares: [isFirst], then: [], else: [removal] };
});

test(
  'the model rejects the rule of 0.8.0: a failed call always removes its key',
  { tags: ['long'] },
  async () => {
    const { violations } = await exploreLocks({ programs: ONE_RETRY, rewrite: always });
    expect(violations).toHaveProperty('two programs hold the lock');
  },
);

test('the model rejects the rule of 0.9.0: a key that is first stays', async () => {
  const { violations } = await exploreLocks({ programs: [[0, 1]], rewrite: unlessFirst });
  expect(Object.keys(violations).toSorted()).toEqual([
    'a key is left for a program that has unlocked',
    'a key is left for a program whose only call has failed',
  ]);
});
