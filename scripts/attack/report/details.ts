/** The details of a round that `--verbose` adds: what the attackers did, and what the honest nodes report. */
import { ROUND_PHASES } from '../load/figures.ts';
import type { LogAuditResult } from '../load/log-audit.ts';
import type { LabReport, AttackResult, RoundResult } from '../result.ts';
import { formatRoundCommand } from './command.ts';
import {
  pluralize,
  formatMebibytes,
  formatPercent,
  formatRounded,
  formatThroughputChange,
  roundLabel,
} from './words.ts';

type Honest = RoundResult['honest'][number];

export function verboseRoundLines(
  { options }: LabReport,
  { attack, rounds }: AttackResult,
): readonly string[] {
  return rounds.flatMap((round) => [
    `${attack.name}, ${roundLabel(round, rounds)}: ${formatRoundCommand(options, attack, round.seed)}\n`,
    ...[
      ...describeRoundDetails(round),
      ...round.rogue.said.map((line) => `said: ${line}`),
      ...(round.printed ?? []).map((line) => `printed: ${line}`),
    ].map((line) => `  ${line}\n`),
    '\n',
  ]);
}

export function describeRoundDetails(round: RoundResult): readonly string[] {
  const { rogueIds, rogue, honest, audits, fallen, lastFailure, phases } = round;
  const failed = ROUND_PHASES.map((name) => phases[name]).reduce(
    (sum, { all, victim }) => sum + all.failed + victim.failed,
    0,
  );
  return [
    ...(rogueIds.length === 0 ? [] : [`controlled by the attacker: ${rogueIds.join(', ')}`]),
    `did: ${formatAttackerActions(rogue)}`,
    ...rogue.broke.map((guarantee) => `the attacker observed a violation: ${guarantee}`),
    ...honest.map(honestLine),
    ...honest.flatMap(suspicionLines),
    ...audits.map(auditLine),
    ...(round.logAudits ?? []).map(logAuditLine),
    ...fallen.map((words) => `stopped: ${words.replaceAll(/\s+/gu, ' ')}`),
    ...serviceLines(round),
    costLine(round),
    ...(failed === 0 ? [] : [`${pluralize(failed, 'operation')} failed, the last: ${lastFailure}`]),
  ];
}

export function formatAttackerActions({ did }: RoundResult['rogue']): string {
  const deeds = Object.entries(did).map(([what, times]) => `${what} × ${formatRounded(times)}`);
  return deeds.length === 0 ? 'nothing' : deeds.join(', ');
}

function honestLine({ node, view }: Honest): string {
  if (view === null) return `${node}: does not answer`;
  const { role, term, applied, stateDigest, culprits, evidence: pieces } = view;
  const evidence =
    culprits.length === 0
      ? ''
      : `, ${pluralize(pieces.length, 'piece')} of evidence against ${culprits.join(', ')}`;
  return `${node}: ${role} in term ${term}, applied ${applied}, state ${stateDigest.slice(0, 12)}${evidence}`;
}

/** A suspicion is only a voter's claim, and is not evidence. */
function suspicionLines({ node, view }: Honest): readonly string[] {
  return (view?.suspicions ?? []).map(
    ({ voter, wanted, reason }) =>
      `${node} reports: ${voter} asks for a new leader in term ${wanted} (${reason})`,
  );
}

function auditLine(audit: RoundResult['audits'][number]): string {
  const { node, found, lost, changed, foreign, examples } = audit;
  const seen = examples.length === 0 ? '' : ` (${examples.join(', ')})`;
  return `audit at ${node}: ${pluralize(found, 'record')}, ${lost} lost, ${changed} changed, ${foreign} foreign${seen}`;
}

function logAuditLine({
  node,
  entries,
  from,
  forged,
  omitted,
  forked,
  unproven,
}: LogAuditResult): string {
  if (unproven > 0) return `log of ${node}: has an invalid certificate`;
  const range = `${pluralize(entries, 'entry', 'entries')}${from === null ? '' : ` from index ${from}`}`;
  return `log of ${node}: ${range}, ${forged} requests forged, ${omitted} writes omitted, ${forked} entries forked`;
}

function serviceLines({ service }: RoundResult): readonly string[] {
  if (service === undefined) return [];
  const { outage, wait, slowest, usualMs, stalledShare } = service;
  const worst = slowest === null ? '' : ` and at worst ${formatRounded(slowest.ms)} ms during it`;
  return [
    `longest pause ${formatRounded(outage.ms)} ms, longest wait ${formatRounded(wait.ms)} ms (${wait.client}); ` +
      `writes took ${formatRounded(usualMs)} ms on average before the attack${worst}; ` +
      `the machine stalled for up to ${formatPercent(stalledShare)} of a second`,
  ];
}

function costLine({ taken, displaced, peakBytes, cores }: RoundResult): string {
  const of = (count: number | null): string => (count === null ? 'unknown' : count.toFixed(2));
  const { all, idle, idleDuring, rogue, honest, honestDuring } = cores;
  return (
    `throughput changed by ${formatThroughputChange(taken)}; the attacker's process took ${formatPercent(displaced)} of the others' CPU (${of(rogue)} of ${all} cores); ` +
    `honest nodes used ${of(honest)} cores before and ${of(honestDuring)} during the attack, ` +
    `${of(idle)} and ${of(idleDuring)} were idle; peak ${formatMebibytes(peakBytes)} MiB`
  );
}
