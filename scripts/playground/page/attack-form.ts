/** The form that starts any of the simulator's attacks on the selected nodes. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { TANGAROA_ATTACKS } from '../../adversary/catalogue.ts';
import { RAFT_ATTACKS } from '../../adversary/raft/catalogue.ts';
import { EQUIVALENT_ATTACK_PAIRS } from '../run/attack-pairs.ts';
import type { AttackNameByProtocol } from '../run/setup.ts';
import { createButton } from './lesson-guide.ts';

export interface AttackFormDeps {
  readonly lie: (attacks: AttackNameByProtocol) => void;
  readonly stop: () => void;
}

interface Choice {
  readonly text: string;
  readonly attacks: AttackNameByProtocol;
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
    const select = htmlElement(
      'select',
      { id: 'lie' },
      ...GROUPS.map(([label, choices]) =>
        htmlElement(
          'optgroup',
          { label },
          ...choices.map((choice) =>
            htmlElement('option', { value: `${CHOICES.indexOf(choice)}` }, choice.text),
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
    this.element = htmlElement(
      'div',
      { class: 'lies' },
      htmlElement('label', { for: 'lie' }, 'How it lies'),
      select,
      htmlElement('div', { class: 'deeds' }, ...this.#buttons),
    );
  }

  enable(isEnabled: boolean): void {
    for (const button of this.#buttons) button.disabled = !isEnabled;
  }
}
