/** The form in which the user sends writes and reads as one of the simulated clients. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import { isValidPlaygroundKey, isValidPlaygroundValue } from '../run/action-text.ts';
import type { PlaygroundAction, ClientName } from '../run/setup.ts';
import { CLIENT_NAMES, TEXT_LIMITS } from '../run/setup.ts';
import { createButton } from './lesson-guide.ts';

export interface ClientFormDeps {
  readonly act: (action: PlaygroundAction) => void;
}

export class ClientForm {
  readonly element: HTMLElement;
  readonly #deps: ClientFormDeps;
  readonly #client: HTMLSelectElement;
  readonly #node: HTMLSelectElement = el('select', { id: 'asked' });
  readonly #key: HTMLInputElement;
  readonly #value: HTMLInputElement;
  readonly #fault: HTMLElement = el('p', { class: 'fault', role: 'alert' });

  constructor(deps: ClientFormDeps) {
    this.#deps = deps;
    this.#client = el(
      'select',
      { id: 'client' },
      ...CLIENT_NAMES.map((name) => el('option', { value: name }, name)),
    );
    this.#key = el('input', {
      id: 'key',
      value: 'x',
      maxlength: `${TEXT_LIMITS.keyMax}`,
      size: '4',
    });
    this.#value = el('input', {
      id: 'value',
      value: '1',
      maxlength: `${TEXT_LIMITS.valueMax}`,
      size: '8',
    });
    const field = (id: string, text: string, input: HTMLElement): HTMLElement =>
      el('div', { class: 'field' }, el('label', { for: id }, text), input);
    this.element = el(
      'fieldset',
      {},
      el('legend', {}, 'Clients'),
      el(
        'div',
        { class: 'fields' },
        field('client', 'Who', this.#client),
        field('asked', 'asks', this.#node),
        field('key', 'Key', this.#key),
        field('value', 'Value', this.#value),
      ),
      el(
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
      el('option', { value: '' }, 'leader'),
      ...nodes.map((id) => el('option', { value: id }, id)),
    );
    if (nodes.some((id) => id === before)) this.#node.value = before;
  }
}

function validateInput(type: 'write' | 'read', key: string, value: string): string | null {
  if (!isValidPlaygroundKey(key))
    return `A key is one word of up to ${TEXT_LIMITS.keyMax} characters.`;
  if (type === 'write' && !isValidPlaygroundValue(value))
    return `A value has 1 to ${TEXT_LIMITS.valueMax} characters.`;
  return null;
}
