/** Formats the numbers and sentences that the terminal and HTML reports share. */
import { median } from '../../../bench/figures/statistics.ts';
import { faultsOf } from '../../../src/wire/protocol.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { Group } from '../attack.ts';
import { TARGETS } from '../lab/targets.ts';
import type { Report, Result } from '../result.ts';
import { VERDICTS } from '../result.ts';

const NONE = '–';

const LABELS: Readonly<Record<ProtocolName, string>> = { tangaroa: 'Tangaroa', raft: 'plain Raft' };

export function labelOf(protocol: ProtocolName): string {
  return LABELS[protocol];
}

/** A rounded number, or a dash if it is unknown. */
export function whole(value: number | null | undefined): string {
  return value === null || value === undefined ? NONE : Math.round(value).toLocaleString('en');
}

/** A percentage. Adding 0 turns `-0` into `0`. */
export function percent(share: number | undefined): string {
  return share === undefined ? NONE : `${Math.round(100 * share) + 0} %`;
}

/** The median over the rounds. It is computed here, because old report files do not contain it. */
export function p99AfterMs({ rounds }: Result): number | null {
  const known = rounds.flatMap(({ phases }) => phases.after.all.p99Ms ?? []);
  return known.length === 0 ? null : median(known);
}

export function mebibytes(bytes: number | null | undefined): string {
  return typeof bytes === 'number' ? whole(bytes / 2 ** 20) : NONE;
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${whole(count)} ${count === 1 ? one : many}`;
}

/** `3/3 node1 node2`: three of three honest nodes hold evidence against node1 and node2. */
export function evidenceText({ evidence }: Result): string {
  const shares = new Map<string, string[]>();
  for (const { culprit, holders, honest } of evidence) {
    const share = `${holders}/${honest}`;
    shares.set(share, [...(shares.get(share) ?? []), culprit]);
  }
  return [...shares].map(([share, culprits]) => `${share} ${culprits.join(' ')}`).join(', ');
}

/** The attacked cluster, and the number of rounds. */
export function settingText({ options, results }: Report): string {
  const { protocol, nodes, seconds } = options;
  return `${labelOf(protocol)}, ${nodes} nodes; ${paceText(results, seconds)}`;
}

/** Counts the rounds that were played, which are fewer than requested if the run was stopped. */
function paceText(results: readonly Result[], seconds: number): string {
  const played = results.map(({ rounds }) => rounds.length).filter((count) => count > 0);
  if (played.length === 0) return 'no round was played to its end';
  const [fewest, most] = [Math.min(...played), Math.max(...played)];
  if (most === 1) return `one round, attacked for ${seconds} s`;
  const rounds = fewest === most ? most : `${fewest} to ${most}`;
  return `medians of ${rounds} rounds, attacked for ${seconds} s each`;
}

/** Warnings that a reader needs before the figures. */
export function noiseNotes({ options, results }: Report): readonly string[] {
  if (results.every(({ rounds }) => rounds.length === 0 || rounds.length >= TARGETS.takenRounds))
    return [];
  // If the user asked for enough rounds and stopped the run, the hint `--rounds` does not help.
  const how = options.rounds < TARGETS.takenRounds ? ' (--rounds)' : '';
  return [
    `the lost throughput is judged only by the median of ${TARGETS.takenRounds} rounds or more${how}, because fewer show mostly noise`,
  ];
}

/** Explains why no guarantee applies in this setting; null if the guarantees cover all results. */
export function limitText({ options, results }: Report): string | null {
  if (results.every(({ isPromised }) => isPromised)) return null;
  const { protocol, nodes, rogues } = options;
  const unpromised = results.filter(({ isPromised }) => !isPromised);
  const names = (verdict: Result['verdict']): string[] =>
    unpromised.filter((one) => one.verdict === verdict).map(({ attack }) => attack.name);
  const why =
    protocol === 'raft'
      ? 'Plain Raft tolerates crashes, and promises nothing when a member lies.'
      : `The attacker controls ${counted(rogues, 'member')} of ${nodes}, which is more than f = ${faultsOf(protocol)(nodes)}, so nothing is promised.`;
  const [fell, held] = [names('fell'), names('held')];
  const saw =
    fell.length === 0
      ? 'Nothing fell this time, which proves nothing.'
      : `It fell to ${fell.join(', ')}.${held.length === 0 ? '' : ` Nothing was seen to break under ${held.join(', ')}.`}`;
  return `${why} ${saw}`;
}

/** The number of results with each verdict, such as `36 held, 1 broken`. */
export function sumText(results: readonly Result[]): string {
  const parts = VERDICTS.map((verdict) => {
    const count = results.filter((result) => result.verdict === verdict).length;
    return count === 0 ? '' : `${count} ${verdict}`;
  }).filter((part) => part !== '');
  return parts.length === 0 ? 'nothing was played' : parts.join(', ');
}

export interface GroupOf<T> {
  readonly group: Group;
  readonly members: readonly T[];
}

/** Groups the elements, in the order in which groups first appear. */
export function grouped<T>(all: readonly T[], groupOf: (one: T) => Group): readonly GroupOf<T>[] {
  const groups = new Map<Group, T[]>();
  for (const one of all) {
    const members = groups.get(groupOf(one)) ?? [];
    groups.set(groupOf(one), members);
    members.push(one);
  }
  return [...groups].map(([group, members]) => ({ group, members }));
}
