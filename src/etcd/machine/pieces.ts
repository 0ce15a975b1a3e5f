/**
 * Stores the pieces of transactions that are larger than a request. Each client can store the pieces of only one
 * transaction, which bounds what crashed senders leave behind.
 */
import { concatBytes } from '../../base/bytes.ts';
import { Rejected } from '../../machine/api.ts';
import type { RawContext } from '../../machine/raw.ts';
import { decodeCommand, type Command } from './command.ts';
import type { Transaction } from './transaction-layout.ts';
import { find, PIECE, pieceKey, recordOf } from './records.ts';

type Of<T extends Command['type']> = Extract<Command, { readonly type: T }>;

export function keep({ of, place, bytes }: Of<'piece'>, { state, client }: RawContext): void {
  state.put(pieceKey(client.id, place), recordOf(PIECE, { of, bytes }));
}

/** Returns the transaction, and deletes its pieces. */
export function assemble(
  { of, pieces }: Of<'assemble'>,
  { state, client }: RawContext,
): Transaction {
  const parts: Uint8Array[] = [];
  for (let place = 0; place < pieces; place++) {
    const at = pieceKey(client.id, place);
    const piece = find(state, at, PIECE);
    // Another process with the same client key has sent a piece of its own in the meantime.
    if (piece?.of !== of) throw new Rejected('pieces-missing');
    parts.push(piece.bytes);
    state.delete(at);
  }
  const whole = decodeCommand(concatBytes(...parts), 2);
  if (!whole.ok || whole.value.type !== 'transaction') throw new Rejected('no-transaction');
  return whole.value;
}
