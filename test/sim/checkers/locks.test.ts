/** C15: tests the checker of locks with logs in which each guarantee is broken. */
import { expect, test } from 'vitest';
import {
  LockChecker,
  GUARDED_KEY,
  LOCK_KEY,
} from '../../../scripts/sim/simulator/checkers/locks.ts';
import type { Transaction } from '../../../src/client/api.ts';
import { toTransactionCommand } from '../../../src/client/commands.ts';
import { LockTransactions } from '../../../src/client/locks/transactions.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeResult } from '../../../src/key-value/result.ts';

function transactionOf(name: string, verb: string): Transaction {
  const lock = new LockTransactions(LOCK_KEY, { value: name, ttlMs: 5_000 });
  if (verb === 'acquires') return lock.acquisition(name);
  if (verb === 'renews') return lock.renewal(1n);
  if (verb === 'frees') return lock.release(name);
  return { then: [{ type: 'put', key: GUARDED_KEY, value: name }] };
}

/** Each step is `NAME VERB SECOND`, and `refused` if its comparisons fail. `tokens` is what the programs got. */
function check(log: string, tokens: Readonly<Record<string, bigint>> = {}): void {
  const checker = new LockChecker();
  for (const [name, token] of Object.entries(tokens)) checker.granted(name, token);
  for (const [at, step] of log.split(', ').entries()) {
    const [client = '', verb = '', second, refused] = step.split(' ');
    const commands = [encodeCommand(toTransactionCommand(transactionOf(client, verb)))];
    const result = encodeResult({ type: 'transaction', succeeded: !refused, results: [] });
    const entry = {
      index: at + 1,
      timestamp: 1_000 * Number(second),
      requests: [{ client, commands }],
    };
    const outcome = { digest: step, index: at + 1, results: [result] };
    checker.executed('n1' as NodeId, entry as never, [outcome as never]);
  }
  checker.finished();
}

test('a takeover passes, and so does a write after the expiry but before the takeover', () => {
  const log =
    'a acquires 0, a renews 1, b acquires 5 refused, a writes 6, b acquires 6, a writes 7 refused, a frees 7 refused, b frees 8, a acquires 8';
  expect(() => check(log, { b: 5n, a: 9n })).not.toThrow();
});

test.each([
  ['a acquires 0, b acquires 5, a writes 6', 'a makes a guarded write in entry 3'],
  ['a acquires 0, a frees 1, a writes 2', 'where the lock belongs to nobody'],
  ['a acquires 0, b acquires 5, a renews 6', 'a renews the lock in entry 3'],
  ['a acquires 0, b acquires 5, a frees 6', 'a frees the lock in entry 3'],
  ['a acquires 0, a renews 1, b acquires 5', 'b acquires the lock in entry 3'],
])('%s: found', (log, violation) => {
  expect(() => check(log)).toThrow(violation);
});

test('a token that does not rise is found, and so is a lock without an entry', () => {
  expect(() => check('a acquires 0, b acquires 5', { a: 2n, b: 2n })).toThrow('token 2 after 2');
  expect(() => check('a acquires 0 refused', { a: 1n })).toThrow('that no entry grants');
});
