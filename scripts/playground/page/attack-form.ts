/** The form that starts any of the simulator's attacks on the selected nodes. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { TANGAROA_ATTACKS } from '../../adversary/catalogue.ts';
import { RAFT_ATTACKS } from '../../adversary/raft/catalogue.ts';
import { EQUIVALENT_ATTACK_PAIRS } from '../run/attack-pairs.ts';
import type { AttackNameByProtocol, StartAttackAction } from '../run/setup.ts';
import { createButton } from './lesson-guide.ts';

export interface AttackFormDeps {
  readonly lie: (attacks: AttackNameByProtocol) => void;
  readonly stop: () => void;
  readonly end: (attack: StartAttackAction) => void;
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
  readonly #active: HTMLElement = htmlElement('ul', {
    class: 'active',
    'aria-label': 'Active attacks',
  });
  readonly #end: AttackFormDeps['end'];
  #shown = '';

  constructor({ lie, stop, end }: AttackFormDeps) {
    this.#end = end;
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
      this.#active,
    );
  }

  /** Lists the active attacks, each with a button that ends it. */
  showActive(active: readonly StartAttackAction[]): void {
    if (this.#shown === JSON.stringify(active)) return;
    this.#shown = JSON.stringify(active);
    this.#active.replaceChildren(
      ...active.map((attack) => {
        const text = describeAttack(attack);
        const end = createButton('End', '', () => this.#end(attack));
        end.setAttribute('aria-label', `End: ${text}`);
        return htmlElement('li', {}, htmlElement('span', {}, text), end);
      }),
    );
  }

  enable(isEnabled: boolean): void {
    for (const button of this.#buttons) button.disabled = !isEnabled;
  }
}

function describeAttack({ node, attacks: { raft, tangaroa } }: StartAttackAction): string {
  const pair = EQUIVALENT_ATTACK_PAIRS.find(
    ({ attacks }) => attacks.raft === raft && attacks.tangaroa === tangaroa,
  );
  const parts = [raft && `${raft} in plain Raft`, tangaroa && `${tangaroa} in Tangaroa`];
  return `${node} ${pair?.text ?? `runs ${parts.filter(Boolean).join(', and ')}`}`;
}
