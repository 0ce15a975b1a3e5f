/** The form in which the user enters a simulator seed to watch, and the panel that reports that run's result. */
import { pluralize } from '../../../src/base/text.ts';
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { SimFailure, type SimRunResult } from '../../sim/simulator/run.ts';
import type { RecordedSeedRun } from '../run/seed-run.ts';
import { createButton } from './lesson-guide.ts';

export function renderSeedForm(
  watch: (seed: number, protocol: 'tangaroa' | 'raft') => void,
): HTMLElement {
  const seed = htmlElement('input', {
    id: 'sim',
    type: 'number',
    min: '0',
    max: '4294967295',
    value: '3',
  });
  const protocol = htmlElement(
    'select',
    { id: 'protocol', 'aria-label': 'Protocol' },
    htmlElement('option', { value: 'tangaroa' }, 'Tangaroa'),
    htmlElement('option', { value: 'raft' }, 'plain Raft'),
  );
  return htmlElement(
    'fieldset',
    {},
    htmlElement('legend', {}, 'A seed of the simulator'),
    htmlElement(
      'p',
      {},
      'The same run as that of npm run sim -- --seed: random faults, with traitors.',
    ),
    htmlElement(
      'div',
      { class: 'fields' },
      htmlElement('label', { for: 'sim' }, 'Seed'),
      seed,
      protocol,
    ),
    createButton('Watch it', '', () => {
      if (Number.isInteger(seed.valueAsNumber) && seed.validity.valid)
        watch(seed.valueAsNumber, protocol.value === 'raft' ? 'raft' : 'tangaroa');
      else seed.reportValidity();
    }),
  );
}

export function renderSeedSummary(
  seed: number,
  run: RecordedSeedRun,
  ended: SimRunResult | SimFailure | null,
): readonly Node[] {
  return [
    htmlElement('p', { class: 'place' }, 'A seed of the simulator'),
    htmlElement('h2', {}, `Seed ${seed}`),
    htmlElement(
      'p',
      {},
      'Everything here was drawn from the seed: nodes, faults, clients and traitors.',
    ),
    ended === null
      ? htmlElement('p', { id: 'outcome' }, 'It is still being simulated.')
      : outcomeText(ended, run),
  ];
}

function outcomeText(
  ended: SimRunResult | SimFailure,
  { protocol, replay }: RecordedSeedRun,
): HTMLElement {
  if (ended instanceof SimFailure)
    return htmlElement(
      'p',
      { id: 'outcome', class: 'fault' },
      `A checker stopped it. ${ended.broken}`,
    );
  const { steps, schedule, answered, terms } = ended;
  const name = protocol === 'raft' ? 'Plain Raft' : 'Tangaroa';
  return htmlElement(
    'p',
    { id: 'outcome' },
    `${name} answered ${pluralize(answered, 'request')} in ${pluralize(terms, 'term')}. ${replay} prints the same: steps ${steps}, schedule ${schedule}.`,
  );
}
