/**
 * The load generator, which uses the project's client library. It runs in its own process, so that its CPU time is
 * separate from the lab's.
 */
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { serveParent } from '../../lib/processes/worker.ts';
import { errorText } from '../../../src/base/text.ts';
import { createNodeTransport, nodeClientDeps } from '../../../src/network/client-transport.ts';
import { HAS_LOOPBACK_NETWORK } from '../../lib/host/loopback.ts';
import { RealCluster } from '../../lib/cluster/real-cluster.ts';
import {
  clientKeyOf,
  RECONNECTING_CLIENT,
  SHARED_KEY_READER,
  SHARED_KEY_WRITERS,
  type LoadClientSpec,
} from '../lab/cluster.ts';
import type { TimeLimits } from '../lab/targets.ts';
import { auditRecords, type DataAuditOptions, type DataAuditResult } from './audit.ts';
import { LoadClient } from './client.ts';
import { readCommittedEntries, type CommittedRange } from './committed-log.ts';
import { LoadFeed } from './feed.ts';
import {
  throughputCurve,
  computePhaseStatistics,
  ROUND_PHASES,
  type RoundPhase,
  type PhaseStatistics,
  type TimeInterval,
} from './figures.ts';
import { ClientHistory, type AnswerCheckResult } from './history.ts';
import { LogAuditor, type LogAuditResult } from './log-audit.ts';
import { NewClientProbe } from './newcomers.ts';
import { measureService, type ServiceFigures } from './service.ts';
import { SharedKeyLoad, type NamedClient } from './shared-keys.ts';
import { StallMonitor } from './stalls.ts';
import { LoadWatcher } from './watcher.ts';

export interface LogAuditOptions extends CommittedRange {
  readonly node: string;
  /** The names of the clients whose keys the attacker has. */
  readonly stolen: readonly string[];
}

export type LoadWorkerRequest =
  | {
      readonly type: 'connect';
      /** The working directory of the cluster. */
      readonly cwd: string;
      readonly clients: readonly LoadClientSpec[];
      readonly sharesKeys: boolean;
      readonly warmUpTurns: number;
    }
  | { readonly type: 'begin' }
  /** Begins a phase, and ends the one before. `pids` are the processes of the nodes. */
  | { readonly type: 'phase'; readonly name: RoundPhase; readonly pids: readonly number[] }
  /** Replaces these processes, after a restart. */
  | { readonly type: 'pids'; readonly pids: readonly number[] }
  | { readonly type: 'end'; readonly limits: TimeLimits }
  /** Only after `end`. The response is a `DataAuditResult`, or a text that says why there is none. */
  | ({ readonly type: 'audit' } & DataAuditOptions)
  /** Only after the node has stopped. The response is a `LogAuditResult`, or such a text. */
  | ({ readonly type: 'audit-log' } & LogAuditOptions);

export interface PhaseReport {
  readonly seconds: number;
  /** The figures of all clients except the victim. */
  readonly all: PhaseStatistics;
  readonly victim: PhaseStatistics;
}

export interface LoadReport {
  readonly phases: Readonly<Record<RoundPhase, PhaseReport>>;
  /** Operations per second, in steps of `THROUGHPUT_BIN_MS` from the first phase on. */
  readonly curve: readonly number[];
  readonly victimCurve: readonly number[];
  readonly answers: AnswerCheckResult;
  readonly service: ServiceFigures;
  readonly lastFailure: string;
  /** Why newly connected clients got no answer. */
  readonly turnedAway: readonly string[];
}

/** How long to wait at the end for the service to resume, and for operations in flight. */
const DRAIN_MS = 15_000;
const POLL_MS = 50;
const AUDIT_OPTIONS = { consistency: 'local', pageSize: 2_000, timeoutMs: 30_000 } as const;

const history = new ClientHistory();
const logs = new LogAuditor(history);
/** Clients dial from another address than nodes, where the system has one, so that an attacker can tell them apart. */
const transport = createNodeTransport(HAS_LOOPBACK_NETWORK ? '127.0.0.2' : undefined);
const clientDeps = { ...nodeClientDeps(), transport, makeTrust: logs.makeTrust };
const stalls = new StallMonitor();
let cluster = new RealCluster('');
let clients: readonly LoadClient[] = [];
let victims: readonly LoadClient[] = [];
let newcomers: NewClientProbe | null = null;
let watcher: LoadWatcher | null = null;
let sharedKeys: SharedKeyLoad | null = null;
let feed: LoadFeed | null = null;
let running: Promise<unknown> = Promise.resolve();
/** When each phase began. */
const marks: number[] = [];

async function openClient(name: string): Promise<NamedClient> {
  return { name, client: await cluster.client(name, 60_000, clientDeps) };
}

async function connect(request: Extract<LoadWorkerRequest, { type: 'connect' }>): Promise<void> {
  const { clients: wanted, sharesKeys, warmUpTurns } = request;
  const made = await Promise.all(
    wanted.map(async ({ name, inFlight, isVictim }) => {
      const { client } = await openClient(name);
      if (name === wanted[0]?.name) watcher = new LoadWatcher(client, history);
      return { client: new LoadClient(name, inFlight, client, history), isVictim };
    }),
  );
  clients = made.filter(({ isVictim }) => !isVictim).map(({ client }) => client);
  victims = made.filter(({ isVictim }) => isVictim).map(({ client }) => client);
  if (sharesKeys) {
    const rivals = await Promise.all(SHARED_KEY_WRITERS.map(openClient));
    const reader = await openClient(SHARED_KEY_READER);
    sharedKeys = new SharedKeyLoad(rivals, reader, history);
    feed = new LoadFeed((rivals[0] as NamedClient).client, reader.client, history);
  }
  newcomers = new NewClientProbe(cluster.genesis, await clientKeyOf(cluster, RECONNECTING_CLIENT));
  await Promise.all([...clients, ...victims].map((client) => client.first()));
  await clients[0]?.warmUp(warmUpTurns);
}

/** Extends the last phase until each client has had an answer in it, and then stops the load. Returns the phase's end. */
async function drain(everybody: readonly LoadClient[]): Promise<number> {
  const [sinceMs, endMs] = [marks.at(-1) ?? 0, performance.now() + DRAIN_MS];
  const waits = ({ done }: LoadClient): boolean => (done.at(-1)?.atMs ?? 0) < sinceMs;
  while (everybody.some(waits) && performance.now() < endMs) await sleep(POLL_MS);
  const overMs = performance.now();
  for (const client of everybody) client.end();
  newcomers?.end();
  watcher?.end();
  sharedKeys?.end();
  feed?.end();
  stalls.end();
  await Promise.race([running, sleep(Math.max(0, endMs - overMs), undefined, { ref: false })]);
  // The history learns of the operations that this ends.
  await Promise.all([...everybody.map((client) => client.close()), sharedKeys?.close()]);
  await running;
  return overMs;
}

async function end(limits: TimeLimits): Promise<LoadReport> {
  const everybody = [...clients, ...victims];
  const overMs = await drain(everybody);
  const [before, during, after] = ROUND_PHASES.map((name, at): TimeInterval => {
    const [fromMs, toMs] = [marks[at], marks[at + 1] ?? overMs];
    if (fromMs === undefined) throw new Error(`the phase ${name} never began`);
    return { fromMs, toMs };
  }) as [TimeInterval, TimeInterval, TimeInterval];
  const phase = (interval: TimeInterval): PhaseReport => ({
    seconds: (interval.toMs - interval.fromMs) / 1_000,
    all: computePhaseStatistics(clients, interval),
    victim: computePhaseStatistics(victims, interval),
  });
  return {
    phases: { before: phase(before), during: phase(during), after: phase(after) },
    curve: throughputCurve(clients, before.fromMs, overMs),
    victimCurve: throughputCurve(victims, before.fromMs, overMs),
    answers: { ...history.result, ...(sharedKeys && { shared: sharedKeys.checked }) },
    service: measureService(
      everybody,
      [watcher, sharedKeys, feed].flatMap((load) => load?.waits ?? []),
      { before, during, after },
      stalls.samples,
      limits,
    ),
    turnedAway: newcomers?.turnedAway ?? [],
    lastFailure: everybody.map(({ lastFailure }) => lastFailure).find((text) => text !== '') ?? '',
  };
}

async function audit(options: DataAuditOptions): Promise<DataAuditResult> {
  // Learns of the standbys.
  await cluster.status();
  await using reader = await cluster.client('reader', undefined, clientDeps);
  const items = reader.scan({}, { ...AUDIT_OPTIONS, node: options.node });
  const { clockDriftMs, requestTimeoutMs } = cluster.genesis.document.parameters;
  const isUnknown = (key: Uint8Array): boolean => sharedKeys?.isUnknown(key) === true;
  return await auditRecords(
    items,
    history,
    { ...options, clockDriftMs, requestTimeoutMs },
    isUnknown,
  );
}

function auditLog({ node, stolen, ...range }: LogAuditOptions): Promise<LogAuditResult> {
  const { clients: listed } = cluster.genesis.configuration;
  const ids = listed.filter(({ name }) => stolen.includes(name)).map(({ id }) => id);
  return logs.audit(node, readCommittedEntries(cluster.dataDirectory(node), range), ids);
}

serveParent(async (request: LoadWorkerRequest): Promise<unknown> => {
  switch (request.type) {
    case 'connect':
      cluster = new RealCluster(request.cwd);
      return connect(request);
    case 'begin':
      running = Promise.all([
        ...[...clients, ...victims].map((client) => client.run()),
        newcomers?.run(),
        watcher?.run(),
        sharedKeys?.run(),
        feed?.run(),
        stalls.run(path.join(cluster.cwd, 'disk-probe')),
      ]);
      return null;
    case 'phase':
      marks[ROUND_PHASES.indexOf(request.name)] = performance.now();
      stalls.pids = [process.pid, ...request.pids];
      return null;
    case 'pids':
      stalls.pids = [process.pid, ...request.pids];
      return null;
    case 'end':
      return end(request.limits);
    case 'audit':
      return audit(request).catch(errorText);
    case 'audit-log':
      return auditLog(request).catch(errorText);
  }
});
