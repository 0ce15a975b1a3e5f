/**
 * C3, C6: checks that a write of the client library whose outcome is `not-applied` is never applied, neither before its
 * call ends nor later. Equal commands of one client cannot be told apart in the log, so the checker counts them: a
 * command may be applied as often as it was called, less the calls that ended with `not-applied`.
 */
import { toHex } from '../../../../src/base/bytes.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import type { ClientId, NodeId } from '../../../../src/consensus/model/ids.ts';
import { encodeCommand, type KeyValueCommand } from '../../../../src/key-value/command.ts';
import { readErrorCode } from '../../../../src/machine/error-result.ts';
import type { EntryToExecute, RequestOutcome } from '../../../../src/machine/machine.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

interface Calls {
  /** Names the command in a violation. */
  readonly name: string;
  begun: number;
  applied: number;
  /** The messages of the calls that ended with `not-applied`. */
  readonly denials: string[];
}

export class WriteOutcomeChecker implements InvariantChecker {
  readonly name = 'outcomes';
  readonly #calls = new Map<string, Calls>();
  #highest = 0;

  /** Passes on the result of `call`, which writes `command`, and records its outcome. */
  async track<T>(client: ClientId, command: KeyValueCommand, call: Promise<T>): Promise<T> {
    const key = keyOf(client, encodeCommand(command));
    const name = `the same ${command.type} of ${client.slice(0, 8)}`;
    const calls = this.#calls.get(key) ?? { name, begun: 0, applied: 0, denials: [] };
    this.#calls.set(key, calls);
    calls.begun++;
    try {
      return await call;
    } catch (error) {
      if (error instanceof TangaroaError && error.outcome === 'not-applied') {
        calls.denials.push(error.message);
        this.#check(calls);
      }
      throw error;
    }
  }

  executed(_node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void {
    if (entry.index <= this.#highest || this.#calls.size === 0) return;
    this.#highest = entry.index;
    for (const [i, { client, commands }] of entry.requests.entries()) {
      const { index, results } = outcomes[i] as RequestOutcome;
      if (index !== entry.index) continue;
      for (const [position, command] of commands.entries()) {
        const calls = this.#calls.get(keyOf(client, command));
        const result = results?.[position];
        if (calls === undefined || result === undefined || readErrorCode(result) !== null) continue;
        calls.applied++;
        this.#check(calls);
      }
    }
  }

  #check({ name, begun, applied, denials }: Calls): void {
    if (denials.length === 0 || applied <= begun - denials.length) return;
    throw new InvariantViolation(
      this.name,
      `${name} was applied ${applied} times, but ${denials.length} of its ${begun} calls ended with not-applied: ${denials.at(-1)}`,
    );
  }
}

function keyOf(client: string, command: Uint8Array): string {
  return `${client} ${toHex(command)}`;
}
