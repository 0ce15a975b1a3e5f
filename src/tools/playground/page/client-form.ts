/** The form with which the reader writes and reads as a client. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import { isKey, isValue } from '../run/action-text.ts';
import type { Action, ClientName } from '../run/setup.ts';
import { CLIENTS, TEXT } from '../run/setup.ts';
import { press } from './lesson-guide.ts';

export interface ClientFormDeps {
  readonly act: (action: Action) => void;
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
      ...CLIENTS.map((name) => el('option', { value: name }, name)),
    );
    this.#key = el('input', { id: 'key', value: 'x', maxlength: `${TEXT.keyMax}`, size: '4' });
    this.#value = el('input', {
      id: 'value',
      value: '1',
      maxlength: `${TEXT.valueMax}`,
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
        press('Write', '', () => this.#ask('write')),
        press('Read', '', () => this.#ask('read')),
      ),
      this.#fault,
    );
  }

  #ask(type: 'write' | 'read'): void {
    const key = this.#key.value.trim();
    const value = this.#value.value.trim();
    const client = this.#client.value as ClientName;
    const node = this.#node.value === '' ? null : (this.#node.value as NodeId);
    const fault = faultIn(type, key, value);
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

function faultIn(type: 'write' | 'read', key: string, value: string): string | null {
  if (!isKey(key)) return `A key is one word of up to ${TEXT.keyMax} characters.`;
  if (type === 'write' && !isValue(value)) return `A value has 1 to ${TEXT.valueMax} characters.`;
  return null;
}
