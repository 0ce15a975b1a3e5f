/** The form that starts any of the simulator's attacks on the selected nodes. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import { ATTACKS } from '../../simulator/adversary/catalogue.ts';
import { RAFT_ATTACKS } from '../../simulator/raft/adversary/catalogue.ts';
import { SAME_LIES } from '../run/lies.ts';
import type { Attacks } from '../run/setup.ts';
import { press } from './lesson-guide.ts';

export interface LieFormDeps {
  readonly lie: (attacks: Attacks) => void;
  readonly stop: () => void;
}

interface Choice {
  readonly text: string;
  readonly attacks: Attacks;
}

const GROUPS: readonly (readonly [string, readonly Choice[]])[] = [
  ['In both clusters', SAME_LIES],
  [
    'In Tangaroa',
    ATTACKS.map(({ name, tries }) => ({
      text: `${name}: ${tries}`,
      attacks: { raft: null, tangaroa: name },
    })),
  ],
  [
    'In plain Raft',
    RAFT_ATTACKS.map(({ name, tries }) => ({
      text: `${name}: ${tries}`,
      attacks: { raft: name, tangaroa: null },
    })),
  ],
];
const CHOICES = GROUPS.flatMap(([, choices]) => choices);

export class LieForm {
  readonly element: HTMLElement;
  readonly #buttons: readonly HTMLButtonElement[];

  constructor({ lie, stop }: LieFormDeps) {
    const select = el(
      'select',
      { id: 'lie' },
      ...GROUPS.map(([label, choices]) =>
        el(
          'optgroup',
          { label },
          ...choices.map((choice) =>
            el('option', { value: `${CHOICES.indexOf(choice)}` }, choice.text),
          ),
        ),
      ),
    );
    this.#buttons = [
      press('Make it lie', '', () => {
        const choice = CHOICES[Number(select.value)];
        if (choice !== undefined) lie(choice.attacks);
      }),
      press('Make it honest', '', stop),
    ];
    this.element = el(
      'div',
      { class: 'lies' },
      el('label', { for: 'lie' }, 'How it lies'),
      select,
      el('div', { class: 'deeds' }, ...this.#buttons),
    );
  }

  enable(isEnabled: boolean): void {
    for (const button of this.#buttons) button.disabled = !isEnabled;
  }
}
