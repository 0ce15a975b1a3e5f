/**
 * Prints the progress of a configuration change. New epochs go to standard output, and the progress of joining nodes to
 * standard error.
 */
import type { ChangeStep } from '../../client/admin/changes.ts';
import type { Joining } from '../../client/admin/joining.ts';
import type { Cli, Flags } from '../command.ts';
import type { History } from '../cluster/members.ts';
import { differences, prefixWarnings } from './configuration.ts';
import { TerminalLine } from './progress.ts';
import { lines, print } from './text.ts';

export function joiningText({ node, caughtUp, lacks }: Joining): string {
  if (lacks === null) return `${node} is ready`;
  return caughtUp === null ? `${node}: ${lacks}` : `${node} caught up ${caughtUp} %: ${lacks}`;
}

/**
 * A key that changes only when a node waits for something else, or has advanced by another tenth. Without a terminal,
 * progress is printed only when this key changes.
 */
function milestone(nodes: readonly Joining[]): string {
  const marks = nodes.map(({ node, caughtUp, lacks }) => {
    if (lacks === null) return node;
    const tenth = caughtUp === null ? '-' : Math.floor(caughtUp / 10);
    return `${node} ${tenth} ${lacks.replaceAll(/\d+/gu, '#')}`;
  });
  return marks.join();
}

export class ChangeSteps extends TerminalLine {
  readonly #cli: Cli<Partial<Flags>>;
  readonly #history: () => History;
  #milestone = '';
  /** The joint epoch of a change of voters that is in progress. */
  #joint: number | null = null;

  /** `history`: returns the configurations that are known when a step is printed. */
  constructor(cli: Cli<Partial<Flags>>, history: () => History) {
    super(cli.err);
    this.#cli = cli;
    this.#history = history;
  }

  async tell(step: ChangeStep): Promise<void> {
    if (step.type === 'joining') return this.#progress(step.nodes);
    await this.clear();
    const { type, epoch } = step;
    const history = this.#history();
    const before = history[type === 'epoch' ? epoch - 1 : (this.#joint ?? epoch)];
    const after = history[epoch];
    const changes = before && after ? differences(before, after) : [];
    // A change without a joint epoch was already reported in its `epoch` step.
    const isNews = type === 'epoch' || this.#joint !== null;
    if (type === 'epoch') this.#joint = step.target === null ? null : epoch;
    const fields = { step: type, epoch, ...(isNews ? { changes } : {}) };
    const text = isNews ? `epoch ${epoch}: ${changes.join('; ')}\n` : '';
    await print(this.#cli, fields, text);
    if (type === 'epoch' && before && after)
      await this.#cli.err.write(lines(prefixWarnings(before, after)));
  }

  async #progress(nodes: readonly Joining[]): Promise<void> {
    if (this.#cli.flags.json === true) return print(this.#cli, { step: 'joining', nodes }, '');
    const text = nodes.map(joiningText).join('; ');
    await this.draw(() => text);
    const reached = milestone(nodes);
    if (this.#cli.err.isTerminal || text === '' || reached === this.#milestone) return;
    this.#milestone = reached;
    await this.#cli.err.write(`${text}\n`);
  }
}
