/**
 * Describes in sentences what one attack did to the data, the service and the attacker, for readers who do not know the
 * table.
 */
import type { AttackResult } from '../result.ts';
import { pluralize, formatRounded } from './words.ts';

/**
 * Returns a sentence each on the data, the service and convictions, preceded by any violated guarantees. Returns
 * nothing if the run failed.
 */
export function describeAttackOutcome(result: AttackResult): readonly string[] {
  const { medians, verdict, reasons } = result;
  if (medians === null || verdict === 'failed') return [];
  const success = verdict === 'held' ? [] : [`The attack succeeded: ${reasons.join('; ')}.`];
  return [...success, dataLine(result), serviceLine(medians), convictionLine(result)];
}

function dataLine({ rounds }: AttackResult): string {
  const audits = rounds.flatMap((round) => round.audits);
  const sum = (of: 'found' | 'lost' | 'changed' | 'foreign'): number =>
    audits.reduce((total, audit) => total + audit[of], 0);
  if (audits.length === 0) return 'No honest node answered when the lab checked the data.';
  const [lost, changed, foreign] = [sum('lost'), sum('changed'), sum('foreign')];
  if (lost + changed + foreign === 0)
    return `No data was lost or changed: ${pluralize(sum('found'), 'record was', 'records were')} checked.`;
  return `Data was damaged: ${pluralize(lost, 'acknowledged write')} lost, ${formatRounded(changed)} changed, ${formatRounded(foreign)} that no client wrote.`;
}

function serviceLine({ before, during, gapMs }: NonNullable<AttackResult['medians']>): string {
  if (during === 0) return 'No write or read was answered during the attack.';
  const pause = (gapMs / 1_000).toFixed(1);
  return `Writes and reads went on: ${formatRounded(during)} a second during the attack, ${formatRounded(before)} before, and no pause was longer than ${pause} s.`;
}

function convictionLine({ evidence, rogues, rounds }: AttackResult): string {
  // Reports of earlier versions say nothing about standbys.
  const replaced = rounds.flatMap(({ exchanges }) => exchanges?.replaced ?? []);
  if (evidence.length > 0)
    return evidence
      .map(({ culprit, holders, honest }) => {
        const by = replaced.find(({ node }) => node === culprit)?.by;
        const then = by === undefined ? '' : ` ${by} took over its vote automatically.`;
        return `${culprit} was convicted by its own signatures: ${holders} of ${honest} honest nodes hold the proof.${then}`;
      })
      .join(' ');
  return rogues === 0
    ? 'No node was convicted, as none lied.'
    : 'No node was convicted: this attack left no proof.';
}
