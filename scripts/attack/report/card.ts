/** The HTML section for one attack: its description, throughput chart and outcome. */
import { element, type Markup } from '../../lib/html/svg.ts';
import type { AttackResult, LabRunOptions } from '../result.ts';
import { formatRoundCommand } from './command.ts';
import { throughputChart } from './curve.ts';
import { describeRoundDetails } from './details.ts';
import { describeAttackOutcome } from './outcome.ts';
import { verdictBadge } from './style.ts';
import { clusterLabel, roundLabel } from './words.ts';

export interface AttackCardData {
  readonly attack: AttackResult['attack'];
  readonly outcomes: readonly {
    readonly options: LabRunOptions;
    readonly result: AttackResult;
  }[];
}

export function attackCard({ attack, outcomes }: AttackCardData): Markup {
  const chart = throughputChart(attack.name, outcomes);
  return element('section', { id: attack.name, class: 'attack' }, [
    element('h3', {}, [attack.name, element('span', { class: 'by' }, `by ${BY[attack.by]}`)]),
    element('dl', { class: 'claims' }, [
      element('dt', {}, 'tries'),
      element('dd', {}, attack.tries),
      element('dt', {}, 'defence'),
      element('dd', {}, attack.holds),
    ]),
    ...(chart === null ? [] : [{ markup: chart }]),
    element('div', { class: 'outcomes' }, outcomes.map(outcome)),
  ]);
}

const BY: Readonly<Record<AttackResult['attack']['by'], string>> = {
  leader: 'a member that leads',
  follower: 'a member that follows',
  outsider: 'an outsider with network access',
  disk: "an attack on a member's disk",
};

function outcome({ options, result }: AttackCardData['outcomes'][number]): Markup {
  const { reasons, rounds, isPromised } = result;
  const unguaranteed = isPromised
    ? []
    : [element('span', { class: 'by' }, 'nothing is guaranteed here')];
  return element('div', { class: 'outcome' }, [
    element('h4', {}, [clusterLabel(options, result.links), verdictBadge(result), ...unguaranteed]),
    ...(reasons.length === 0
      ? []
      : [
          element(
            'ul',
            { class: 'reasons' },
            reasons.map((reason) => element('li', {}, reason)),
          ),
        ]),
    ...describeAttackOutcome(result).map((sentence) => element('p', {}, sentence)),
    ...rounds.map((round) =>
      element('details', {}, [
        element('summary', {}, `${roundLabel(round, rounds)}, seed ${round.seed}`),
        element(
          'ul',
          {},
          describeRoundDetails(round).map((line) => element('li', {}, line)),
        ),
        element('code', {}, formatRoundCommand(options, result.attack, round.seed)),
      ]),
    ),
  ]);
}
