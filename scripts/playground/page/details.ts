/**
 * The panel that explains the protocol message that the user clicked. It also shows notices, such as errors in a link.
 */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { RecordedFrame } from '../run/record.ts';
import type { RecordedCluster } from './playback-run.ts';
import { describeViolation } from './cluster-panel.ts';
import { createButton } from './lesson-guide.ts';

const HINT = 'Click a message on its way to read what it says, and why.';

export interface SelectedDiagramMessage {
  readonly protocol: ProtocolName;
  readonly flight: RecordedFrame;
}

export class MessageDetailsPanel {
  readonly element: HTMLElement = htmlElement('section', {
    id: 'details',
    'aria-live': 'polite',
    'aria-label': 'Message',
  });
  readonly #closed: () => void;
  readonly #legend: HTMLElement = htmlElement('ul', { class: 'hint legend' });
  #chosen: SelectedDiagramMessage | null = null;

  constructor(closed: () => void) {
    this.#closed = closed;
    this.clear();
  }

  /** The `number` of the selected message, or null if none in this protocol's cluster is selected. */
  chosenOf(protocol: ProtocolName): number | null {
    return this.#chosen?.protocol === protocol ? this.#chosen.flight.number : null;
  }

  clear(): void {
    this.#chosen = null;
    this.element.className = '';
    this.element.replaceChildren(htmlElement('p', { class: 'hint' }, HINT), this.#legend);
  }

  /** The legend lists the abbreviations of all messages shown so far. */
  updateLegend(parts: readonly RecordedCluster[]): void {
    const all = new Map<string, Set<string>>();
    for (const { recorder } of parts)
      for (const [letter, names] of recorder.record.letters)
        all.set(letter, new Set([...(all.get(letter) ?? []), ...names]));
    const lines = [...all].map(([letter, names]) => `${letter}: ${[...names].join(' or ')}`).sort();
    if (this.#legend.textContent !== lines.join(''))
      this.#legend.replaceChildren(...lines.map((line) => htmlElement('li', {}, line)));
  }

  explain(chosen: SelectedDiagramMessage): void {
    this.#chosen = chosen;
    const { from, to, explanation, violation } = chosen.flight;
    const { name, says, signer, why, rule } = explanation;
    this.#open(
      htmlElement('h3', {}, `${name} from ${from} to ${to}`),
      htmlElement('p', { class: 'says' }, `“${says}”`),
      htmlElement('p', { class: signer === null ? 'unsigned' : 'signed' }, signedBy(signer, from)),
      violation === null ? '' : htmlElement('p', { class: 'fault' }, describeViolation(violation)),
      htmlElement('p', {}, why),
      htmlElement(
        'p',
        { class: 'rule' },
        rule.startsWith('Raft') ? rule : `Rule ${rule} in docs/specification/rules.md`,
      ),
    );
  }

  showNotice(text: string): void {
    this.#chosen = null;
    this.#open(htmlElement('p', { role: 'alert' }, text));
  }

  #open(...content: readonly (Node | string)[]): void {
    const close = createButton('Close', 'close', () => {
      this.clear();
      this.#closed();
    });
    this.element.className = 'open';
    this.element.replaceChildren(close, ...content);
  }
}

function signedBy(signer: string | null, from: string): string {
  if (signer === null) return 'Nobody signed it.';
  return signer === from
    ? `Signed by ${signer}.`
    : `Signed by ${signer}, and passed on by ${from}.`;
}
