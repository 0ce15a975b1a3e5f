/** The figures of each row, and how they follow from the measurements. */
import type { GetCounts } from '../load/drivers/get-counter.ts';
import type { ProcessUse, RoundMeasurement } from '../load/measurement.ts';
import {
  hasEnoughSamples,
  medianAndRange,
  type MedianAndRange,
} from '../../scripts/lib/figures/statistics.ts';

interface FigureKind {
  key: string;
  /** The heading of the figure's column. */
  title: string;
  /** A one-line explanation for the reader. */
  meaning: string;
  /** Without it, lower is better. Null if neither direction is. */
  better?: 'higher' | null;
  of: FigureExtractor;
}

/** Returns null if the machine or the measured system does not report the value. */
type FigureExtractor = (measurement: RoundMeasurement) => number | null;

/** The sum over all processes with the role. It is null if one of them reports no value. */
const sum =
  (of: (process: ProcessUse) => number | null, role: 'node' | 'load' = 'node'): FigureExtractor =>
  ({ processes }) => {
    const values = processes.filter((one) => one.role === role).map(of);
    if (values.length === 0 || values.includes(null)) return null;
    return values.reduce((total: number, value) => total + (value ?? 0), 0);
  };

/** The figure of the node with the highest value. */
const worst =
  (of: (process: ProcessUse) => number | null): FigureExtractor =>
  ({ processes }) => {
    const values = processes.map((one) => (one.role === 'node' ? of(one) : null));
    const known = values.filter((value) => value !== null);
    return known.length === 0 ? null : Math.max(...known);
  };

/** The sum of one of the nodes' own counters. */
const counter = (name: string) => sum(({ counters }) => counters?.[name] ?? null);

const eachOperation =
  (total: FigureExtractor, unit = 1): FigureExtractor =>
  (measurement) => {
    const value = measurement.operations === 0 ? null : total(measurement);
    return value === null ? null : value / unit / measurement.operations;
  };

const eachSecond =
  (total: FigureExtractor, unit = 1): FigureExtractor =>
  (measurement) => {
    const value = total(measurement);
    return value === null ? null : value / unit / measurement.seconds;
  };

/** A count for each hundred linearizable gets, from the counters of the clients. */
const percentOfGets =
  (count: (counts: GetCounts) => number): FigureExtractor =>
  ({ processes }) => {
    const counters = processes.find(({ role }) => role === 'load')?.counters;
    const { gets = 0, polledGets = 0, orderedGets = 0 } = counters ?? {};
    return gets === 0 ? null : (100 * count({ gets, polledGets, orderedGets })) / gets;
  };

const nodesCpu = sum(({ cpuUs }) => cpuUs);
const loadCpu = sum(({ cpuUs }) => cpuUs, 'load');
const MIB = 1024 * 1024;
const PERCENTILES = [
  ['p50', 50],
  ['p90', 90],
  ['p99', 99],
  ['p999', 99.9],
  ['max', 100],
] as const;

export const latencySamples = ({ latency, operations }: RoundMeasurement): number =>
  latency?.samples ?? operations;

export const BUSIEST_THREAD_CAVEAT =
  'CPU time of the busiest main thread of any node, per operation. On separate machines, that thread limits the throughput. This is a bound from one machine, and no measured throughput.';

export const FIGURE_KINDS: readonly FigureKind[] = [
  {
    key: 'perSecond',
    title: 'ops/s',
    meaning: 'operations acknowledged per second; in an open loop, within their timeout',
    better: 'higher',
    of: ({ operations, perSecond, open }) => (operations === 0 && open === null ? null : perSecond),
  },
  ...PERCENTILES.map(([key, percent]) => ({
    key: `${key}Ms`,
    title: percent === 100 ? 'max ms' : `p${percent} ms`,
    meaning:
      'latency; in an open loop, since the moment the operation was due. A percentile with too few samples is left out',
    of: (measurement: RoundMeasurement) =>
      hasEnoughSamples(latencySamples(measurement), percent)
        ? (measurement.latency?.[key] ?? null)
        : null,
  })),
  {
    key: 'cpuUs',
    title: 'CPU µs/op',
    meaning: 'user and system time of all nodes and the load generator, per operation',
    of: eachOperation((measurement) => {
      const [nodes, load] = [nodesCpu(measurement), loadCpu(measurement)];
      return nodes === null || load === null ? null : nodes + load;
    }),
  },
  {
    key: 'nodesCpuUs',
    title: 'nodes µs/op',
    meaning: 'CPU time of all nodes together, per operation',
    of: eachOperation(nodesCpu),
  },
  {
    key: 'threadUs',
    title: 'thread µs/op',
    meaning: BUSIEST_THREAD_CAVEAT,
    of: eachOperation(worst(({ mainThreadUs }) => mainThreadUs ?? null)),
  },
  {
    key: 'loadCpuUs',
    title: 'client µs/op',
    meaning: 'CPU time of the load generator, with the client library, per operation',
    of: eachOperation(loadCpu),
  },
  {
    key: 'loadCores',
    title: 'load cores',
    meaning: 'cores that the load generator kept busy: near 1, the generator is the bottleneck',
    better: null,
    of: eachSecond(loadCpu, 1e6),
  },
  {
    key: 'writtenKib',
    title: 'KiB/op',
    meaning: 'KiB that all nodes wrote to sockets and files, per operation (wchar in /proc)',
    of: eachOperation(
      sum(({ writtenBytes }) => writtenBytes),
      1024,
    ),
  },
  {
    key: 'diskKib',
    title: 'disk KiB/op',
    meaning: 'KiB that all nodes wrote to disk, per operation (write_bytes in /proc)',
    of: eachOperation(
      sum(({ diskBytes }) => diskBytes),
      1024,
    ),
  },
  {
    key: 'syncs',
    title: 'syncs/op',
    meaning: 'synced writes of all nodes together, per operation',
    of: eachOperation(counter('syncs')),
  },
  {
    key: 'framesOut',
    title: 'frames/op',
    meaning: 'frames that all nodes sent, per operation',
    of: eachOperation(counter('framesOut')),
  },
  {
    key: 'verified',
    title: 'received/op',
    meaning: 'valid messages that all nodes received and processed, signed or not, per operation',
    of: eachOperation(counter('verified')),
  },
  ...[
    { key: 'requests', title: 'requests/op', what: 'requests that clients sent to all nodes' },
    { key: 'reads', title: 'reads/op', what: 'queries of clients, such as for the leader' },
    { key: 'replies', title: 'replies/op', what: 'answers of all nodes to clients' },
    { key: 'signatures', title: 'signed/op', what: 'signatures that all nodes made' },
  ].map(({ key, title, what }) => ({
    key,
    title,
    meaning: `${what}, per operation`,
    of: eachOperation(counter(key)),
  })),
  {
    key: 'repeatedGets',
    title: 'repeated %',
    meaning:
      'further attempts for each hundred gets: another poll of the voters, or the log after a poll',
    of: percentOfGets(({ gets, polledGets, orderedGets }) =>
      Math.max(0, polledGets + orderedGets - gets),
    ),
  },
  {
    key: 'orderedGets',
    title: 'in log %',
    meaning: 'the share of gets that went through the log',
    of: percentOfGets(({ orderedGets }) => orderedGets),
  },
  {
    key: 'perEntry',
    title: 'ops/entry',
    meaning: 'operations that share a log entry',
    better: 'higher',
    of: (measurement) => {
      const entries = worst(({ counters }) => counters?.['entries'] ?? null)(measurement);
      return entries === null || measurement.operations === 0
        ? null
        : measurement.operations / Math.max(1, entries);
    },
  },
  {
    key: 'nodesCores',
    title: 'cores',
    meaning: 'cores that all nodes together kept busy',
    of: eachSecond(nodesCpu, 1e6),
  },
  ...[
    { name: 'framesOut', title: 'frames/s', what: 'frames sent' },
    { name: 'verified', title: 'received/s', what: 'valid messages received and processed' },
    { name: 'syncs', title: 'syncs/s', what: 'synced writes' },
  ].map(({ name, title, what }) => ({
    key: `${name}PerSecond`,
    title,
    meaning: `${what} of all nodes together, per second`,
    of: eachSecond(counter(name)),
  })),
  {
    key: 'rssMib',
    title: 'RSS MiB',
    meaning: 'memory of the largest node at the end (VmRSS)',
    of: worst(({ rssBytes }) => rssBytes && rssBytes / MIB),
  },
  {
    key: 'peakMib',
    title: 'peak MiB',
    meaning: 'memory of the largest node at its highest during the row (VmHWM)',
    of: worst(({ peakBytes }) => peakBytes && peakBytes / MIB),
  },
  {
    key: 'loopDelayMs',
    title: 'loop ms',
    meaning: "the longest delay of any node's event loop",
    of: worst(({ loopDelayMs }) => loopDelayMs),
  },
  {
    key: 'othersCores',
    title: 'others',
    meaning: 'cores that everything else on the machine kept busy, which disturbed the row',
    better: null,
    of: ({ othersCores }) => othersCores,
  },
  {
    key: 'stealCores',
    title: 'steal',
    meaning: 'cores that the hypervisor gave to others',
    better: null,
    of: ({ stealCores }) => stealCores,
  },
  {
    key: 'unanswered',
    title: 'unanswered',
    meaning:
      'in an open loop: operations that were due, but not acknowledged when the time was over',
    of: ({ open }) => open?.unanswered ?? null,
  },
  {
    key: 'latenessMs',
    title: 'late ms',
    meaning: "in an open loop: the 99th percentile of the generator's own lateness",
    better: null,
    of: ({ open }) => (open !== null && hasEnoughSamples(open.due, 99) ? open.latenessP99Ms : null),
  },
];

export function findFigureKind(key: string): FigureKind {
  const kind = FIGURE_KINDS.find((figure) => figure.key === key);
  if (kind === undefined) throw new Error(`there is no figure ${key}`);
  return kind;
}

/** The value of a figure in one round; null if the round lacks it. */
export function figureOfRound(measurement: RoundMeasurement, key: string): number | null {
  const value = findFigureKind(key).of(measurement);
  return Number.isFinite(value) ? value : null;
}

/** Returns the figures that every round has. `rounds` must not be empty. */
export function computeFigures(
  rounds: readonly RoundMeasurement[],
): Record<string, MedianAndRange> {
  const figures: Record<string, MedianAndRange> = {};
  for (const { key } of FIGURE_KINDS) {
    const values = rounds.flatMap((round) => figureOfRound(round, key) ?? []);
    if (values.length === rounds.length) figures[key] = medianAndRange(values);
  }
  return figures;
}
