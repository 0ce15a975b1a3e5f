/** The form in which the user acts on both clusters: stops and attacks nodes, cuts links, and sends client requests. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { attacksAfter } from '../run/active-attacks.ts';
import type { PlaygroundRun } from '../run/run.ts';
import { allNodeNames, type PlaygroundAction } from '../run/setup.ts';
import { ClientRequestForm } from './client-form.ts';
import { createButton } from './lesson-guide.ts';
import { AttackForm } from './attack-form.ts';

export interface FreePlayFormDeps {
  readonly act: (action: PlaygroundAction) => void;
  readonly chosen: Set<string>;
  /** Called when the user changes the selection of nodes. */
  readonly changed: () => void;
  readonly copyLink: () => void;
}

/** A button that creates actions from the selected nodes. It is enabled if `fits` accepts the selection. */
interface NodeActionButton {
  readonly text: string;
  readonly title: string;
  readonly fits: (nodes: readonly NodeId[]) => boolean;
  readonly make: (nodes: readonly NodeId[]) => readonly PlaygroundAction[];
}

const some = (nodes: readonly NodeId[]): boolean => nodes.length > 0;
const two = (nodes: readonly NodeId[]): boolean => nodes.length === 2;
const each =
  (type: 'kill' | 'restart' | 'honest') =>
  (nodes: readonly NodeId[]): readonly PlaygroundAction[] =>
    nodes.map((node) => ({ type, node }));
const between =
  (type: 'cut' | 'slow' | 'mend') =>
  ([a, b]: readonly NodeId[]): readonly PlaygroundAction[] =>
    a === undefined || b === undefined ? [] : [{ type, nodes: [a, b] }];

const NODE_ACTION_BUTTONS: readonly NodeActionButton[] = [
  { text: 'Kill', title: 'The nodes lose power', fits: some, make: each('kill') },
  {
    text: 'Restart',
    title: 'The nodes start again, with their disks',
    fits: some,
    make: each('restart'),
  },
  {
    text: 'Cut off',
    title: 'Cuts all links between these nodes and the others',
    fits: some,
    make: (nodes) => [{ type: 'split', nodes }],
  },
  { text: 'Cut link', title: 'Cuts the link between two nodes', fits: two, make: between('cut') },
  {
    text: 'Slow link',
    title: 'Messages between two nodes take longer',
    fits: two,
    make: between('slow'),
  },
  {
    text: 'Restore link',
    title: 'Makes the link between two nodes work normally again',
    fits: two,
    make: between('mend'),
  },
];

export class FreePlayForm {
  readonly element: HTMLElement;
  readonly #deps: FreePlayFormDeps;
  readonly #choices: HTMLElement = htmlElement('div', { class: 'choices' });
  readonly #past: HTMLElement = htmlElement(
    'p',
    { class: 'past' },
    'This is an earlier moment. What you do now replaces what came after it.',
  );
  readonly #actionButtons: readonly (readonly [NodeActionButton, HTMLButtonElement])[];
  readonly #members: HTMLElement = htmlElement('div', { class: 'deeds' });
  readonly #lie: AttackForm;
  readonly #client: ClientRequestForm;
  #shown = '';
  #offered = '';

  constructor(deps: FreePlayFormDeps) {
    this.#deps = deps;
    this.#actionButtons = NODE_ACTION_BUTTONS.map((spec) => {
      const button = createButton(spec.text, '', () => this.#act(spec.make(this.#nodes)));
      button.title = spec.title;
      return [spec, button];
    });
    this.#lie = new AttackForm({
      lie: (attacks) => this.#act(this.#nodes.map((node) => ({ type: 'lie', node, attacks }))),
      stop: () => this.#act(each('honest')(this.#nodes)),
      end: ({ node, attacks }) => deps.act({ type: 'end', node, attacks }),
    });
    this.#client = new ClientRequestForm({ act: deps.act });
    const heal = createButton('Restore all links', '', () => deps.act({ type: 'heal' }));
    this.element = htmlElement(
      'div',
      { class: 'free' },
      htmlElement('h2', {}, 'Play'),
      htmlElement(
        'p',
        {},
        'What you do happens to both clusters. Choose nodes here or in the picture.',
      ),
      this.#past,
      this.#client.element,
      htmlElement(
        'fieldset',
        {},
        htmlElement('legend', {}, 'Nodes'),
        this.#choices,
        this.#lie.element,
        this.#buttons(heal),
      ),
      htmlElement(
        'fieldset',
        {},
        htmlElement('legend', {}, 'Members (Tangaroa only)'),
        this.#members,
      ),
      createButton('Copy a link to this moment', '', deps.copyLink),
    );
  }

  #buttons(heal: HTMLElement): HTMLElement {
    return htmlElement(
      'div',
      { class: 'deeds' },
      ...this.#actionButtons.map(([, button]) => button),
      heal,
    );
  }

  get #nodes(): readonly NodeId[] {
    return [...this.#deps.chosen].sort() as readonly string[] as readonly NodeId[];
  }

  #act(actions: readonly PlaygroundAction[]): void {
    for (const action of actions) this.#deps.act(action);
  }

  /** Updates the form for a moment of the run. It offers every node that either cluster shows. */
  draw({ clusters, actions, setup, nowMs }: PlaygroundRun, ms: number): void {
    this.#past.hidden = ms >= nowMs;
    const done = actions.filter(({ atMs }) => atMs <= ms).map(({ action }) => action);
    this.#lie.showActive(done.reduce(attacksAfter, []));
    const shownBy = clusters.map(({ recorder }) =>
      recorder.record.sceneAt(ms).nodes.map(({ id }) => id),
    );
    const names = allNodeNames(setup);
    const nodes = names.filter((id) => shownBy.some((ids) => ids.includes(id)));
    // Tangaroa comes last, and only its members change.
    const members = shownBy.at(-1) ?? [];
    const spare = names.slice(setup.nodes).filter((id) => !members.includes(id));
    for (const id of this.#nodes) if (!nodes.includes(id)) this.#deps.chosen.delete(id);
    const chosen = this.#nodes;
    const shown = [nodes.join(), members.join(), chosen.join()].join(';');
    if (shown === this.#shown) return;
    this.#shown = shown;
    // Replace the checkboxes only if the nodes have changed, so that they keep the keyboard focus.
    if (nodes.join() !== this.#offered) {
      this.#offered = nodes.join();
      this.#choices.replaceChildren(...nodes.map((id) => this.#choice(id)));
      this.#client.offer(nodes);
    }
    for (const box of this.#choices.querySelectorAll('input'))
      box.checked = chosen.some((id) => id === box.value);
    for (const [spec, button] of this.#actionButtons) button.disabled = !spec.fits(chosen);
    this.#lie.enable(chosen.length > 0);
    const chosenMembers = chosen.filter((id) => members.includes(id));
    this.#members.replaceChildren(...this.#memberButtons(chosenMembers, spare[0]));
  }

  #choice(id: NodeId): HTMLElement {
    const { chosen, changed } = this.#deps;
    const box = htmlElement('input', { type: 'checkbox', value: id });
    box.addEventListener('change', () => {
      if (box.checked) chosen.add(id);
      else chosen.delete(id);
      changed();
    });
    return htmlElement('label', {}, box, ` ${id}`);
  }

  /**
   * Builds the buttons for membership changes. `fresh` is the next node that can be added, or undefined if none is
   * left.
   */
  #memberButtons(chosen: readonly NodeId[], fresh: NodeId | undefined): readonly HTMLElement[] {
    const button = (text: string, action: PlaygroundAction): HTMLElement =>
      createButton(text, '', () => this.#deps.act(action));
    const [only] = chosen;
    const isOne = only !== undefined && chosen.length === 1;
    return [
      ...(fresh === undefined
        ? []
        : [
            button(`Add ${fresh}`, { type: 'add', node: fresh }),
            button(`Let ${fresh} stand by`, { type: 'standby', node: fresh }),
          ]),
      ...(fresh === undefined || !isOne
        ? []
        : [button(`Replace ${only} by ${fresh}`, { type: 'replace', nodes: [only, fresh] })]),
      isOne
        ? button(`Remove ${only}`, { type: 'remove', node: only })
        : htmlElement('small', {}, 'Choose one member to replace or remove it.'),
    ];
  }
}
