/**
 * `npm run mutants -- [options]`: proves that the simulator can fail. Prints the result of each mutant, and ends with
 * status 1 if one survived. With `--attacks`, it proves the same of the attack lab.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { argumentsOf, ATTACK_PAIRS, type AttackPair } from './by-attacks.ts';
import { MUTANTS } from './catalogue.ts';
import { runAttackPairs, type PairRound } from './run-attacks.ts';
import { runMutants, type MutantRun } from './runner.ts';
import type { MutantResult } from './hunt.ts';
import { MutantError, readScenarios, readSources, type Mutant } from './mutant.ts';

const USAGE = `npm run mutants -- [options]
  --only A,B       only these mutants
  --quick          mutants that few seeds detect, and the scenarios for the others
  --open           only the mutants that nothing detects yet, which other runs leave out
  --scenarios      each scenario with the mutants that it names, and with the unchanged source; no seeds
  --seeds N        N seeds for each mutant (default: its own number)
  --from N         the first seed (default: the mutant's own, usually 1)
  --file F         the mutants in this JSON file: name, rule, why, edits [find, replace], seeds, fixed
  --trace          for each detected mutant, the last actions of its nodes
  --list           list all mutants, with the purpose of each rule

npm run mutants -- --attacks [options]
  Plays attacks of the lab against real processes. Each must break its mutant, and the real build must hold.
  --only A,B       only these attacks
  --quick          only the pairs that \`npm run check\` plays: the attacks that the README names, and some over TLS
  --mutants-only   skip the real build, which \`npm run attack\` plays, too
  --trace          the lab's report of each round
  --list           list all pairs, with the purpose of each defence
`;

const RULES_LEGEND =
  'Codes such as S1 name rules in docs/specification/rules.md. "section 1" refers to docs/specification/protocol.md.\n';

const OPTIONS = {
  attacks: { type: 'boolean' },
  'mutants-only': { type: 'boolean' },
  only: { type: 'string' },
  quick: { type: 'boolean' },
  open: { type: 'boolean' },
  scenarios: { type: 'boolean' },
  seeds: { type: 'string' },
  from: { type: 'string' },
  file: { type: 'string' },
  trace: { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

/** The repository. */
const root = process.cwd();

function fail(text: string): never {
  process.stderr.write(`mutants: ${text}\n`);
  process.exit(2);
}

function readArguments(): Values {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (error) {
    return fail(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`);
  }
}

function readNumber(values: Values, name: 'seeds' | 'from'): number | null {
  const text = values[name];
  if (text === undefined) return null;
  if (/^[1-9][0-9]*$/u.test(text)) return Number(text);
  return fail(`--${name} takes a number from 1 up, not ${text}`);
}

function chosen({ only, file, open = false }: Values): readonly Mutant[] {
  const all =
    file === undefined ? MUTANTS : (JSON.parse(readFileSync(file, 'utf8')) as readonly Mutant[]);
  const names = only?.split(',') ?? null;
  for (const name of names ?? [])
    if (!all.some((mutant) => mutant.name === name)) fail(`no mutant ${name}; --list names them`);
  if (names !== null) return all.filter(({ name }) => names.includes(name));
  return all.filter((mutant) => (mutant.open !== undefined) === open);
}

/** The largest number of seeds with `--quick`. */
const QUICK_SEEDS = 10;

/** The unchanged source, with which every scenario must succeed. */
const PROTOCOL: Mutant = { name: 'the-protocol', rule: '', why: '', edits: [] };

/** The runs with seeds, and the scenarios for mutants that seeds do not detect. */
function runsOf(values: Values): readonly MutantRun[] {
  const scripts = readScenarios(root);
  const seeds = readNumber(values, 'seeds');
  const from = readNumber(values, 'from');
  const isLong = ({ seeds: own = 0 }: Mutant): boolean =>
    values.scenarios === true || (values.quick === true && own > QUICK_SEEDS);
  const runs = chosen(values).map((mutant) => ({
    mutant,
    job: {
      from: from ?? mutant.firstSeed ?? 1,
      seeds: isLong(mutant) ? 0 : (seeds ?? mutant.seeds ?? 0),
      fixed: mutant.fixed ?? {},
      scenarios: scripts.filter(({ breaks }) => breaks.includes(mutant.name)),
    },
  }));
  if (values.scenarios !== true)
    return runs.filter(
      ({ mutant, job }) => job.seeds + job.scenarios.length > 0 || 'test' in mutant,
    );
  // Each scenario must detect its mutants without the help of others.
  const plays = runs.flatMap(({ mutant, job }) =>
    job.scenarios.map((script) => ({ mutant, job: { ...job, scenarios: [script] } })),
  );
  return [
    { mutant: PROTOCOL, job: { from: 1, seeds: 0, fixed: {}, scenarios: scripts } },
    ...plays,
  ];
}

function row(name: string, rule: string, where: string, verdict: string): string {
  return `${name.padEnd(34)}${rule.padEnd(15)}${where.padStart(20)}  ${verdict}\n`;
}

function formatResult(
  { mutant: { name, rule, test }, job }: MutantRun,
  result: MutantResult,
): string {
  if (result.type === 'killed') return row(name, rule, result.where, result.checker);
  if (result.type === 'broke') return row(name, rule, '—', `BROKE ${result.text}`);
  const scenarios = job.scenarios.map((one) => `, ${one.name}`).join('');
  return row(name, rule, '—', `SURVIVED ${test ?? `${job.seeds} seeds${scenarios}`}`);
}

function chosenPairs(values: Values): readonly AttackPair[] {
  for (const name of ['open', 'scenarios', 'seeds', 'from', 'file'] as const)
    if (name in values) fail(`--${name} does not apply to --attacks`);
  const names = values.only?.split(',');
  if (names === undefined)
    return ATTACK_PAIRS.filter(({ isQuick }) => values.quick !== true || isQuick === true);
  for (const name of names)
    if (!ATTACK_PAIRS.some(({ attack }) => attack === name))
      fail(`no pair has the attack ${name}; --attacks --list names them`);
  return ATTACK_PAIRS.filter(({ attack }) => names.includes(attack));
}

function pairRow(attack: string, build: string, rest: string): string {
  return `${attack.padEnd(41)}${build.padEnd(31)}${rest}\n`;
}

function formatRound({ pair, isMutant, verdict, isExpected, reasons }: PairRound): string {
  const expected = isMutant ? `broken by ${String(pair.harm)}` : 'held';
  const text = isExpected ? verdict : `UNEXPECTED ${verdict}, instead of ${expected}`;
  const lines = reasons.map((reason) => `    ${reason}\n`).join('');
  return pairRow(argumentsOf(pair), isMutant ? pair.mutant.name : 'the real build', text) + lines;
}

async function playPairs(values: Values): Promise<void> {
  const pairs = chosenPairs(values);
  if (values.list === true) {
    process.stdout.write(RULES_LEGEND);
    for (const pair of pairs) {
      const { name, rule, why } = pair.mutant;
      process.stdout.write(pairRow(argumentsOf(pair), name, `${rule.padEnd(11)}${why}`));
    }
    return;
  }
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => stop.abort());
  const sources = readSources(join(root, 'src'));
  const skipsRealBuild = values['mutants-only'] === true;
  const count = { expected: 0, unexpected: 0 };
  process.stdout.write(pairRow('attack', 'against', 'verdict'));
  await runAttackPairs(pairs, { root, sources, skipsRealBuild, stop: stop.signal }, (round) => {
    count[round.isExpected ? 'expected' : 'unexpected']++;
    process.stdout.write(formatRound(round));
    if (values.trace === true || !round.isExpected) process.stdout.write(`\n${round.output}\n`);
  });
  process.stdout.write(`${count.expected} as expected, ${count.unexpected} unexpected\n`);
  process.exitCode = stop.signal.aborted ? 130 : Math.min(1, count.unexpected);
}

async function main(): Promise<void> {
  const values = readArguments();
  if (values.help === true) return void process.stdout.write(USAGE);
  if (values.attacks === true) return playPairs(values);
  if ('mutants-only' in values) fail('--mutants-only needs --attacks');
  process.stdout.write(RULES_LEGEND);
  if (values.list === true) {
    for (const { name, rule, why, open } of chosen(values))
      process.stdout.write(
        `${name.padEnd(34)}${rule.padEnd(15)}${why}${open === undefined ? '' : ` (open: ${open})`}\n`,
      );
    return;
  }
  const count = { killed: 0, survived: 0, broke: 0 };
  process.stdout.write(row('mutant', 'rule', 'seed', 'killed by'));
  const sources = readSources(join(root, 'src'));
  await runMutants(runsOf(values), { root, sources }, (run, result) => {
    if (run.mutant === PROTOCOL && result.type === 'survived') return;
    // A scenario that fails with the unchanged protocol is wrong.
    count[run.mutant === PROTOCOL ? 'survived' : result.type]++;
    process.stdout.write(formatResult(run, result));
    if (values.trace === true && result.type === 'killed')
      process.stdout.write(`${result.text}\n\n`);
  });
  const broke = count.broke === 0 ? '' : `, ${count.broke} broke`;
  process.stdout.write(`${count.killed} killed, ${count.survived} survived${broke}\n`);
  process.exitCode = count.survived + count.broke === 0 ? 0 : 1;
}

try {
  await main();
} catch (error) {
  if (!(error instanceof MutantError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}
