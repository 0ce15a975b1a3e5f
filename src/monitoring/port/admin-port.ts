/**
 * A node's admin port: health, metrics, status, events and the dashboard. It cannot change anything. It listens before
 * the node is open, so that a supervisor does not mistake a slow start for a failure.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { limits } from '../../base/limits.ts';
import { errorText } from '../../base/text.ts';
import type { ClusterOverview } from '../../health/overview.ts';
import type { Logger } from '../../replica/ports.ts';
import {
  formatAddress,
  toListenError,
  ListenError,
  parseAddress,
  type Address,
} from '../../network/address.ts';
import { listenOnAllAddresses } from '../../network/listen.ts';
import { createSerialHttpServer } from '../../network/serial-http-server.ts';
import { StrangerConnections } from '../../network/stranger-connections.ts';
import { isLoopback } from '../../wire/address.ts';
import type { ServerSentEventHub } from './event-streams.ts';
import { checkAdminRequest, SECURITY_HEADERS } from './guard.ts';
import { METRICS_CONTENT_TYPE } from './exposition.ts';
import { PrometheusMetrics } from './metrics.ts';
import { loadDashboardFiles, type DashboardFile } from './page.ts';
import { NodeMonitor, type MonitoredNode, type NodeMonitorOptions } from './node-monitor.ts';

export interface AdminPortOptions extends NodeMonitorOptions {
  readonly listen: Address;
  readonly node: string;
  /** The node's `host:port` when it started; null if unknown. */
  readonly address: string | null;
}

export interface AdminPortDeps {
  readonly log: Logger;
}

/** An idle socket is closed after this time. Event streams are never idle. */
const IDLE_MS = 30_000;
const HEAD_MS = 5_000;

const TEXT = 'text/plain; charset=utf-8';
const JSON_TYPE = 'application/json; charset=utf-8';

export class AdminPort {
  readonly #options: AdminPortOptions;
  readonly #deps: AdminPortDeps;
  readonly #server: Server;
  readonly #monitor: NodeMonitor;
  /**
   * Created only at the first scrape, so that garbage collections are not observed unless somebody reads the metrics.
   */
  #metrics: PrometheusMetrics | null = null;
  #dashboardFiles: ReadonlyMap<string, DashboardFile> | null = null;
  #openingReason = 'the node is checking its log and its state';

  constructor(options: AdminPortOptions, deps: AdminPortDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#monitor = new NodeMonitor(options);
    this.#server = createSerialHttpServer(
      {
        maxHeaderSize: limits.adminRequestBytesMax,
        headersTimeout: HEAD_MS,
        requestTimeout: HEAD_MS,
        connectionsCheckingInterval: HEAD_MS,
      },
      { log: deps.log, answer: (request, response) => void this.#answer(request, response) },
    );
    // L2: nobody authenticates at this port.
    const strangers = new StrangerConnections(limits.adminConnectionsMax);
    this.#server.on('connection', (socket: Socket) => strangers.admit(socket));
    this.#server.setTimeout(IDLE_MS);
  }

  get events(): ServerSentEventHub {
    return this.#monitor.events;
  }

  /**
   * The admin port's number, if it listens on the host that the configuration lists for this node; otherwise null.
   * Browsers can then reach it at that host.
   */
  get portAtListedHost(): number | null {
    const { address: host, port } = this.#server.address() as AddressInfo;
    const listed = parseAddress(this.#options.address ?? '')?.host;
    if (listed === undefined) return null;
    const isNamed = [host, this.#options.listen.host].includes(listed);
    return isNamed ||
      host === '0.0.0.0' ||
      host === '::' ||
      (host === '127.0.0.1' && listed === 'localhost')
      ? port
      : null;
  }

  /** @throws ListenError if it cannot listen on the address */
  async listen(): Promise<void> {
    const { log } = this.#deps;
    const { host } = this.#options.listen;
    await listenOnAllAddresses(this.#server, this.#options.listen).catch((error: Error) => {
      const { code, address, message } = toListenError(formatAddress(this.#options.listen), error);
      throw new ListenError(code, address, `the admin port: ${message}`, error);
    });
    this.#server.on('error', (error) => this.#logError(error));
    const address = formatAddress({ host, port: (this.#server.address() as AddressInfo).port });
    const readers = isLoopback(host) ? 'this machine' : 'every program that reaches it';
    const text = `admin port and dashboard at http://${address}/, for ${readers}`;
    log('info', 'admin-listening', text, { address });
  }

  /** Sets the reason that `/readyz` and `/status` give while the node is starting. */
  opening(reason: string): void {
    this.#openingReason = reason;
  }

  /** Starts to monitor the node. Called once the node has opened its data. */
  watch(watched: MonitoredNode): void {
    this.#monitor.begin(watched, (error) => this.#logError(error));
  }

  async close(): Promise<void> {
    this.#monitor.end();
    this.#metrics?.close();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeIdleConnections();
    const timer = setTimeout(() => this.#server.closeAllConnections(), 1_000);
    await closed;
    clearTimeout(timer);
  }

  #logError(error: unknown): void {
    this.#deps.log('error', 'admin-port', errorText(error));
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { node, address, listen } = this.#options;
    const own = this.#monitor.latest?.overview.members.find(({ id }) => id === node)?.address;
    const listed = parseAddress(own ?? address ?? '')?.host;
    const names = [listen.host, ...(listed === undefined ? [] : [listed])];
    const denial = checkAdminRequest(request, names);
    if (denial !== null) {
      response.setHeader('connection', 'close');
      return send(response, denial.status, TEXT, `${denial.reason}\n`);
    }
    try {
      await this.#route(request, response);
    } catch (error) {
      this.#logError(error);
      if (!response.headersSent) send(response, 500, TEXT, "internal error; see the node's log\n");
      else response.destroy();
    }
  }

  get #status(): ClusterOverview | object {
    const { node, cluster } = this.#options;
    const opening = { cluster, node, state: 'opening', reason: this.#openingReason };
    return this.#monitor.latest?.overview ?? opening;
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = '', query = ''] = (request.url ?? '').split('?', 2);
    const { latest: seen, events, history } = this.#monitor;
    switch (path) {
      case '/livez':
        return send(response, 200, TEXT, 'live\n');
      case '/readyz': {
        const reasons = seen?.overview.notReady ?? [this.#openingReason];
        const text = reasons.length === 0 ? ['ready'] : ['not ready', ...reasons];
        return send(response, reasons.length === 0 ? 200 : 503, TEXT, `${text.join('\n')}\n`);
      }
      case '/metrics': {
        const metrics = (this.#metrics ??= new PrometheusMetrics(this.#options));
        const text = await metrics.scrape(seen);
        return send(response, 200, METRICS_CONTENT_TYPE, text);
      }
      case '/status':
        return send(response, 200, JSON_TYPE, `${JSON.stringify(this.#status)}\n`);
      case '/history': {
        const after = Number(new URLSearchParams(query).get('after') ?? 0);
        const recent = events.kept.filter(({ timeMs }) => !(timeMs <= after));
        const known = { status: this.#status, samples: history.after(after), events: recent };
        return send(response, 200, JSON_TYPE, `${JSON.stringify(known)}\n`);
      }
      case '/events': {
        if (events.open(response, request.headers['last-event-id']?.toString() ?? null)) return;
        const text = `the limit of ${limits.adminStreamsMax} open event streams is reached`;
        return send(response, 503, TEXT, text);
      }
      default: {
        this.#dashboardFiles ??= await loadDashboardFiles();
        const file = this.#dashboardFiles.get(path);
        if (file === undefined) return send(response, 404, TEXT, `there is nothing at ${PATHS}\n`);
        return send(response, 200, file.type, file.content);
      }
    }
  }
}

const PATHS = 'this path; there are /, /livez, /readyz, /metrics, /status, /history and /events';

function send(response: ServerResponse, status: number, type: string, content: string): void {
  const length = Buffer.byteLength(content);
  const headers = { ...SECURITY_HEADERS, 'content-type': type, 'content-length': length };
  response.writeHead(status, headers).end(content);
}
