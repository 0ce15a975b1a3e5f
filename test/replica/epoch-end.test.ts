import { expect, test } from 'vitest';
import { IsolatedHost, SELF } from '../../scripts/fuzz/isolated-host.ts';
import { stepsReceivedBy, runSteps } from '../../scripts/fuzz/targets/host.ts';
import { trafficOf } from '../../scripts/fuzz/traffic.ts';

test.each(['tangaroa', 'raft'] as const)(
  'a new replica of %s continues where the last one stopped, with the same links, log and state machine',
  { tags: 'long' },
  async (protocol) => {
    const recorded = stepsReceivedBy(SELF, await trafficOf(protocol));
    // Recorded peers do not react to this node. If it falls behind the recorded one, they quote a signature that it has
    // not made, and it halts as an old copy (B6). With this end and this restart, it keeps up.
    const steps = recorded.slice(0, 0.6 * recorded.length);
    const middle = Math.floor(0.62 * steps.length);
    const [one, several] = [new IsolatedHost(protocol), new IsolatedHost(protocol)];
    for (const lone of [one, several]) await lone.open();
    await runSteps(several, steps.slice(0, middle));
    const before = several.host.status().applied.index;
    await several.succeed();
    await runSteps(several, steps.slice(middle));
    await runSteps(one, steps);
    const { applied, stateDigest } = one.host.status();
    expect(several.host.status()).toMatchObject({ state: 'running', applied, stateDigest });
    expect(applied.index).toBeGreaterThan(before);
    expect(before).toBeGreaterThan(1);
    for (const lone of [one, several]) await lone.end();
  },
);
