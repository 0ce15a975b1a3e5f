/** The HTML section for one attack: its description, throughput chart and outcome. */
import { element } from '../../../bench/html/svg.ts';
import type { Markup } from '../../../bench/html/svg.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { Result, RunOptions } from '../result.ts';
import { roundCommand } from './command.ts';
import { throughputChart } from './curve.ts';
import { detailsOf } from './details.ts';
import { outcomeLines } from './outcome.ts';
import { badge } from './style.ts';
import { labelOf } from './words.ts';

export interface Subject {
  readonly attack: Result['attack'];
  readonly told: readonly {
    readonly protocol: ProtocolName;
    readonly options: RunOptions;
    readonly result: Result;
  }[];
}

export function attackCard({ attack, told }: Subject): Markup {
  const chart = throughputChart(attack.name, told);
  return element('section', { id: attack.name, class: 'attack' }, [
    element('h3', {}, [attack.name, element('span', { class: 'by' }, `by ${BY[attack.by]}`)]),
    element('dl', { class: 'claims' }, [
      element('dt', {}, 'tries'),
      element('dd', {}, attack.tries),
      element('dt', {}, 'holds'),
      element('dd', {}, attack.holds),
    ]),
    ...(chart === null ? [] : [{ markup: chart }]),
    element('div', { class: 'outcomes' }, told.map(outcome)),
  ]);
}

const BY: Readonly<Record<Result['attack']['by'], string>> = {
  leader: 'a member that leads',
  follower: 'a member that follows',
  outsider: 'an outsider with a network',
  disk: "an attack on a member's disk",
};

function outcome({ protocol, options, result }: Subject['told'][number]): Markup {
  const { verdict, reasons, rounds, isPromised } = result;
  const unpromised = isPromised
    ? []
    : [element('span', { class: 'by' }, 'nothing is promised here')];
  return element('div', { class: 'outcome' }, [
    element('h4', {}, [labelOf(protocol), badge(verdict), ...unpromised]),
    ...(reasons.length === 0
      ? []
      : [
          element(
            'ul',
            { class: 'reasons' },
            reasons.map((reason) => element('li', {}, reason)),
          ),
        ]),
    ...outcomeLines(result).map((sentence) => element('p', {}, sentence)),
    ...rounds.map((round, at) =>
      element('details', {}, [
        element('summary', {}, `round ${at + 1}, seed ${round.seed}`),
        element(
          'ul',
          {},
          detailsOf(round).map((line) => element('li', {}, line)),
        ),
        element('code', {}, roundCommand(options, result.attack, round.seed)),
      ]),
    ),
  ]);
}
