/** C16, C17: the recent changes of the fake cluster, which the real code fills with the model's writes, and reads. */
import { fromHex } from '../../src/base/bytes.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import { answerRecentChangesQuery } from '../../src/key-value/recent-changes.ts';
import type { RecentChangesQuery } from '../../src/key-value/recent-changes-query.ts';
import { itemRecordCodec } from '../../src/key-value/items.ts';
import { EntryExecutionBudget, RequestBudget } from '../../src/machine/budget.ts';
import { encodeError } from '../../src/machine/error-result.ts';
import { RecentChangesTable } from '../../src/machine/recent-changes/table.ts';
import type { RawQueryContext } from '../../src/machine/raw.ts';
import type {
  KeyValueModel,
  KeyValueModelItem,
} from '../../scripts/sim/simulator/checkers/model.ts';
import { ROOMY_RECENT_CHANGES } from '../../scripts/sim/simulator/recent-changes-sizes.ts';

function recordOf(item: KeyValueModelItem | null | undefined): Uint8Array | null {
  return item ? itemRecordCodec.encode(new ByteWriter(64), item) : null;
}

export class FakeRecentChanges {
  readonly #recentChanges = new RecentChangesTable(ROOMY_RECENT_CHANGES);
  readonly #items = new Map<string, KeyValueModelItem | null>();
  answerChangesMax = ROOMY_RECENT_CHANGES.answerChangesMax;

  add(index: number, written: KeyValueModel['written']): void {
    for (const [hex, item] of written) {
      const old = this.#items.get(hex);
      this.#items.set(hex, item);
      if (!old && !item) continue;
      this.#recentChanges.add({
        index,
        type: item ? 'put' : 'delete',
        key: fromHex(hex)!,
        record: recordOf(item) ?? new Uint8Array(),
        replaced: recordOf(old),
        replacedAt: old?.revision.index ?? Infinity,
      });
    }
  }

  /** The answer of a node that has applied `applied`, and started at the index `startedAt`. */
  answer(query: RecentChangesQuery, applied: number, startedAt: number): Uint8Array {
    if ((query.after ?? applied) < startedAt) return encodeError('history-lost');
    const budget = new RequestBudget(new EntryExecutionBudget(), 1);
    const context = { client: { id: '', role: 'reader' }, budget } as unknown as RawQueryContext;
    return answerRecentChangesQuery(query, context, {
      reader: this.#recentChanges,
      applied,
      answerChangesMax: this.answerChangesMax,
      slotsLeft: Infinity,
      keepReplaced: () => undefined,
      hold: () => null,
      dueKeys: () => [],
    }) as Uint8Array;
  }
}
