/**
 * Describes in sentences what one attack did to the data, the answers, the service and the attacker, for readers who do
 * not know the table. Each sentence states only what the rounds measured.
 */
import { describeStops } from '../lab/judge.ts';
import { RECORD_DEFECTS, type RecordDefect } from '../load/audit.ts';
import { LOG_DEFECTS, type LogDefect } from '../load/log-audit.ts';
import type { AttackResult, RoundResult } from '../result.ts';
import { pluralize, formatRounded } from './words.ts';

/** Returns nothing if no round ran to completion, or if the attack did not take place. */
export function describeAttackOutcome(result: AttackResult): readonly string[] {
  const { medians, verdict, rounds } = result;
  if (medians === null || (verdict === 'failed' && !rounds.some(({ tookPlace }) => tookPlace)))
    return [];
  const memory = medians.peakBytes === null ? ['The memory of the nodes was not measured.'] : [];
  const opening = { held: [], failed: ['The lab could not judge every guarantee.'] };
  return [
    ...(verdict === 'held' || verdict === 'failed' ? opening[verdict] : ['The attack succeeded.']),
    dataLine(rounds),
    ...answerLine(rounds),
    serviceLine(rounds, medians),
    ...describeStops(rounds.flatMap(({ fallen }) => fallen)).map((text) =>
      text.replace(/\.?$/u, '.'),
    ),
    ...(hasLostAllNodes(result) ? [] : [...memory, convictionLine(result)]),
  ];
}

/** Whether every honest node stopped in every round. Their silence then needs no further words. */
export function hasLostAllNodes({ rounds }: AttackResult): boolean {
  return rounds.every(({ fallen, honest }) => fallen.length > 0 && fallen.length === honest.length);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

const DEFECT_WORDS: Readonly<Record<RecordDefect, string>> = {
  lost: 'lost',
  changed: 'changed',
  foreign: 'that no client wrote',
  misreported: 'with a wrong revision or expiry',
  misdated: 'with a false timestamp',
};

function dataLine(rounds: readonly RoundResult[]): string {
  const nodes = new Set(rounds.flatMap(({ audits }) => audits.map(({ node }) => node)));
  // The nodes of a round hold the same records, so each counts once. Reports of earlier releases lack some defects.
  const count = (of: 'found' | RecordDefect): number =>
    sum(rounds.map(({ audits }) => Math.max(0, ...audits.map((audit) => audit[of] || 0))));
  const defects = (Object.keys(RECORD_DEFECTS) as RecordDefect[])
    .filter((kind) => count(kind) > 0)
    .map((kind) => `${pluralize(count(kind), 'record')} ${DEFECT_WORDS[kind]}`);
  if (defects.length > 0) return `Data was damaged: ${defects.join(', ')}.`;
  const logs = rounds.flatMap(({ logAudits = [] }) => logAudits);
  const inLogs = Object.entries(LOG_DEFECTS).filter(([kind]) =>
    logs.some((log) => log[kind as LogDefect] > 0),
  );
  if (inLogs.length > 0) return `Data was damaged: ${inLogs.map(([, text]) => text).join('; ')}.`;
  if (nodes.size === 0) return 'No honest node returned its data.';
  const checked = `${pluralize(count('found'), 'record was', 'records were')} checked at ${[...nodes].join(', ')}`;
  return rounds.every(isAuditComplete)
    ? `No data was lost or changed: ${checked}.`
    : `${checked}, and none was wrong. Not every honest node returned all its data.`;
}

function isAuditComplete({ honest, unaudited = [], unreadLogs = [] }: RoundResult): boolean {
  const indexes = new Set(honest.map(({ view }) => view?.applied));
  return unaudited.length + unreadLogs.length === 0 && indexes.size === 1;
}

function answerLine(rounds: readonly RoundResult[]): readonly string[] {
  const results = rounds.flatMap(({ answers }) => answers ?? []);
  const checked = sum(results.map((one) => one.checked));
  if (checked === 0) return [];
  const wrong = sum(results.map((one) => one.wrong));
  const answers = `${pluralize(checked, 'answer')} that clients accepted`;
  if (wrong > 0) return [`Of ${answers}, ${pluralize(wrong, 'was', 'were')} false.`];
  return results.some(({ misordered }) => misordered !== null)
    ? [`The ${answers} are not linearizable.`]
    : [`All ${answers} were true.`];
}

function serviceLine(
  rounds: readonly RoundResult[],
  { before, during }: NonNullable<AttackResult['medians']>,
): string {
  const longest = (of: (round: RoundResult) => number): string =>
    (Math.ceil(Math.max(...rounds.map(of)) / 100) / 10).toFixed(1);
  const gapMs = ({ service, phases }: RoundResult): number =>
    service?.outage.ms ?? Math.max(phases.during.all.gapMs, phases.after.all.gapMs);
  const rates = `${formatRounded(during)} a second during the attack, ${formatRounded(before)} before`;
  if (rounds.some((round) => gapMs(round) > (round.limits?.outageMs ?? Infinity)))
    return `Writes and reads stopped for ${longest(gapMs)} s: ${rates}.`;
  const waitMs = ({ service }: RoundResult): number => service?.wait.ms ?? 0;
  if (rounds.some((round) => waitMs(round) > (round.limits?.waitMs ?? Infinity)))
    return `Some operations waited for ${longest(waitMs)} s, while others went on: ${rates}.`;
  if (during === 0) return 'No write or read was answered during the attack.';
  return `Writes and reads went on: ${rates}, and no pause was longer than ${longest(gapMs)} s.`;
}

function convictionLine({ evidence, rounds }: AttackResult): string {
  if (rounds.every(({ honest }) => honest.every(({ view }) => view === null)))
    return 'No honest node reported whether it holds evidence.';
  if (evidence.length === 0) return 'No node was convicted.';
  const replaced = rounds.flatMap(({ exchanges }) => exchanges?.replaced ?? []);
  return evidence
    .map(({ culprit, holders, honest }) => {
      const by = replaced.find(({ node }) => node === culprit)?.by;
      const then = by === undefined ? '' : ` ${by} took over its vote automatically.`;
      return `${culprit} was convicted by its own signatures: ${holders} of ${honest} honest nodes hold the proof.${then}`;
    })
    .join(' ');
}
