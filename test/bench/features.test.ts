/** The report `features`: its checks notice wrong results, and its table ranks and marks what it should. */
import { tmpdir } from 'node:os';
import { expect, test, vi } from 'vitest';
import { parseBenchArguments } from '../../bench/arguments.ts';
import * as commands from '../../bench/features/command-jobs.ts';
import * as etcd from '../../bench/features/etcd-jobs.ts';
import { entriesOf, type Entry, type Job } from '../../bench/features/job.ts';
import { CpuMeter } from '../../bench/features/meter.ts';
import { selectFeatureRows } from '../../bench/features/rows.ts';
import * as jobs from '../../bench/features/store-jobs.ts';
import { measureFeatures, WARM_UP_PUTS } from '../../bench/features/run.ts';
import { publishedFiles, whyUnpublishable } from '../../bench/publish/pages.ts';
import { featuresReport, featureTable } from '../../bench/reports/features.ts';
import { reportView } from '../../bench/reports/view.ts';
import { featureTimingOf, resultOf } from './results.ts';

const SIZE = 3;
const FILLED = entriesOf('filled/', SIZE);

/** Runs a job on a store that has only these methods. */
async function runOn(job: Job<never>, methods: object): Promise<void> {
  const store = { put: async () => ({ header: {} }), fill: async () => undefined, ...methods };
  const { run, check } = await job({
    size: SIZE,
    prefix: 'p/',
    file: 'file',
    store,
    connect: async (count: number) => Array.from({ length: count }, () => store),
    filled: async () => 'filled/',
    command: (methods as { command: never }).command,
  } as never);
  await run();
  await check();
}

const listing = (entries: readonly Entry[]) => ({ list: async () => entries });
const BESIDE: Entry[] = [['p/gone0', 'stays']];
const deleting = (count: number, left: Entry[]) => ({
  deletePrefix: async () => count,
  ...listing(left),
});
const counting = (count: number) => ({ call: async () => ({ count }) });
const renewing = (ttl: number) => ({
  grant: async () => 1,
  renewer: () => async () => ttl,
  call: async () => ({}),
});
const printing = (entries: readonly Entry[]) => ({
  command: async () =>
    entries.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join(''),
});
const compacting = (isReadable: boolean) => ({
  ...listing(entriesOf('p/', SIZE)),
  call: async (name: string) =>
    name === 'KV.range' && !isReadable ? Promise.reject(new Error()) : {},
});

function locking(isExclusive: boolean) {
  let free = Promise.resolve();
  const lock = async () => {
    const before = free;
    let release!: () => void;
    free = new Promise((resolve) => (release = resolve));
    if (isExclusive) await before;
    return release;
  };
  return { lock };
}

test.for<[string, Job<never>, object, object]>([
  ['a lost put', jobs.puts, listing(entriesOf('p/', SIZE)), listing(entriesOf('p/', SIZE - 1))],
  ['a missing item', jobs.list, listing(FILLED), listing(FILLED.slice(1))],
  ['items out of order', jobs.list, listing(FILLED), listing(FILLED.toReversed())],
  ['a short value', jobs.list, listing(FILLED), listing(entriesOf('filled/', SIZE, 199))],
  ['a key that stays', jobs.deletePrefix, deleting(3, BESIDE), deleting(3, [...FILLED, ...BESIDE])],
  ['a deletion beyond the prefix', jobs.deletePrefix, deleting(3, BESIDE), deleting(3, [])],
  ['a wrong number of deletions', jobs.deletePrefix, deleting(3, BESIDE), deleting(2, BESIDE)],
  ['two holders of a lock', jobs.lockWaiters, locking(true), locking(false)],
  ['a wrong first count', etcd.firstCount, counting(SIZE), counting(SIZE + 1)],
  ['a wrong later count', etcd.counts, counting(SIZE), counting(0)],
  ['an ended lease', etcd.renewals(2), renewing(60), renewing(0)],
  ['a history that stays', etcd.compaction, compacting(false), compacting(true)],
  ['a short export', commands.exportPrefix, printing(FILLED), printing(FILLED.slice(1))],
  ['an incomplete backup', commands.backup, printing(FILLED), printing(FILLED.slice(1))],
])('a job notices %s', async ([, job, right, wrong]) => {
  await runOn(job, right);
  await expect(runOn(job, wrong)).rejects.toThrow('wrong result');
});

const TIMINGS = [
  featureTimingOf('tangaroa:4', 'fast', [10, 100]),
  featureTimingOf('tangaroa:4', 'quadratic', [10, 1_000]),
  featureTimingOf('tangaroa:4', 'noisy', [0.1, 48]),
  featureTimingOf('etcd:3', 'fast', [5, 50]),
  featureTimingOf('etcd:3', 'quadratic', [5, 50]),
  featureTimingOf('etcd:3', 'noisy', [-0.5, 6]),
];
const resultWith = (features: typeof TIMINGS) => ({
  ...resultOf('features'),
  rows: [],
  failures: [],
  features,
});

test('the table begins with the worst ratio, marks steep growth, and divides no noise', () => {
  expect(featureTable(TIMINGS).rows.map(([job, , , , ...rest]) => [job, ...rest])).toEqual([
    ['quadratic', '2 / 20', 'superlinear'],
    ['noisy', '– / 8', ''],
    ['fast', '2 / 2', ''],
  ]);
  expect(featuresReport.lead(resultWith(TIMINGS))).toMatch(
    /^1 of 3 jobs took more.*\(quadratic\)/u,
  );
});

test("an earlier run without etcd is divided by the later run's etcd", () => {
  const earlier = resultWith([featureTimingOf('before:4', 'fast', [20, 500])]);
  const { table } = reportView(resultWith(TIMINGS), earlier).sections.at(-1)!;
  expect(table?.rows.at(-1)).toEqual(['fast', '20 / 500', '10 / 100', '4 / 10', '2 / 2']);
});

test('without etcd, the report says how to get it, and keeps its own figures', async () => {
  vi.stubEnv('PATH', '');
  const plan = await featuresReport.plan(parseBenchArguments(['features'], ['features']));
  vi.unstubAllEnvs();
  expect(plan.notes).toEqual([expect.stringContaining('github.com/etcd-io/etcd/releases')]);
  expect(JSON.stringify(plan.settings)).not.toContain('etcd:3');
  expect(featureTable(TIMINGS.slice(0, 1)).rows[0]?.slice(2, 5)).toEqual([
    '10 / 100',
    '– / –',
    '– / –',
  ]);
});

test('--rows takes rows and interfaces, and refuses other names', () => {
  const ids = selectFeatureRows(['library/scan', 'gateway']).map(({ id }) => id);
  expect(ids.filter((id) => !id.startsWith('gateway/'))).toEqual(['library/scan']);
  expect(ids).toContain('gateway/list');
  expect(() => selectFeatureRows(['scan'])).toThrow(/library\/scan, .*not 'scan'/u);
});

test('only the figures of an idle machine are published', async () => {
  const result = { ...resultWith(TIMINGS), part: 'features' };
  expect(whyUnpublishable(result)).toBeNull();
  expect((await publishedFiles(result))['docs/measurements.md']).toMatch(
    /\| quadratic +\|.* 2 \/ 20 \|/u,
  );
  const busy = featureTimingOf('tangaroa:4', 'fast', [10, 100], 0.5);
  expect(whyUnpublishable(resultWith([busy]))).toContain('other programs used the CPU');
});

test('only the cold row runs before the warm-up, which each cluster gets once', async () => {
  let puts = 0;
  const store = { put: async () => void puts++, close: async () => undefined };
  const cluster = { failure: new Promise(() => undefined), stop: async () => undefined };
  const sample = { cpuMs: 0, othersCores: 0, stealCores: 0 };
  const meter = vi
    .spyOn(CpuMeter, 'open')
    .mockResolvedValue({ measure: async () => sample } as never);
  const putsBefore = new Map<string, number>();
  const run = {
    subject: {},
    start: async () => ({ open: async () => store, pids: () => [], cluster }),
    rows: selectFeatureRows(['library/put-cold', 'command/put', 'library/put']),
    jobOf:
      ({ id }: { id: string }) =>
      async () => {
        putsBefore.set(id, puts);
        return { run: async () => undefined, check: async () => undefined };
      },
    rounds: 1,
  };
  const context = { directory: tmpdir(), isLate: () => false, log: () => undefined, stop: {} };
  await measureFeatures(run as never, context as never);
  meter.mockRestore();
  expect(Object.fromEntries(putsBefore)).toEqual({
    'library/put-cold': 0,
    'command/put': WARM_UP_PUTS,
    'library/put': WARM_UP_PUTS,
  });
});
