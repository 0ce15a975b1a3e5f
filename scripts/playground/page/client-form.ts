/** The form in which the user sends writes and reads as one of the simulated clients. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { isValidPlaygroundKey, isValidPlaygroundValue } from '../run/action-text.ts';
import {
  CLIENT_NAMES,
  PLAYGROUND_INPUT_LIMITS,
  type PlaygroundAction,
  type ClientName,
} from '../run/setup.ts';
import { createButton } from './lesson-guide.ts';

export interface ClientRequestFormDeps {
  readonly act: (action: PlaygroundAction) => void;
}

export class ClientRequestForm {
  readonly element: HTMLElement;
  readonly #deps: ClientRequestFormDeps;
  readonly #client: HTMLSelectElement;
  readonly #node: HTMLSelectElement = htmlElement('select', { id: 'asked' });
  readonly #key: HTMLInputElement;
  readonly #value: HTMLInputElement;
  readonly #fault: HTMLElement = htmlElement('p', { class: 'fault', role: 'alert' });

  constructor(deps: ClientRequestFormDeps) {
    this.#deps = deps;
    this.#client = htmlElement(
      'select',
      { id: 'client' },
      ...CLIENT_NAMES.map((name) => htmlElement('option', { value: name }, name)),
    );
    this.#key = htmlElement('input', {
      id: 'key',
      value: 'x',
      maxlength: `${PLAYGROUND_INPUT_LIMITS.keyMax}`,
      size: '4',
    });
    this.#value = htmlElement('input', {
      id: 'value',
      value: '1',
      maxlength: `${PLAYGROUND_INPUT_LIMITS.valueMax}`,
      size: '8',
    });
    const field = (id: string, text: string, input: HTMLElement): HTMLElement =>
      htmlElement('div', { class: 'field' }, htmlElement('label', { for: id }, text), input);
    this.element = htmlElement(
      'fieldset',
      {},
      htmlElement('legend', {}, 'Clients'),
      htmlElement(
        'div',
        { class: 'fields' },
        field('client', 'Who', this.#client),
        field('asked', 'asks', this.#node),
        field('key', 'Key', this.#key),
        field('value', 'Value', this.#value),
      ),
      htmlElement(
        'div',
        { class: 'deeds' },
        createButton('Write', '', () => this.#ask('write')),
        createButton('Read', '', () => this.#ask('read')),
      ),
      this.#fault,
    );
  }

  #ask(type: 'write' | 'read'): void {
    const key = this.#key.value.trim();
    const value = this.#value.value.trim();
    const client = this.#client.value as ClientName;
    const node = this.#node.value === '' ? null : (this.#node.value as NodeId);
    const fault = validateInput(type, key, value);
    this.#fault.textContent = fault ?? '';
    if (fault !== null) return;
    this.#deps.act(
      type === 'write' ? { type, client, node, key, value } : { type, client, node, key },
    );
  }

  offer(nodes: readonly NodeId[]): void {
    const before = this.#node.value;
    this.#node.replaceChildren(
      htmlElement('option', { value: '' }, 'leader'),
      ...nodes.map((id) => htmlElement('option', { value: id }, id)),
    );
    if (nodes.some((id) => id === before)) this.#node.value = before;
  }
}

function validateInput(type: 'write' | 'read', key: string, value: string): string | null {
  if (!isValidPlaygroundKey(key))
    return `A key is one word of up to ${PLAYGROUND_INPUT_LIMITS.keyMax} characters.`;
  if (type === 'write' && !isValidPlaygroundValue(value))
    return `A value has 1 to ${PLAYGROUND_INPUT_LIMITS.valueMax} characters.`;
  return null;
}
