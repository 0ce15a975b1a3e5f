/** G7: bytes in transit to a next voter are no lag. */
import { expect, test } from 'vitest';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { replaceVoters } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import { reconfigurationPlanWith } from './faultless-cluster.ts';
import { HOP_MS, TimedCluster } from './timed-cluster.ts';

const NEW = 'p1' as NodeId;
const VALUE_BYTES = 200_000;
/** With this distance, one client writes 10 MB/s. */
const CLIENT_MS = 8;

test.for([
  { distanceMs: 100, voters: 5 },
  { distanceMs: 300, voters: 4 },
])(
  'G7: under 10 MB/s of writes, adding a node $distanceMs ms away leaves $voters voters',
  { tags: 'long' },
  async ({ distanceMs, voters: count }) => {
    const cluster = new TimedCluster({ changes: reconfigurationPlanWith(NEW) });
    const { history, clients } = cluster.world;
    const configuration = (): Configuration => history.configuration;
    cluster.delay = ({ from, to }) => {
      if (from === NEW || to === NEW) return distanceMs;
      return cluster.clientIds.some((id) => id === from || id === to) ? CLIENT_MS : HOP_MS;
    };
    // The node is a standby first, so it has the whole log when the load begins.
    clients.administrator?.conclude((present, deps) => ({
      ...replaceVoters([], [NEW])(present, deps),
      target: null,
      standbys: [NEW],
    }));
    await cluster.start(VALUE_BYTES, 5_000);
    expect(configuration().standbys).toEqual([NEW]);
    const { perSecond } = await cluster.measure(500);
    expect(perSecond * VALUE_BYTES).toBeGreaterThan(8e6);
    clients.administrator?.conclude(({ voters }) => ({ target: [...voters, NEW], standbys: [] }));
    await cluster.run(4_000, () => configuration().voters.includes(NEW));
    expect(configuration().voters).toHaveLength(count);
    expect(configuration().target ?? configuration().voters).toContain(NEW);
  },
);
