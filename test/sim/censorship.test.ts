/** S1, S4: a leader and faulty clients cannot delay another client for long. Censorship seeds search for more cases. */
import { expect, test, vi } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { VoidForwardLimiter } from '../../src/consensus/pool/pool.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';

const run = () => runSeed(2, NODE_RUNTIME, { ...NO_PLAN_OVERRIDES, mode: { name: 'censorship' } });

test(
  'S4: the debts of other clients do not keep a censoring leader in office',
  { tags: 'long' },
  async () => {
    await expect(run()).resolves.toMatchObject({ elections: 2, boundMs: 4_000 });
  },
);

test(
  'negative control: a censorship seed fails if a throttled client waits forever',
  { tags: 'long' },
  async () => {
    // A client that was ever charged has a debt at the beginning of time.
    const { mustWait } = VoidForwardLimiter.prototype;
    vi.spyOn(VoidForwardLimiter.prototype, 'mustWait').mockImplementation(function (
      this: VoidForwardLimiter,
      client,
    ) {
      return mustWait.call(this, client, 0);
    });
    await expect(run()).rejects.toMatchObject({
      broken: "censorship: the honest client's write has waited for 4000 ms",
    });
  },
);
