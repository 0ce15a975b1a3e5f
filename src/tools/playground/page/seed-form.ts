/** The form in which the user enters a simulator seed to watch, and the panel that reports that run's result. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import { SimFailure } from '../../simulator/run.ts';
import type { SimRunResult } from '../../simulator/run.ts';
import type { RecordedSeedRun } from '../run/seed-run.ts';
import { createButton } from './lesson-guide.ts';

export function renderSeedForm(
  watch: (seed: number, protocol: 'tangaroa' | 'raft') => void,
): HTMLElement {
  const seed = el('input', { id: 'sim', type: 'number', min: '0', max: '4294967295', value: '3' });
  const protocol = el(
    'select',
    { id: 'protocol', 'aria-label': 'Protocol' },
    el('option', { value: 'tangaroa' }, 'Tangaroa'),
    el('option', { value: 'raft' }, 'plain Raft'),
  );
  return el(
    'fieldset',
    {},
    el('legend', {}, 'A seed of the simulator'),
    el('p', {}, 'The same run as that of npm run sim -- --seed: random faults, with traitors.'),
    el('div', { class: 'fields' }, el('label', { for: 'sim' }, 'Seed'), seed, protocol),
    createButton('Watch it', '', () => {
      if (Number.isInteger(seed.valueAsNumber) && seed.validity.valid)
        watch(seed.valueAsNumber, protocol.value === 'raft' ? 'raft' : 'tangaroa');
      else seed.reportValidity();
    }),
  );
}

export function renderSeedGuide(
  seed: number,
  run: RecordedSeedRun,
  ended: SimRunResult | SimFailure | null,
): readonly Node[] {
  return [
    el('p', { class: 'place' }, 'A seed of the simulator'),
    el('h2', {}, `Seed ${seed}`),
    el('p', {}, 'Everything here was drawn from the seed: nodes, faults, clients and traitors.'),
    ended === null
      ? el('p', { id: 'outcome' }, 'It is still being simulated.')
      : outcomeText(ended, run),
  ];
}

function outcomeText(
  ended: SimRunResult | SimFailure,
  { protocol, replay }: RecordedSeedRun,
): HTMLElement {
  if (ended instanceof SimFailure)
    return el('p', { id: 'outcome', class: 'fault' }, `A checker stopped it. ${ended.broken}`);
  const { steps, schedule, answered, terms } = ended;
  const name = protocol === 'raft' ? 'Plain Raft' : 'Tangaroa';
  return el(
    'p',
    { id: 'outcome' },
    `${name} answered ${answered} requests in ${terms} terms. ${replay} prints the same: steps ${steps}, schedule ${schedule}.`,
  );
}
