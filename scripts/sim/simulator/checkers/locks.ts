/**
 * C15: checks the locks of the client library against the log. It looks only at the writes that took effect, and not at
 * the comparisons that should have prevented them. Each call of `lock` has a unique name, which is the value of the lock
 * and of its guarded writes.
 */
import { fromUtf8 } from '../../../../src/base/bytes.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { decodeCommand, type KeyValueOperation } from '../../../../src/key-value/command.ts';
import { decodeResult } from '../../../../src/key-value/result.ts';
import type { EntryToExecute, RequestOutcome } from '../../../../src/machine/machine.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';
import { commandsExecutedIn } from './outcomes.ts';

export const LOCK_KEY = 'lock';
export const GUARDED_KEY = 'guarded by the lock';
const TOKEN_KEY = `${LOCK_KEY}#lock-token`;

interface Holder {
  readonly name: string;
  readonly client: string;
  expiresAtMs: number;
}

type Step =
  | { readonly type: 'acquisition' | 'renewal'; readonly name: string; readonly ttlMs: number }
  | { readonly type: 'guarded write'; readonly name: string }
  | { readonly type: 'release' };

export class LockChecker implements InvariantChecker {
  readonly name = 'locks';
  readonly tallies: Record<string, number> = {};
  /** The last one that acquired the lock, also after its expiry; null after a release. */
  #holder: Holder | null = null;
  /** The names in the order of their last acquisitions. */
  readonly #acquired = new Set<string>();
  readonly #tokens = new Map<string, bigint>();
  #highest = 0;

  /** Called when a program gets the lock. C7: that may be before any node has executed the acquisition. */
  granted(name: string, token: bigint): void {
    this.#tokens.set(name, token);
  }

  executed(_node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void {
    if (entry.index <= this.#highest) return;
    this.#highest = entry.index;
    for (const executed of commandsExecutedIn(entry, outcomes)) {
      const [command, result] = [decodeCommand(executed.command), decodeResult(executed.result)];
      if (!command.ok || command.value.type !== 'transaction') continue;
      if (!result.ok || result.value.type !== 'transaction') continue;
      const step = stepOf(command.value.then);
      if (step === null) continue;
      if (result.value.succeeded) this.#apply(step, executed.client, entry);
      this.#tally(`${step.type}s${result.value.succeeded ? '' : ' refused'}`);
    }
  }

  finished(): void {
    for (const name of this.#tokens.keys())
      if (!this.#acquired.has(name)) this.#fail(`${name} got a lock that no entry grants`);
    let highest = 0n;
    for (const name of this.#acquired) {
      const token = this.#tokens.get(name);
      if (token === undefined) continue;
      if (token <= highest) this.#fail(`${name} got the token ${token} after ${highest}`);
      highest = token;
    }
  }

  #apply(step: Step, client: string, { index, timestamp }: EntryToExecute): void {
    const holder = this.#holder;
    const where = `in entry ${index}, where the lock belongs to ${holder?.name ?? 'nobody'}`;
    switch (step.type) {
      case 'acquisition':
        if (holder !== null && timestamp < holder.expiresAtMs)
          this.#fail(`${step.name} acquires the lock ${where}`);
        if (holder !== null) this.#tally('takeovers');
        this.#holder = { name: step.name, client, expiresAtMs: timestamp + step.ttlMs };
        this.#acquired.delete(step.name);
        this.#acquired.add(step.name);
        return;
      case 'renewal':
        if (holder?.name !== step.name) this.#fail(`${step.name} renews the lock ${where}`);
        holder.expiresAtMs = timestamp + step.ttlMs;
        return;
      case 'guarded write':
        if (holder?.name !== step.name) this.#fail(`${step.name} makes a guarded write ${where}`);
        return;
      case 'release':
        if (holder?.client !== client) this.#fail(`${client.slice(0, 8)} frees the lock ${where}`);
        this.#holder = null;
    }
  }

  #tally(event: string): void {
    const name = `locks: ${event}`;
    this.tallies[name] = (this.tallies[name] ?? 0) + 1;
  }

  #fail(what: string): never {
    throw new InvariantViolation(this.name, what);
  }
}

/** What these writes do to the lock; null if they do not concern it. */
function stepOf(operations: readonly KeyValueOperation[]): Step | null {
  const on = (key: string): KeyValueOperation | undefined =>
    operations.find((each) => fromUtf8(each.key) === key);
  const write = on(LOCK_KEY) ?? on(GUARDED_KEY);
  if (write?.type === 'delete') return { type: 'release' };
  if (write?.type !== 'put' || typeof write.value === 'bigint') return null;
  const name = fromUtf8(write.value) ?? '';
  if (on(LOCK_KEY) === undefined) return { type: 'guarded write', name };
  const type = on(TOKEN_KEY) === undefined ? 'renewal' : 'acquisition';
  return { type, name, ttlMs: write.ttlMs ?? Infinity };
}
