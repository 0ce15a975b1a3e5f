/**
 * The load generator, which uses the project's client library. It runs in its own process, so that its CPU time is
 * separate from the lab's.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RealCluster } from '../../cluster/real-cluster.ts';
import { clientKeyOf, RECONNECTING_CLIENT } from '../lab/cluster.ts';
import { serveParent } from '../../../bench/cluster/worker.ts';
import { LoadClient } from './client.ts';
import type { RoundPhase, PhaseStatistics } from './figures.ts';
import { throughputCurve, computePhaseStatistics, ROUND_PHASES } from './figures.ts';
import type { ClientWriteLog } from './write-log.ts';
import { NewClientProbe } from './newcomers.ts';

export interface LoadClientSpec {
  readonly name: string;
  readonly inFlight: number;
  /** Whether some attacks single out this client. Its figures are separate from those of all others. */
  readonly isVictim: boolean;
}

export type LoadWorkerRequest =
  | {
      readonly type: 'connect';
      /** The working directory of the cluster. */
      readonly cwd: string;
      readonly clients: readonly LoadClientSpec[];
    }
  | { readonly type: 'begin' }
  /** Begins a phase, and ends the one before. */
  | { readonly type: 'phase'; readonly name: RoundPhase }
  | { readonly type: 'end' };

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
  readonly ledgers: readonly ClientWriteLog[];
  readonly lastFailure: string;
  /** Why newly connected clients got no answer. */
  readonly turnedAway: readonly string[];
}

/** How long to wait for operations in flight at the end. The others count as not acknowledged. */
const DRAIN_MS = 10_000;

let clients: readonly LoadClient[] = [];
let victims: readonly LoadClient[] = [];
let newcomers: NewClientProbe | null = null;
let running: Promise<unknown> = Promise.resolve();
/** When each phase began. */
const marks: number[] = [];

async function connect(cwd: string, wanted: readonly LoadClientSpec[]): Promise<void> {
  const cluster = new RealCluster(cwd);
  const made = await Promise.all(
    wanted.map(async ({ name, inFlight, isVictim }) => {
      const client = await cluster.client(name, 60_000);
      return { client: new LoadClient(name, client, inFlight), isVictim };
    }),
  );
  clients = made.filter(({ isVictim }) => !isVictim).map(({ client }) => client);
  victims = made.filter(({ isVictim }) => isVictim).map(({ client }) => client);
  newcomers = new NewClientProbe(cluster.genesis, await clientKeyOf(cluster, RECONNECTING_CLIENT));
  await Promise.all([...clients, ...victims].map((client) => client.first()));
  await clients[0]?.warmUp();
}

async function end(): Promise<LoadReport> {
  const overMs = performance.now();
  const everybody = [...clients, ...victims];
  for (const client of everybody) client.end();
  newcomers?.end();
  await Promise.race([running, sleep(DRAIN_MS, undefined, { ref: false })]);
  const ledgers = everybody.map((client) => client.ledger);
  await Promise.all(everybody.map((client) => client.close()));
  const phase = (name: RoundPhase): PhaseReport => {
    const at = ROUND_PHASES.indexOf(name);
    const [fromMs, toMs] = [marks[at], marks[at + 1] ?? overMs];
    if (fromMs === undefined) throw new Error(`the phase ${name} never began`);
    const stretch = { fromMs, toMs };
    return {
      seconds: (toMs - fromMs) / 1_000,
      all: computePhaseStatistics(clients, stretch),
      victim: computePhaseStatistics(victims, stretch),
    };
  };
  const fromMs = marks[0] ?? overMs;
  return {
    phases: { before: phase('before'), during: phase('during'), after: phase('after') },
    curve: throughputCurve(clients, fromMs, overMs),
    victimCurve: throughputCurve(victims, fromMs, overMs),
    ledgers,
    turnedAway: newcomers?.turnedAway ?? [],
    lastFailure: everybody.map(({ lastFailure }) => lastFailure).find((text) => text !== '') ?? '',
  };
}

serveParent(async (request: LoadWorkerRequest): Promise<unknown> => {
  switch (request.type) {
    case 'connect':
      return connect(request.cwd, request.clients);
    case 'begin':
      running = Promise.all([
        ...[...clients, ...victims].map((client) => client.run()),
        newcomers?.run(),
      ]);
      return null;
    case 'phase':
      marks[ROUND_PHASES.indexOf(request.name)] = performance.now();
      return null;
    case 'end':
      return end();
  }
});
