/** Invented results of the benchmark. */
import type { FeatureTiming } from '../../bench/features/run.ts';
import { computeFigures } from '../../bench/figures/figures.ts';
import { summarizeLatency } from '../../scripts/lib/figures/statistics.ts';
import { reportView } from '../../bench/reports/view.ts';
import { makeBenchResult, type BenchResult, type MeasuredRow } from '../../bench/run/result.ts';
import { formatTerminalReport } from '../../bench/text/terminal.ts';
import { closedLoopWorkload, IDLE_WORKLOAD, openLoopWorkload } from '../../bench/workloads.ts';

export const HOSTILE = '<img src=x onerror=alert(1)>';

const ABSENCE = {
  workload: closedLoopWorkload('put', 64, 200),
  puts: 1_500,
  awaySeconds: 10,
  backMs: 7_000,
  perSecondBack: 130,
  perSecondAfter: 150,
  longestMs: 1_250,
  memory: { ownBytes: 210 * 2 ** 20, mappedBytes: 95 * 2 ** 20 },
  disk: [1, 2].map((factor) => ({ log: factor * 1e8, state: 3e7, snapshots: 6e7 })),
};

const COPIES = {
  workload: closedLoopWorkload('put', 64, 1_000),
  before: [150, 160],
  between: [155],
  restoreSeconds: 20,
  serveSeconds: 9,
  atRest: { seconds: 12, bytes: 1.5e9, newBytes: 1.5e9 },
  first: { seconds: 30, bytes: 1.5e9, newBytes: 1.5e9, puts: [130] },
  next: { seconds: 5, bytes: 1.5e9, newBytes: 2e7, puts: [140] },
  unchanged: { seconds: 2, bytes: 1.5e9, newBytes: 4e6 },
};

const LINKS = { delayMs: 40, directMs: 0.1, relayMs: 0.4, distantMs: 81 };

export function measurement(factor: number): MeasuredRow['rounds'][number] {
  const one = {
    leads: false,
    cpuUs: 1e6,
    mainThreadUs: 8e5,
    writtenBytes: 4096,
    diskBytes: 2048,
    rssBytes: 2 ** 27,
    peakBytes: 2 ** 27,
    loopDelayMs: 5,
  };
  return {
    seconds: 5,
    operations: 5_000,
    perSecond: 1_000 * factor,
    failed: 0,
    failure: null,
    open: null,
    terms: 0,
    othersCores: 0.01,
    stealCores: 0,
    latency: summarizeLatency([1, 2, 3, 40].map((ms) => ms * factor)),
    processes: [
      { ...one, name: 'node1', role: 'node', leads: true, counters: { syncs: 100, framesOut: 10 } },
      { ...one, name: 'node2', role: 'node', counters: { syncs: 100, framesOut: 10 } },
      { ...one, name: 'load', role: 'load', counters: null, loopDelayMs: null },
    ],
  };
}

export function rowOf(
  id: string,
  label: string,
  workload: MeasuredRow['workload'],
  factors: readonly number[] = [1, 1.5, 2],
): MeasuredRow {
  const rounds = factors.map((factor, at) => ({ ...measurement(factor), round: at + 1 }));
  const subject = { id, label, nodes: Number(id.split(':')[1]) };
  return { id: `${id} ${workload.id}`, subject, workload, rounds, figures: computeFigures(rounds) };
}

export function featureTimingOf(
  subject: string,
  id: string,
  [small, large]: readonly [number, number],
  othersCores = 0,
): FeatureTiming {
  const runs = (cpuMs: number) => [{ cpuMs, othersCores, stealCores: 0 }];
  const info = { id: subject, label: subject, nodes: 4 };
  return { id, unit: 'keys', size: 10, subject: info, samples: [runs(small), runs(large)] };
}

const GROWTH = {
  service: 'etcd',
  operation: HOSTILE,
  grown: { keys: 1 },
  costs: [1, 2, 4].map((scale) => ({ cpuUs: 1.5e6 * scale, heldBytes: 0, chargedUs: 1e6 * scale })),
};

const FRAME = {
  sender: 'a client',
  state: 'running',
  kind: 'change',
  variant: HOSTILE,
  bytes: 48_000,
  cpuUs: 4_000,
  chargedUs: 3_000,
  clockedUs: 0,
  verifications: 1_500,
  points: 0,
  roles: 0,
  commands: 0,
  hashes: 1_025,
} as const;

export function resultOf(report: string): BenchResult {
  const closedLoads = [closedLoopWorkload('put', 1, 200), closedLoopWorkload('put', 64, 200)];
  const loads = [
    IDLE_WORKLOAD,
    ...closedLoads,
    openLoopWorkload(500, 200),
    openLoopWorkload(900, 200),
  ];
  const rows = ['raft:3', 'tangaroa:4'].flatMap((id) =>
    (report === 'workloads' ? loads : closedLoads).map((load) =>
      rowOf(id, `${id} ${HOSTILE}`, load),
    ),
  );
  const kills = [800, 900, 1_000].map((outageMs) => ({ node: 'n', outageMs, catchUpMs: 100 }));
  const hangs = kills.map((kill) => ({ ...kill, outageMs: kill.outageMs + 400 }));
  const throttles = [{ node: 'n', replacedMs: 2_000, beforePerSecond: 200, afterPerSecond: 180 }];
  const subject = { id: 'tangaroa:4', label: HOSTILE, nodes: 4 };
  return makeBenchResult(
    {
      rows: report === 'failover' ? [] : rows,
      outages: report === 'failover' ? [{ subject, kills, hangs, throttles }] : [],
      ...(report === 'snapshots' ? { absences: [{ subject, ...ABSENCE }] } : {}),
      ...(report === 'wan' ? { links: LINKS } : {}),
      ...(report === 'backups' ? { copies: [{ subject, ...COPIES }] } : {}),
      ...(report === 'frames' ? { frames: [FRAME] } : {}),
      ...(report === 'features'
        ? { features: [featureTimingOf('tangaroa:4', HOSTILE, [150, 1_500])] }
        : {}),
      ...(report === 'costs' ? { growths: [GROWTH] } : {}),
      failures: [{ where: 'row', round: 2, message: HOSTILE }],
      yardsticks: null,
      notes: [HOSTILE],
    },
    {
      report,
      loadAtEnd: 0.5,
      ended: '2020-01-01T00:00:00Z',
      pace: { rounds: 3, seconds: 5, warmUpSeconds: 1 },
      machine: {
        cpu: HOSTILE,
        cores: 2,
        memoryGib: 8,
        system: 'linux x64',
        node: '20.19.0',
        commit: 'abc',
        date: '2020-01-01T00:00:00Z',
        loadAtStart: 0.1,
      },
    },
  );
}

export const viewOf = (result: BenchResult) => reportView(result, null);
export const textOf = (result: BenchResult, verbose = true) =>
  formatTerminalReport(viewOf(result), result, { verbose, processes: false });
