/** The form that starts any of the simulator's attacks on the selected nodes. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import { TANGAROA_ATTACKS } from '../../simulator/adversary/catalogue.ts';
import { RAFT_ATTACKS } from '../../simulator/raft/adversary/catalogue.ts';
import { EQUIVALENT_ATTACK_PAIRS } from '../run/attack-pairs.ts';
import type { AttackByProtocol } from '../run/setup.ts';
import { createButton } from './lesson-guide.ts';

export interface AttackFormDeps {
  readonly lie: (attacks: AttackByProtocol) => void;
  readonly stop: () => void;
}

interface Choice {
  readonly text: string;
  readonly attacks: AttackByProtocol;
}

const GROUPS: readonly (readonly [string, readonly Choice[]])[] = [
  ['In both clusters', EQUIVALENT_ATTACK_PAIRS],
  [
    'In Tangaroa',
    TANGAROA_ATTACKS.map(({ name, tries }) => ({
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

export class AttackForm {
  readonly element: HTMLElement;
  readonly #buttons: readonly HTMLButtonElement[];

  constructor({ lie, stop }: AttackFormDeps) {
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
      createButton('Make it lie', '', () => {
        const choice = CHOICES[Number(select.value)];
        if (choice !== undefined) lie(choice.attacks);
      }),
      createButton('Make it honest', '', stop),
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
