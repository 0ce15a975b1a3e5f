/**
 * Prints the progress of a configuration change. New epochs go to standard output, and the progress of joining nodes to
 * standard error.
 */
import type { ChangeStep } from '../../client/admin/reconfigurer.ts';
import type { Joining } from '../../client/admin/joining.ts';
import { describeConfigChanges } from '../../health/configuration-changes.ts';
import type { CliContext } from '../command.ts';
import type { ConfigurationList } from '../cluster/members.ts';
import type { JsonFlags } from '../flags.ts';
import { ProgressLine } from './progress.ts';
import { printResult } from './text.ts';
import type { NodeId } from '../../consensus/model/ids.ts';

export function describeJoiningNode({ node, caughtUp, lacks }: Joining): string {
  if (lacks === null) return `${node} is ready`;
  return caughtUp === null ? `${node}: ${lacks}` : `${node} has caught up ${caughtUp} %: ${lacks}`;
}

/**
 * Summarizes the progress in a string that changes only when a node waits for something else, or has advanced by
 * another 10 %. Without a terminal, progress is printed only when this string changes.
 */
function milestone(nodes: readonly Joining[]): string {
  const marks = nodes.map(({ node, caughtUp, lacks }) => {
    if (lacks === null) return node;
    const tenth = caughtUp === null ? '-' : Math.floor(caughtUp / 10);
    return `${node} ${tenth} ${lacks.replaceAll(/\d+/gu, '#')}`;
  });
  return marks.join();
}

export class ChangeProgressPrinter extends ProgressLine {
  readonly #cli: CliContext<JsonFlags>;
  readonly #history: () => ConfigurationList;
  #milestone = '';
  /** The epoch in which the running change of voters began (joint consensus); null if there is none. */
  #joint: number | null = null;

  constructor(cli: CliContext<JsonFlags>, history: () => ConfigurationList) {
    super(cli.err);
    this.#cli = cli;
    this.#history = history;
  }

  /** `leader` is the result of a transfer of the leadership. */
  async printStep(step: ChangeStep, leader: NodeId | null = null): Promise<void> {
    if (step.type === 'joining') return this.#progress(step.nodes);
    await this.clear();
    const { type, epoch } = step;
    const history = this.#history();
    const before = history[type === 'epoch' ? epoch - 1 : (this.#joint ?? epoch)];
    const after = history[epoch];
    const changes =
      before && after
        ? describeConfigChanges(before, { ...after, first: leader ?? after.first })
        : [];
    // A change of voters is printed when it begins and when it ends. Any other change is printed only once, in its
    // `epoch` step.
    const isUnreported = type === 'epoch' || this.#joint !== null;
    if (type === 'epoch') this.#joint = step.target === null ? null : epoch;
    const fields = { step: type, epoch, ...(isUnreported ? { changes } : {}) };
    const text = isUnreported ? `epoch ${epoch}: ${changes.join('; ')}\n` : '';
    await printResult(this.#cli, fields, text);
  }

  async #progress(nodes: readonly Joining[]): Promise<void> {
    if (this.#cli.flags.json === true)
      return printResult(this.#cli, { step: 'joining', nodes }, '');
    const text = nodes.map(describeJoiningNode).join('; ');
    await this.draw(() => text);
    const reached = milestone(nodes);
    if (this.#cli.err.isTerminal || text === '' || reached === this.#milestone) return;
    this.#milestone = reached;
    await this.#cli.err.write(`${text}\n`);
  }
}
