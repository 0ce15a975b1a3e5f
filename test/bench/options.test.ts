/**
 * Tests every option against every report: the report refuses it, or it changes what is measured.
 *
 * @module-tag long
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { BENCH_FLAGS, parseBenchArguments, type BenchFlag } from '../../bench/arguments.ts';
import { benchHelpText } from '../../bench/help.ts';
import { warmUpRule } from '../../bench/load/warm-up.ts';
import { checkOutputFiles } from '../../bench/outputs.ts';
import { REPOSITORY_URL } from '../../bench/paths.ts';
import {
  checkFlagsForResult,
  findReport,
  OUTPUT_FLAGS,
  planReport,
  REPORTS,
  reportsAccepting,
} from '../../bench/reports/index.ts';
import { PART_NAMES } from '../../bench/reports/publish.ts';
import { clusterSetupFor } from '../../bench/run/loaded-cluster.ts';
import { estimateMinutes } from '../../bench/run/rounds.ts';

const directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
/** Plans ask these programs only for their versions. */
function install(program: 'etcd' | 'cometbft', version: string): void {
  writeFileSync(join(directory, program), `#!/bin/sh\necho '${version}'\n`, { mode: 0o755 });
}
const CURRENT_ETCD = 'etcd Version: 3.6.0';
install('etcd', CURRENT_ETCD);
install('cometbft', '1');
beforeAll(() => void vi.stubEnv('PATH', directory));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});
const DATA = join(directory, 'data.jsonl');
writeFileSync(DATA, '{"key":"a","value":"b"}\n');
const CLONE = fileURLToPath(REPOSITORY_URL);

/** For each flag that changes the measurements: a value, and what the plan or its error must then contain. */
const MEASURING = {
  seconds: ['7.5', '"seconds":7.5'],
  'warm-up': ['2.5', '"warmUpSeconds":2.5'],
  rounds: ['6', '"rounds":6'],
  windows: ['17', '"windows":17'],
  kills: ['17', '"kills":17'],
  puts: ['1717', '"puts":1717'],
  keys: ['17', '"keys":17'],
  'value-bytes': ['17', '"valueBytes":17'],
  clients: ['17', ', 17 clients'],
  delay: ['17ms', ', 17 ms delay'],
  'in-flight': ['17', ', 17 in flight'],
  rates: ['17', ', 17 due each second'],
  reads: ['17', '17 % gets'],
  distribution: ['zipfian', ', zipfian'],
  subjects: ['tangaroa:7', '"id":"tangaroa:7"'],
  cluster: [directory, 'it has no client keys'],
  before: [CLONE, '"id":"before:4"'],
  rows: ['gateway/list', '["gateway/list"]'],
  part: ['scale', '"id":"tangaroa:13"'],
  data: [DATA, 'import of data.jsonl (1 record)'],
  quick: [null, '"warmUpSeconds":2'],
} as const satisfies Partial<Record<BenchFlag, readonly [string | null, string]>>;
/** `runBenchmark` applies these to every plan. */
const OF_THE_RUN: readonly BenchFlag[] = ['minutes', 'directory'];

const NAMES = REPORTS.map(({ name }) => name);
const parse = (...args: string[]) => parseBenchArguments(args, NAMES);

async function planOf(...args: string[]) {
  const options = parse(...args);
  return await planReport(findReport(options.report), options);
}

test('this table and the help have every flag', () => {
  const flags = Object.keys(BENCH_FLAGS);
  expect([...Object.keys(MEASURING), ...OF_THE_RUN, ...OUTPUT_FLAGS].toSorted()).toEqual(
    flags.toSorted(),
  );
  const help = benchHelpText();
  expect(flags.filter((flag) => !help.includes(`\n  --${flag} `))).toEqual(['help']);
});

describe.each(NAMES)('%s', (report) => {
  test.for(Object.entries(MEASURING))(
    '--%s takes effect, or is refused',
    async ([flag, [value, effect]]) => {
      const needsBuild = report === 'builds' && flag !== 'subjects' && flag !== 'before';
      const base = [report, ...(needsBuild ? ['--before', CLONE] : [])];
      const subjects = flag === 'before' ? ['--subjects=before:4'] : [];
      const planning = planOf(
        ...base,
        value === null ? `--${flag}` : `--${flag}=${value}`,
        ...subjects,
      );
      if (reportsAccepting(flag as BenchFlag).includes(report))
        expect(await planning.then((plan) => JSON.stringify(plan), String)).toContain(effect);
      else await expect(planning).rejects.toThrow(`${report} has no use for --${flag}`);
    },
  );

  test('accepts --chart only if it has a chart', () => {
    expect(reportsAccepting('chart').includes(report)).toBe(findReport(report).chart !== undefined);
  });
});

test.for([
  ['--quick --rates 50', /overhead has no use for --rates: leave it out, or choose workloads/u],
  ['--in-flight 8 --clients 64', /--clients 64 needs at least 64 operations in flight/u],
  ['--subjects before:4', /needs --before DIR/u],
  ['builds --before nowhere', /nowhere is not a built clone/u],
  ['overhead --before .', /--before needs its subject/u],
  ['--cluster a --cluster ./a', /one directory twice/u],
  ['--cluster nowhere', /nowhere: there is no such directory/u],
  ['--cluster a --directory b', /no use for --directory/u],
  ['overhead --subjects cometbft:4 --reads 50', /cometbft:4 is measured only with/u],
  ['receipts --subjects raft:3', /raft:3 gives no receipts/u],
  ['features --subjects raft:3', /raft:3 is not among the subjects/u],
  ['wan --subjects etcd-api:4', /cannot delay/u],
  ['failover --subjects cometbft:4', /no leader/u],
  ['failover --kills 2 --rounds 3', /needs at least as many --kills/u],
  ['backups --in-flight 1,2', /one number/u],
  ['backups --quick --keys 5', /give one of them/u],
  ['publish --part cost', /--part takes one of comparison, .*features, not 'cost'/u],
  ['publish --rounds 4', /at least 5 --rounds/u],
] as const)('%s is refused', async ([line, message]) => {
  await expect(planOf(...line.split(' '))).rejects.toThrow(message);
});

test.for([
  ['etcd Version: 3.4.23', '3.4.23'],
  ['etcd Version: 3.5.21', '3.5.21'],
  ['etcd Version: 2.9.0', '2.9.0'],
  ['something else', 'unknown'],
] as const)('only publish refuses an etcd that prints "%s"', async ([printed, version]) => {
  install('etcd', printed);
  onTestFinished(() => install('etcd', CURRENT_ETCD));
  await expect(planOf('publish')).rejects.toThrow(
    new RegExp(`need etcd 3\\.6 .* is ${version}, .*github\\.com/etcd-io/etcd/releases`, 'u'),
  );
  expect((await planOf('peers')).rows.map(({ subject }) => subject.id)).toContain('etcd:3');
});

test.for(['3.6.0', '3.10.1', '4.0.0-rc.1'])('publish accepts etcd %s', async (version) => {
  install('etcd', `etcd Version: ${version}`);
  onTestFinished(() => install('etcd', CURRENT_ETCD));
  const { rows } = await planOf('publish');
  expect(rows.map(({ subject }) => subject.version)).toContain(`etcd ${version}`);
});

test.for(PART_NAMES.filter((part) => part !== 'failover' && part !== 'features'))(
  'the part %s of publish takes less than an hour',
  async (part) => {
    const { rows, pace } = await planOf('publish', '--part', part);
    expect(estimateMinutes(rows, pace)).toBeLessThan(60);
  },
);

test.for(['scale', 'publish --part scale'])(
  '%s lets thirteen nodes warm up with 10,000 puts, at 30 a second',
  async (line) => {
    const { pace } = await planOf(...line.split(' '));
    expect((30 * warmUpRule(pace.warmUpSeconds).limitMs) / 1_000).toBeGreaterThanOrEqual(10_000);
  },
);

test('--quick plans the loads of the README, and announces its duration', async () => {
  const { rows, measure } = await planOf('--quick');
  const loads = ['put-200-1', 'put-200-256', 'put-200-64-from-64'];
  expect(rows.map(({ workload }) => workload.id)).toEqual([...loads, ...loads]);
  const lines: string[] = [];
  await measure({ isLate: () => true, log: (line: string) => lines.push(line) } as never);
  expect(lines).toEqual([expect.stringContaining('about 3 minutes')]);
});

test('--quick shortens the report that is named', () => {
  expect(parse('workloads', '--quick').report).toBe('workloads');
});

test.for(['--value-bytes=4096', '--reads=95', '--keys=7'])(
  'with %s, no two rows have one id',
  async (flag) => {
    const { rows } = await planOf(flag);
    expect(new Set(rows.map(({ id }) => id)).size).toBe(rows.length);
  },
);

test('a row that reads gets its keys and the whole warm-up', async () => {
  const { rows, pace } = await planOf('reads', '--warm-up=4', '--keys=17');
  const setup = clusterSetupFor(
    rows.map(({ workload }) => workload),
    pace.warmUpSeconds,
  );
  expect(setup).toMatchObject({ keys: 17, valueBytes: 200, warmUpSeconds: 4 });
});

test.for([
  ['--seconds 3', /measures nothing, so it has no use for --seconds/u],
  ['--chart a.svg', /scale has no use for --chart/u],
  ['wan', /holds the report scale, not wan/u],
] as const)('--from refuses %s', ([line, message]) => {
  expect(() => checkFlagsForResult('scale', parse('--from=a.json', ...line.split(' ')))).toThrow(
    message,
  );
});

test.for([
  [['--html', join(directory, 'missing', 'a.html')], /missing does not exist/u],
  [['--csv', directory], /name a file, not a directory/u],
  [['--json', '--verbose'], /prints no tables/u],
  [['--csv', '-'], /only --json writes to standard output/u],
  [['--data', DATA, '--json', DATA], /would overwrite .* the file of --data/u],
  [['--html', DATA, '--csv', DATA], /would overwrite/u],
] as const)('the output %j is refused before the run', ([args, message]) => {
  expect(() => checkOutputFiles(parse(...args))).toThrow(message);
});
