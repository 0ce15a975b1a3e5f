import { expect, test } from 'vitest';
import { IsolatedHost, SELF } from '../../scripts/fuzz/isolated-host.ts';
import { stepsReceivedBy, runSteps } from '../../scripts/fuzz/targets/host.ts';
import { trafficOf } from '../../scripts/fuzz/traffic.ts';

test.each(['tangaroa', 'raft'] as const)(
  'a new replica of %s continues where the last one stopped, with the same links, log and state machine',
  { tags: 'long' },
  async (protocol) => {
    const steps = stepsReceivedBy(SELF, await trafficOf(protocol));
    // Peers quote signatures of the recorded node. Here this node has made all of them itself, so it does not consider
    // itself an old copy (B6).
    const middle = Math.floor(0.6 * steps.length);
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
