/**
 * F7: the leader's AppendEntries that have arrived before this node can store their entries. Without them, a node that
 * catches up would fetch each new entry again. To all other rules, their wait is a delay of the network.
 */
import { limits } from '../../base/limits.ts';
import { memoryBytesOf } from '../model/entry.ts';
import type { AppendEntries } from '../model/message.ts';
import type { Verified } from '../model/verified.ts';

/** What a decoded AppendEntries takes beside its entries and its certificate. */
export const DECODED_APPEND_BYTES = 4_096;
/** What a header or a Response of a decoded certificate takes. */
const DECODED_CERTIFICATE_PART_BYTES = 1_536;

/** D5: an upper estimate of the memory that a decoded AppendEntries takes. */
export function appendMemoryBytes({ entries, commit }: AppendEntries): number {
  const parts = commit === null ? 0 : commit.headers.length + commit.responses.length;
  const envelopeBytes = DECODED_APPEND_BYTES + parts * DECODED_CERTIFICATE_PART_BYTES;
  return entries.reduce((sum, entry) => sum + memoryBytesOf(entry), envelopeBytes);
}

export class EarlyAppends {
  /** In ascending order of their heads, one for each index. */
  readonly #messages: Verified<AppendEntries>[] = [];
  #bytes = 0;

  get sizes(): Readonly<Record<'bytes', number>> {
    return { bytes: this.#bytes };
  }

  get lowest(): Verified<AppendEntries> | undefined {
    return this.#messages[0];
  }

  /** Beyond the bound, it drops the lowest messages, because only the highest link to those that follow. */
  add(message: Verified<AppendEntries>): void {
    const index = headIndexOf(message);
    const at = this.#messages.findLastIndex((kept) => headIndexOf(kept) < index) + 1;
    const next = this.#messages[at];
    if (next !== undefined && headIndexOf(next) === index) return;
    this.#messages.splice(at, 0, message);
    this.#bytes += appendMemoryBytes(message);
    while (this.#bytes > limits.earlyAppendsBytesMax) this.dropLowest();
  }

  dropLowest(): void {
    const message = this.#messages.shift();
    if (message !== undefined) this.#bytes -= appendMemoryBytes(message);
  }
}

function headIndexOf({ signed }: AppendEntries): number {
  return signed.statement.head.index;
}
