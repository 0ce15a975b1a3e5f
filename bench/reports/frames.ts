/** The CPU time of the costliest frames that each kind of sender can make, and of its longest turn (L2). */
import { pluralize } from '../../src/base/text.ts';
import { messageOf } from '../../scripts/lib/flags.ts';
import { formatNumber } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import type { BenchRunContext } from '../contract.ts';
import { barChart } from '../html/bar-chart.ts';
import type { BurstRow, MeasuredBurst } from '../frames/bursts.ts';
import type { FrameRow, MeasuredFrame } from '../frames/rows.ts';
import { EMPTY_REPORT_DATA, type ReportData } from '../run/result.ts';
import type { MeasurementFailure } from '../run/rounds.ts';
import { selectTiming, type BenchReport } from './plan.ts';

/** The fastest round counts, because noise and the compiler only add time. */
const ROUNDS = ['count', 'time', 'time'] as const;
const SHOWN_ROWS = 6;

function nameOf({ kind, variant, state }: Omit<FrameRow, 'measure'>): string {
  return `${kind} (${variant})${state === 'running' ? '' : `, while ${state}`}`;
}

export async function measureFrames(
  rows: readonly FrameRow[],
  { isLate, log }: Pick<BenchRunContext, 'isLate' | 'log'>,
): Promise<ReportData> {
  const frames = new Map<FrameRow, MeasuredFrame>();
  const failures: MeasurementFailure[] = [];
  for (const [round, mode] of ROUNDS.entries())
    for (const row of rows) {
      if (isLate()) break;
      const { measure, ...named } = row;
      const where = `${row.sender}: ${nameOf(row)}`;
      log(where);
      try {
        const cost = await measure(mode);
        const known = frames.get(row) ?? { ...named, ...cost };
        frames.set(row, { ...known, cpuUs: Math.min(known.cpuUs, cost.cpuUs) });
      } catch (error) {
        failures.push({ where, round: round + 1, message: messageOf(error) });
      }
    }
  return { ...EMPTY_REPORT_DATA, frames: [...frames.values()], failures };
}

function nameOfBurst({ sender, keys, connections, frames, link }: BurstRow): string {
  const spread =
    connections > 1
      ? ` (${keys > 0 ? `${pluralize(keys, 'key')}, ` : ''}${count(connections)} connections)`
      : '';
  return `${sender}${spread}: ${frames}${link === 'plain' ? '' : `, over ${link}`}`;
}

export async function measureBursts(
  rows: readonly BurstRow[],
  { isLate, log }: Pick<BenchRunContext, 'isLate' | 'log'>,
): Promise<Pick<ReportData, 'bursts' | 'failures'>> {
  const { measureBurst } = await import('../frames/bursts.ts');
  const bursts = new Map<BurstRow, MeasuredBurst>();
  const failures: MeasurementFailure[] = [];
  for (const round of ROUNDS.keys())
    for (const row of rows) {
      if (isLate()) break;
      const where = nameOfBurst(row);
      log(where);
      try {
        const turnUs = Math.min(await measureBurst(row), bursts.get(row)?.turnUs ?? Infinity);
        bursts.set(row, { ...row, turnUs });
      } catch (error) {
        failures.push({ where, round: round + 1, message: messageOf(error) });
      }
    }
  return { bursts: [...bursts.values()], failures };
}

/** The rows of each sender, the costliest first. */
function bySender(frames: readonly MeasuredFrame[]): (readonly [string, MeasuredFrame[]])[] {
  const sorted = frames.toSorted((a, b) => b.cpuUs - a.cpuUs);
  const senders = new Set(frames.map(({ sender }) => sender));
  return [...senders].map((sender) => [sender, sorted.filter((row) => row.sender === sender)]);
}

const count = (value: number): string => value.toLocaleString('en-US');
const milliseconds = (us = 0): string => formatNumber(Number((us / 1_000).toFixed(1)));

function tableOf(frames: readonly MeasuredFrame[]): TextTable {
  return {
    columns: [
      { title: '', left: true },
      { title: 'KiB' },
      {
        title: 'CPU ms',
        meaning: 'from the whole frame to the end of its turn, without the socket',
      },
      { title: 'charged ms', meaning: "what a node counts against the sender's accounts" },
      { title: 'checks', meaning: 'native signature checks' },
      {
        title: 'points',
        meaning: 'curve points decoded in JavaScript, for about a millisecond each',
      },
    ],
    rows: frames.map((frame) => [
      nameOf(frame),
      count(Math.ceil(frame.bytes / 1_024)),
      milliseconds(frame.cpuUs),
      milliseconds(frame.chargedUs),
      count(frame.verifications),
      count(frame.points),
    ]),
  };
}

function tableOfBursts(bursts: readonly MeasuredBurst[]): TextTable {
  return {
    columns: [
      { title: '', left: true },
      {
        title: 'turn ms',
        meaning: "the CPU time of the receiver's longest turn of the event loop",
      },
    ],
    rows: bursts.map((burst) => [nameOfBurst(burst), milliseconds(burst.turnUs)]),
  };
}

function plotOf(frames: readonly MeasuredFrame[]): string {
  const bars = frames.map((frame) => ({
    name: nameOf(frame),
    segments: [{ color: 0, value: frame.cpuUs / 1_000, name: 'CPU time' }],
  }));
  return barChart({ unit: 'ms', groups: [{ name: null, bars }] });
}

export const framesReport: BenchReport = {
  name: 'frames',
  summary:
    'the CPU time of the costliest frame and the longest turn that each kind of sender can cause',
  title: 'Costs of frames at their limits',
  flags: ['minutes'],
  plan: (options) => ({
    pace: { ...selectTiming(options), rounds: ROUNDS.length },
    rows: [],
    notes: [],
    // The rows make keys and signatures when they are loaded, which other reports need not wait for.
    measure: async (context) => {
      const data = await measureFrames((await import('../frames/rows.ts')).frameRows(), context);
      const { BURST_ROWS } = await import('../frames/bursts.ts');
      const { bursts = [], failures } = await measureBursts(BURST_ROWS, context);
      return { ...data, bursts, failures: [...data.failures, ...failures] };
    },
  }),
  lead: ({ frames = [] }) => {
    const worst = bySender(frames).map(
      ([sender, [row]]) => `${milliseconds(row?.cpuUs)} ms from ${sender}`,
    );
    return `The costliest frame took ${worst.join('; ')}.`;
  },
  sections: ({ frames = [], bursts = [] }) => [
    ...bySender(frames).map(([sender, rows]) => ({
      title: `From ${sender}`,
      table: tableOf(rows.slice(0, SHOWN_ROWS)),
      plot: () => plotOf(rows.slice(0, SHOWN_ROWS)),
    })),
    ...(bursts.length === 0
      ? []
      : [{ title: 'Bursts of small frames', table: tableOfBursts(bursts) }]),
  ],
};
