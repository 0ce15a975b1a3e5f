/** The metrics that Prometheus gets from a node with the given report. */
import { PrometheusMetrics } from '../../src/monitoring/port/metrics.ts';
import type { FakeMonitoredNode } from '../monitoring/port/admin-port-fixture.ts';

export function scrape(fake: FakeMonitoredNode, node = 'node1'): Promise<string> {
  const metrics = new PrometheusMetrics({ node, cluster: 'dev' });
  const { report, overview, connections } = fake;
  return metrics
    .scrape({
      report: report(),
      overview: overview(),
      connections: connections(),
    })
    .finally(() => metrics.close());
}
