/** The metrics that Prometheus gets from a node with the given report. */
import { Metrics } from '../../src/monitoring/port/metrics.ts';
import type { FakeNode } from '../monitoring/port/watched.ts';

export function scrape(fake: FakeNode, node = 'node1'): Promise<string> {
  const metrics = new Metrics({ node, cluster: 'dev' });
  const { report, overview, connections } = fake;
  return metrics
    .scrape({
      report: report(),
      overview: overview(),
      connections: connections(),
    })
    .finally(() => metrics.close());
}
