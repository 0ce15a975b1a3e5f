/** A11: checks that the log alone decides which version of the state machine executes an entry or a query. */
import { machineVersionOf } from '../../../../src/consensus/model/configuration.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import { decodeCustomMachineResult } from '../../../../src/machine/custom-encoding.ts';
import type { EntryToExecute, RequestOutcome } from '../../../../src/machine/machine.ts';
import type { ConfigurationHistory } from '../changes/configuration-history.ts';
import { isCustomMachineCommand } from '../combined-machine.ts';
import { versionOfAnswer, type SimPrograms } from '../versions/programs.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export class MachineVersionChecker implements InvariantChecker {
  readonly name = 'versions';
  readonly tallies = { 'results of versions checked': 0 };
  readonly #history: ConfigurationHistory;
  readonly #programs: SimPrograms;
  /** The highest version in any answer that a client has accepted. */
  #highest = 1;

  constructor(history: ConfigurationHistory, programs: SimPrograms) {
    this.#history = history;
    this.#programs = programs;
  }

  /** The version of the epoch to which this entry belongs. */
  #versionAt(index: number): number {
    const begun = this.#history
      .proofsAfter(0 as Epoch)
      .filter(({ entry }) => entry.header.index < index);
    return machineVersionOf(this.#history.configurationOf(begun.length as Epoch));
  }

  #expect(version: number, allowed: readonly number[], what: string): void {
    this.tallies['results of versions checked']++;
    if (allowed.includes(version)) return;
    throw new InvariantViolation(this.name, `${what} by version ${version}, not ${allowed[0]}`);
  }

  executed(node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void {
    for (const [at, { index, results }] of outcomes.entries())
      for (const [position, command] of (entry.requests[at]?.commands ?? []).entries()) {
        const encoded = results?.[position];
        if (encoded === undefined || !isCustomMachineCommand(command)) continue;
        const result = decodeCustomMachineResult(encoded);
        if (!result.ok || result.value.type !== 'answer') continue;
        // A repeated request has the index, and so the version, of its first execution.
        const version = versionOfAnswer(result.value.bytes);
        this.#expect(version, [this.#versionAt(index)], `${node} executes entry ${index}`);
      }
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (!('epoch' in statement) || statement.epoch > this.#history.configuration.epoch) return;
    const version = machineVersionOf(this.#history.configurationOf(statement.epoch));
    // A node without a former version may still ask for a snapshot, or for the entries that its log has lost.
    if (this.#programs.versionsOf(node).some((own) => own >= version)) return;
    const text = `${node} signs ${statement.kind} in epoch ${statement.epoch} without its version ${version}`;
    throw new InvariantViolation(this.name, text);
  }

  /** Call this when a client begins a call, and the returned function with its answer. */
  calls(type: 'command' | 'query'): (version: number, index: number) => void {
    const least = this.#highest;
    return (version, index) => {
      // At the index of a switch, the voters of either epoch may answer a query.
      const indexes = type === 'query' ? [index, index + 1] : [index];
      const what = `a client's ${type} at entry ${index} is answered`;
      this.#expect(
        version,
        indexes.map((each) => this.#versionAt(each)),
        what,
      );
      if (version < least)
        throw new InvariantViolation(this.name, `${what} by version ${version}, after ${least}`);
      this.#highest = Math.max(this.#highest, version);
    };
  }
}
