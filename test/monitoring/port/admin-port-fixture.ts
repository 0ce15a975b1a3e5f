/** A fake node for the admin port. The test sets what it reports. */
import { connect } from 'node:net';
import { text as readAll } from 'node:stream/consumers';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import { NodeMetrics, summarizeMetrics } from '../../../src/replica/node-metrics.ts';
import { AdminPort } from '../../../src/monitoring/port/admin-port.ts';
import type { MonitoredNode } from '../../../src/monitoring/port/node-monitor.ts';
import type { Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import { clusterViewFromOneNode } from '../../../src/health/cluster-view.ts';
import { buildOverview, type ClusterOverview } from '../../../src/health/overview.ts';
import { faultModelOf } from '../../../src/wire/protocol.ts';
import {
  parseStatusReport,
  type OwnClientStatus,
  type StatusReport,
  type SnapshotStatus,
} from '../../../src/wire/report.ts';
import { CONFIGURATION, reportOf, type ReportOverrides } from '../../health/reports.ts';

export const NAMES = { cluster: 'dev', protocol: 'tangaroa' } as const;

export class FakeMonitoredNode implements MonitoredNode {
  readonly metrics = new NodeMetrics();
  said: ReportOverrides = {};
  diverged: StatusReport['diverged'] & object = [];
  snapshots: SnapshotStatus = { logFrom: 1, stable: null, fetching: null };
  ownClient: OwnClientStatus = { cutOff: null, certificateEndMs: null };
  configuration: Configuration = CONFIGURATION;
  keySince = 0 as Epoch;
  /** G9, G10: the nodes that lost their votes, and the standbys that have them. */
  replaced: Readonly<Record<string, string>> = {};

  report = (): StatusReport => ({
    ...parseStatusReport(reportOf('node1', this.said)),
    clockMs: Date.now(),
    certificateEndMs: Date.now() + 10 ** 10,
    diverged: this.diverged,
    ownClient: this.ownClient,
    space: [{ prefix: 'acme/', used: 1_500 }],
    disk: { log: 9e7, state: 3e7, snapshots: 2e7 },
    snapshots: this.snapshots,
    ...summarizeMetrics(this.metrics, 0),
  });
  readonly membership = () => ({
    configuration: this.configuration,
    faults: faultModelOf('tangaroa'),
    keySince: () => this.keySince,
    replacementOf: (id: NodeId) => (this.replaced[id] ?? null) as NodeId | null,
  });
  readonly connections = () => ({ clients: 2, unauthenticated: 0 });
  missing: () => readonly string[] = () => [];

  overview = (): ClusterOverview => {
    const report = this.report();
    const view = clusterViewFromOneNode(report, this.membership());
    return buildOverview(report, view, view, NAMES);
  };
}

/** An admin port on loopback. Its node is open unless the test says otherwise. */
export class AdminPortFixture implements AsyncDisposable {
  readonly node: FakeMonitoredNode = new FakeMonitoredNode();
  readonly log: string[] = [];
  readonly admin: AdminPort;
  /** `http://127.0.0.1:port` */
  url = '';

  constructor(port = 0, cluster: string = NAMES.cluster) {
    this.admin = new AdminPort(
      {
        listen: { host: '127.0.0.1', port },
        ...NAMES,
        cluster,
        node: 'node1',
        address: 'n1.example.org:7101',
      },
      {
        log: (_level, code, said, detail) => {
          this.log.push(`${code}: ${said}`);
          if (code === 'admin-listening') this.url = `http://${String(detail?.['address'])}`;
        },
      },
    );
  }

  async start(isOpen = true): Promise<this> {
    await this.admin.listen();
    if (isOpen) this.admin.watch(this.node);
    return this;
  }

  async get(path: string, headers: Readonly<Record<string, string>> = {}) {
    const response = await fetch(this.url + path, { headers });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }

  /** The first line of the answer to a request that `fetch` would not send. */
  async raw(...lines: readonly string[]): Promise<string> {
    const socket = connect(Number(new URL(this.url).port), '127.0.0.1');
    socket.end(`${lines.join('\r\n')}\r\n\r\n`);
    return (await readAll(socket)).split('\r\n', 1)[0] as string;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.admin.close();
  }
}
