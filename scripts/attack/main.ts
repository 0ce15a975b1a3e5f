/** `npm run attack`: attacks a live cluster, and reports which guarantees held. `--help` explains the options. */
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { ProcessSupervisor } from '../lib/processes/supervisor.ts';
import { printFailure, STANDARD_OUTPUT, UsageError, withUsageErrors } from '../lib/flags.ts';
import {
  parseLabArguments,
  type RunAttacksCommand,
  type LabCommand,
  type ReportOutputOptions,
} from './arguments.ts';
import { applicableProtocols, needsPlainLinks, type LabAttack } from './attack.ts';
import { LAB_ATTACKS, selectAttacks } from './catalogue.ts';
import { runRound, type AttackRoundOptions } from './lab/round.ts';
import { labHelpText, formatAttackListJson, formatAttackList } from './report/help.ts';
import { htmlReport } from './report/page.ts';
import { comparisonText, textReport } from './report/text.ts';
import {
  LAB_EXIT_CODES,
  exitCodeOf,
  readLabReports,
  serializeLabReports,
  type LabReport,
} from './result.ts';
import { attackOfScript } from './script-attack.ts';
import { compileScript, ScriptError } from '../sim/attack-script-file.ts';
import { describeLeftOut, runAttackSession } from './session.ts';
import { stopOnSignals } from './signals.ts';
import { WeakenedBuilds } from './weakened-builds.ts';

async function resolveAttacks({
  name,
  scripts,
  variants,
  links,
}: RunAttacksCommand): Promise<readonly LabAttack[]> {
  const named = [...(await withUsageErrors(() => selectAttacks(name)))];
  for (const path of new Set(scripts)) named.push(attackOfScript(await compileScript(path)));
  const twice = named.find((attack, at) => named.findIndex((one) => one.name === attack.name) < at);
  if (twice !== undefined)
    throw new UsageError(`two attacks are called '${twice.name}': rename one`);
  const protocols = [...new Set(variants.map(({ protocol }) => protocol))];
  const possible = named.filter((attack) =>
    applicableProtocols(attack).some((one) => protocols.includes(one)),
  );
  if (possible.length === 0)
    throw new UsageError(`no attack of '${name}' applies to ${protocols.join(' or ')}`);
  if (links === 'encrypted' && possible.every(needsPlainLinks))
    throw new UsageError(describeLeftOut(possible));
  return possible;
}

/** Writes to the terminal first, so that the results are not lost if a file cannot be written. */
function writeReports(reports: readonly LabReport[], output: ReportOutputOptions): void {
  const { json, html } = output;
  if (json !== STANDARD_OUTPUT) {
    for (const [at, report] of reports.entries())
      process.stdout.write(`${at > 0 ? '\n' : ''}${textReport(report, output)}`);
    if (reports.length > 1) process.stdout.write(`\n${comparisonText(reports)}`);
  }
  if (json === STANDARD_OUTPUT) process.stdout.write(serializeLabReports(reports));
  else if (json !== null) writeFileSync(json, serializeLabReports(reports));
  if (html !== null) writeFileSync(html, htmlReport(reports));
}

/** Checks before the first round that the files can be written. A failure at the end could cost the user an hour. */
function checkWritable({ json, html }: ReportOutputOptions): void {
  for (const file of [json, html]) {
    if (file === null || file === STANDARD_OUTPUT) continue;
    try {
      closeSync(openSync(file, 'a'));
    } catch (error) {
      const { code = String(error) } = error as NodeJS.ErrnoException;
      throw new UsageError(`${file} cannot be written (${code})`);
    }
  }
}

async function play(request: RunAttacksCommand): Promise<number> {
  const attacks = await resolveAttacks(request);
  checkWritable(request);
  const stop = stopOnSignals();
  const children = new ProcessSupervisor(stop);
  const say = (text: string): void => void process.stderr.write(text);
  const { evidence } = request;
  if (evidence !== null) mkdirSync(evidence, { recursive: true });
  using builds = new WeakenedBuilds();
  // Builds before the first round, so that a failure costs no time, and no round shares the machine with the compiler.
  for (const { without } of request.variants)
    if (without !== undefined && !stop.aborted) builds.build(without);
  const playRound = (plan: AttackRoundOptions, signal: AbortSignal) =>
    plan.without === undefined
      ? runRound(plan, { stop: signal, children, evidence })
      : builds.play(plan.without, plan, { stop: signal, evidence });
  const reports = await runAttackSession(attacks, request, { play: playRound, stop, say });
  writeReports(reports, request);
  return stop.aborted ? LAB_EXIT_CODES.stopped : exitCodeOf(reports);
}

async function perform(request: LabCommand): Promise<number> {
  switch (request.type) {
    case 'help':
      process.stdout.write(labHelpText());
      return LAB_EXIT_CODES.held;
    case 'list':
      process.stdout.write((request.isJson ? formatAttackListJson : formatAttackList)(LAB_ATTACKS));
      return LAB_EXIT_CODES.held;
    case 'from': {
      const reports = await withUsageErrors(() => request.files.flatMap(readLabReports));
      writeReports(reports, request);
      return exitCodeOf(reports);
    }
    case 'play':
      return play(request);
  }
}

try {
  process.exitCode = await perform(parseLabArguments(process.argv.slice(2)));
} catch (error) {
  process.exitCode =
    printFailure('attack', error) || error instanceof ScriptError
      ? LAB_EXIT_CODES.usage
      : LAB_EXIT_CODES.failed;
}
