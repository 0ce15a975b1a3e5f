/** Computes the result of one attack from its rounds. */
import { median } from '../../lib/figures/statistics.ts';
import { faultModelOf, type ProtocolName } from '../../../src/wire/protocol.ts';
import type { BuildVariant } from '../arguments.ts';
import {
  controlledMemberCount,
  attackScriptOf,
  linksOf,
  type LabAttack,
  type LinkKind,
} from '../attack.ts';
import { THROUGHPUT_BIN_MS } from '../load/figures.ts';
import {
  NOT_JUDGED,
  timedRounds,
  type RoundFailure,
  type RoundMedians,
  type AttackResult,
  type RoundResult,
  type AttackVerdict,
} from '../result.ts';
import { assessRound, overloadOf } from './judge.ts';
import type { RoundMeasurements } from './round.ts';
import { ATTACK_TOLERANCES, measuresThroughput } from './targets.ts';

export interface AttackRounds extends BuildVariant {
  readonly attack: LabAttack;
  /** The links that the run asks for. */
  readonly links: LinkKind;
  readonly nodes: number;
  /** How many members an attack may control. */
  readonly rogues: number;
  readonly rounds: readonly RoundMeasurements[];
  readonly failures: readonly RoundFailure[];
}

export function summarizeAttack(played: AttackRounds): AttackResult {
  const { attack, protocol, without, nodes, failures } = played;
  const rogues = controlledMemberCount(attack, played);
  const isPromised =
    protocol === 'tangaroa' && without === undefined && rogues <= faultModelOf(protocol)(nodes);
  const rounds = played.rounds.map((round) => roundResult(round, attack, protocol));
  const timed = timedRounds(rounds);
  const medians = mediansOf(timed);
  const slowed = medians === null ? [] : throughput(attack, medians, timed.length);
  // The median outvotes a minority of overloaded rounds.
  const overloads = timedRounds(played.rounds).flatMap((round) => overloadOf(round) ?? []);
  const overload = 2 * overloads.length >= timed.length ? overloads[0] : undefined;
  const broken = [
    ...new Set(rounds.flatMap((round) => round.broken)),
    ...(overload === undefined ? slowed : []),
  ];
  const cannotTell = [
    ...failures.map(({ seed, message }) => `the round with seed ${seed}: ${message}`),
    ...idleness(attack, played.rounds, rounds),
    ...rounds.flatMap(({ unjudged = [] }) => unjudged).map((text) => `${NOT_JUDGED}: ${text}`),
    ...(overload === undefined
      ? []
      : slowed.map((text) => `${NOT_JUDGED}: ${text}, but ${overload}`)),
  ];
  const { name, group, by, tries, holds } = attack;
  const script = attackScriptOf(attack);
  return {
    attack: { name, group, by, tries, holds, ...(script && { script: script.typed }) },
    links: linksOf(attack, played.links),
    rogues,
    isPromised,
    verdict: verdictOf(broken, cannotTell, isPromised),
    reasons: [...broken, ...cannotTell],
    medians,
    evidence: evidenceIn(rounds),
    rounds,
    failures,
  };
}

/** The verdict over all rounds. One violation in any round decides it. */
function verdictOf(
  broken: readonly string[],
  cannotTell: readonly string[],
  isPromised: boolean,
): AttackVerdict {
  if (broken.length > 0) return isPromised ? 'broken' : 'fell';
  return cannotTell.length > 0 ? 'failed' : 'held';
}

function roundResult(
  round: RoundMeasurements,
  attack: LabAttack,
  protocol: ProtocolName,
): RoundResult {
  const { load, ...played } = round;
  return { ...played, ...load, stepMs: THROUGHPUT_BIN_MS, ...assessRound(round, attack, protocol) };
}

function idleness(
  attack: LabAttack,
  rounds: readonly RoundMeasurements[],
  results: readonly RoundResult[],
): readonly string[] {
  if (rounds.length === 0) return ['no round ran to completion'];
  const idle = rounds.filter((_, at) => results[at]?.tookPlace === false);
  if (idle.length === 0) return [];
  const share =
    idle.length === rounds.length ? '' : ` in ${idle.length} of ${rounds.length} rounds`;
  const causes = idle
    .map((round) => causesOfIdleness(attack, round))
    .find(({ length }) => length > 0);
  return [`the attack did not take place${share}${causes ? `: ${causes.join('; ')}` : ''}`];
}

function causesOfIdleness(attack: LabAttack, round: RoundMeasurements): readonly string[] {
  const { leader } = round.terms;
  const attackerLed = round.rogueIds.includes(leader);
  return [
    ...(round.rogue.missed ?? []),
    attack.by === 'leader' &&
      !attackerLed &&
      `the honest ${leader} led when it began, but the attacker must lead`,
    attack.by === 'follower' &&
      attackerLed &&
      `the attacker's ${leader} led when it began, but must follow`,
    attackScriptOf(attack) !== undefined && 'the script changed, dropped and sent no message',
    overloadOf(round),
  ].filter((cause) => typeof cause === 'string');
}

function mediansOf(rounds: readonly RoundResult[]): RoundMedians | null {
  if (rounds.length === 0) return null;
  const of = (figure: (round: RoundResult) => number): number => median(rounds.map(figure));
  const known = (figure: (round: RoundResult) => number | null): number | null => {
    const values = rounds.map(figure).filter((value) => value !== null);
    return values.length === 0 ? null : median(values);
  };
  return {
    before: of(({ phases }) => phases.before.all.perSecond),
    during: of(({ phases }) => phases.during.all.perSecond),
    after: of(({ phases }) => phases.after.all.perSecond),
    taken: of(({ taken }) => taken),
    displaced: of(({ displaced }) => displaced),
    p99BeforeMs: known(({ phases }) => phases.before.all.p99Ms),
    p99DuringMs: known(({ phases }) => phases.during.all.p99Ms),
    gapMs: of(({ phases }) => Math.max(phases.during.all.gapMs, phases.after.all.gapMs)),
    peakBytes: known(({ peakBytes }) => peakBytes),
  };
}

function throughput(attack: LabAttack, { taken }: RoundMedians, rounds: number): readonly string[] {
  // In the control group there is no attack, so a difference is noise.
  const isJudged = attack.group !== 'control' && measuresThroughput(attack, rounds);
  if (!isJudged || taken <= ATTACK_TOLERANCES.takenMax) return [];
  const percent = (share: number): string => `${Math.round(100 * share)} %`;
  return [
    `the attack took ${percent(taken)} of the throughput; the limit is ${percent(ATTACK_TOLERANCES.takenMax)}`,
  ];
}

/**
 * For each convicted node: the fewest honest nodes that held evidence in any round, and the most pieces of evidence
 * that one node held.
 */
function evidenceIn(rounds: readonly RoundResult[]): AttackResult['evidence'] {
  const culprits = new Set(
    rounds.flatMap(({ honest }) => honest.flatMap(({ view }) => view?.culprits ?? [])),
  );
  return [...culprits].sort().map((culprit) => {
    const holders = rounds.map(
      ({ honest }) => honest.filter(({ view }) => view?.culprits.includes(culprit) === true).length,
    );
    const honest = Math.max(...rounds.map((round) => round.honest.length));
    const pieces = rounds.flatMap((round) =>
      round.honest.map(
        ({ view }) => view?.evidence.filter((one) => one.culprit === culprit).length ?? 0,
      ),
    );
    return { culprit, holders: Math.min(...holders), honest, pieces: Math.max(...pieces) };
  });
}
