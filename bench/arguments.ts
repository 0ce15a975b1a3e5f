/** The command line of the benchmark. */
import { parseDuration } from '../src/cli/input/values.ts';
import { KEY_DISTRIBUTIONS, type KeyDistribution } from './contract.ts';
import {
  parseFlags,
  parseIntegerFlag,
  parsePositiveFlag,
  UsageError,
} from '../scripts/lib/flags.ts';

/** An option is null if its flag was not given. The report's default then applies. */
export type BenchOptions = ReturnType<typeof parseBenchArguments>;

const DEFAULT_REPORT = 'workloads';
const QUICK_REPORT = 'overhead';
/** The longest delay to simulate. No link on Earth takes longer, not even one by satellite. */
const DELAY_MS_MAX = 1_000;

export const BENCH_FLAGS = {
  seconds: { type: 'string' },
  'warm-up': { type: 'string' },
  rounds: { type: 'string' },
  windows: { type: 'string' },
  minutes: { type: 'string' },
  kills: { type: 'string' },
  puts: { type: 'string' },
  keys: { type: 'string' },
  'value-bytes': { type: 'string' },
  clients: { type: 'string' },
  delay: { type: 'string' },
  'in-flight': { type: 'string' },
  rates: { type: 'string' },
  subjects: { type: 'string' },
  reads: { type: 'string' },
  distribution: { type: 'string' },
  cluster: { type: 'string', multiple: true },
  rows: { type: 'string' },
  part: { type: 'string' },
  before: { type: 'string' },
  data: { type: 'string' },
  directory: { type: 'string' },
  json: { type: 'string' },
  csv: { type: 'string' },
  html: { type: 'string' },
  chart: { type: 'string' },
  compare: { type: 'string' },
  from: { type: 'string' },
  quick: { type: 'boolean' },
  verbose: { type: 'boolean' },
  processes: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

export type BenchFlag = keyof typeof BENCH_FLAGS;

function parseIntegerList(
  flag: string,
  text: string | undefined,
  max: number,
): readonly number[] | null {
  if (text === undefined) return null;
  const numbers = text.split(',').map((one) => parseIntegerFlag(flag, one.trim(), max) ?? 0);
  if (new Set(numbers).size !== numbers.length)
    throw new UsageError(`${flag} names one number twice: '${text}'`);
  return numbers;
}

function parseDelayMs(text: string | undefined): number | null {
  if (text === undefined) return null;
  try {
    const delayMs = parseDuration(text);
    if (delayMs <= DELAY_MS_MAX) return delayMs;
  } catch {
    // The error below reports it.
  }
  throw new UsageError(`--delay takes a time from 1ms to ${DELAY_MS_MAX}ms, not '${text}'`);
}

function parseSubjectNames(text: string | undefined): readonly string[] | null {
  if (text === undefined) return null;
  const names = text.split(',').map((name) => name.trim());
  if (new Set(names).size !== names.length)
    throw new UsageError(`--subjects names one twice: '${text}'`);
  return names;
}

function parseDistribution(text: string | undefined): KeyDistribution | null {
  if (text === undefined) return null;
  const found = KEY_DISTRIBUTIONS.find((name) => name === text);
  if (found !== undefined) return found;
  throw new UsageError(
    `--distribution takes one of ${KEY_DISTRIBUTIONS.join(', ')}, not '${text}'`,
  );
}

/** Refuses a repeated flag, of which the parser would keep only the last value. */
function refuseRepeatedFlags(args: readonly string[]): void {
  const flags = args.flatMap((arg) => /^--[a-z-]+/u.exec(arg) ?? []);
  const repeated = flags.find((flag, at) => flag !== '--cluster' && flags.indexOf(flag) < at);
  if (repeated !== undefined) throw new UsageError(`${repeated} is given twice`);
}

/** Parses the arguments that follow the program's name. Throws a `UsageError` if one is invalid. */
export function parseBenchArguments(args: readonly string[], reports: readonly string[]) {
  const { values, positionals } = parseFlags(args, BENCH_FLAGS);
  refuseRepeatedFlags(args);
  const [report = values.quick === true ? QUICK_REPORT : DEFAULT_REPORT, ...rest] = positionals;
  if (rest.length > 0) throw new UsageError(`one report at a time, not also '${rest.join(' ')}'`);
  if (!reports.includes(report))
    throw new UsageError(`there is no report '${report}': ${reports.join(', ')}`);
  return {
    report,
    /** Whether the command names its report. */
    namesReport: positionals.length > 0,
    given: Object.keys(values) as readonly BenchFlag[],
    help: values.help ?? false,
    quick: values.quick ?? false,
    verbose: values.verbose ?? false,
    processes: values.processes ?? false,
    seconds: parsePositiveFlag('--seconds', values.seconds, 3_600),
    warmUpSeconds: parsePositiveFlag('--warm-up', values['warm-up'], 600),
    rounds: parseIntegerFlag('--rounds', values.rounds, 1_000),
    windows: parseIntegerFlag('--windows', values.windows, 10_000),
    minutes: parsePositiveFlag('--minutes', values.minutes, 24 * 60),
    kills: parseIntegerFlag('--kills', values.kills, 10_000),
    puts: parseIntegerFlag('--puts', values.puts, 1_000_000_000),
    keys: parseIntegerFlag('--keys', values.keys, 100_000_000),
    valueBytes: parseIntegerFlag('--value-bytes', values['value-bytes'], 1_048_576),
    clients: parseIntegerFlag('--clients', values.clients, 512),
    delayMs: parseDelayMs(values.delay),
    inFlight: parseIntegerList('--in-flight', values['in-flight'], 16_384),
    rates: parseIntegerList('--rates', values.rates, 1_000_000),
    subjects: parseSubjectNames(values.subjects),
    readPercent: parseIntegerFlag('--reads', values.reads?.replace(/ ?%$/u, ''), 100, 0),
    distribution: parseDistribution(values.distribution),
    clusters: values.cluster ?? null,
    rows: values.rows?.split(',').map((name) => name.trim()) ?? null,
    part: values.part ?? null,
    before: values.before ?? null,
    data: values.data ?? null,
    directory: values.directory ?? null,
    json: values.json ?? null,
    csv: values.csv ?? null,
    html: values.html ?? null,
    chart: values.chart ?? null,
    compare: values.compare ?? null,
    from: values.from ?? null,
  };
}
