/** C3: tests the checker of outcomes with real writes, of which a faulty library says that they were not applied. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import { TangaroaError, type ErrorOutcome } from '../../../src/client/errors.ts';
import { faultlessPlan } from '../faultless-cluster.ts';

const INCREMENT = { type: 'increment', key: utf8('paid'), by: 1n } as const;
const VIOLATION = 'was applied 2 times, but 1 of its 2 calls ended with not-applied';

type Answer = { readonly index: bigint };
type Call = (increment: () => Promise<Answer>) => Promise<Answer>;

function failure(outcome: ErrorOutcome): Promise<never> {
  return Promise.reject(new TangaroaError('timeout', 'no answer', { outcome, retryable: true }));
}

/** Increments a counter, and then makes `call`, and perhaps a read. Rejects with the checker's violation. */
async function afterOneIncrement(call: Call, readIndex?: bigint): Promise<void> {
  const world = new SimCluster({ ...faultlessPlan(), programs: 1 }, new Random(1), NODE_RUNTIME);
  for (const node of world.nodes) node.start();
  const { clients } = world.genesis.configuration;
  const { id } = clients.find((client) => world.kindOf(client.id) === 'program')!;
  const library = openClientInSimulator(id, world);
  const increment = (): Promise<Answer> => library.increment(INCREMENT.key);
  const { outcomes } = world.checkers;
  const calls = outcomes
    .track(id, INCREMENT, increment())
    .then(() => outcomes.track(id, INCREMENT, call(increment)))
    .catch(async (error: unknown) => {
      if (!(error instanceof TangaroaError)) throw error;
      if (readIndex) await outcomes.trackRead(id, Promise.resolve({ index: readIndex }));
    });
  await Promise.all([calls, world.run(1_500)]);
  world.checkers.finished();
}

/** Sends the write, and fails at once. */
function givesUp(outcome: ErrorOutcome): Call {
  return (increment) => Promise.race([increment(), failure(outcome)]);
}

test('a write that is applied after its call ended with not-applied is found', async () => {
  await expect(afterOneIncrement(givesUp('not-applied'))).rejects.toThrow(VIOLATION);
});

test('a write that was applied before its call ended with not-applied is found', async () => {
  const call: Call = (increment) => increment().then(() => failure('not-applied'));
  await expect(afterOneIncrement(call)).rejects.toThrow(VIOLATION);
});

test('an unknown outcome allows the write, and not-applied is true of one that was never sent', async () => {
  await expect(afterOneIncrement(givesUp('unknown'))).resolves.toBeUndefined();
  await expect(afterOneIncrement(() => failure('not-applied'))).resolves.toBeUndefined();
});

test('C6: an abandoned write is found if it is applied after the index of a later read', async () => {
  await expect(afterOneIncrement(givesUp('unknown'), 3n)).rejects.toThrow(
    'was applied in entry 4, but a read at entry 3 had settled it',
  );
  await expect(afterOneIncrement(givesUp('unknown'), 4n)).resolves.toBeUndefined();
});

test('a call that is applied twice is found', async () => {
  await expect(afterOneIncrement((increment) => increment().then(increment))).rejects.toThrow(
    'was applied 3 times, but called only 2',
  );
});

test("a call that succeeds with an earlier call's answer is found", async () => {
  await expect(afterOneIncrement(() => Promise.resolve({ index: 3n }))).rejects.toThrow(
    'was acknowledged with entry 3 more often',
  );
});
