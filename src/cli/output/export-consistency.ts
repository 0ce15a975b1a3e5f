/** Finds out whether the pages of an export, which are separate reads, show one state. */
import { createHash } from 'node:crypto';
import { toHex } from '../../base/bytes.ts';
import type { ScanPage } from '../../client/api.ts';
import { TangaroaError } from '../../client/errors.ts';

export class ExportConsistency {
  readonly #isRaft: boolean;
  readonly #isLinearizable: boolean;
  readonly #exported = new ScanSummary();

  constructor(options: { readonly isRaft: boolean; readonly isLinearizable: boolean }) {
    this.#isRaft = options.isRaft;
    this.#isLinearizable = options.isLinearizable;
  }

  add(page: ScanPage): void {
    this.#exported.add(page);
  }

  /** Returns a warning if the pages may show different states, and an empty text otherwise. */
  async warning(scanAgain: () => AsyncIterable<ScanPage>): Promise<string> {
    if (this.#exported.indexes.length <= 1 || (await this.#isUnchanged(scanAgain()))) return '';
    const advice = this.#isRaft
      ? 'export again while no client writes'
      : 'use tangaroa backup instead';
    return ` while clients were writing, so they may not be a consistent snapshot; ${advice}`;
  }

  /**
   * The log also grows without a write: by checkpoint entries (K3), new terms, changes, and reads that the nodes did not
   * agree on in time (C5). So this compares the revisions with a second scan, which gives up if clients keep writing.
   */
  async #isUnchanged(pages: AsyncIterable<ScanPage>): Promise<boolean> {
    const again = new ScanSummary();
    try {
      for await (const page of pages) {
        // C5: a faulty voter can lower a page's index, but not below what was committed when its read began. So only a
        // later read proves that the log stood still.
        if (again.indexes.length === 0 && page.index === this.#exported.indexes[0]) return true;
        again.add(page);
        if (!again.isQuiet(this.#isLinearizable)) return false;
      }
    } catch (error) {
      // All records are exported, so a failed check must not fail the command.
      if (error instanceof TangaroaError) return false;
      throw error;
    }
    return again.digest === this.#exported.digest;
  }
}

class ScanSummary {
  readonly #revisions = createHash('sha256');
  readonly indexes: bigint[] = [];

  add({ index, items }: ScanPage): void {
    this.indexes.push(index);
    this.#revisions.update(
      items.map(({ key, revision }) => `${toHex(key)} ${revision}\n`).join(''),
    );
  }

  /** Whether the log has stood still since the first page, perhaps except for one entry for each page. */
  isQuiet(hasOwnEntries: boolean): boolean {
    const entries = (this.indexes.at(-1) ?? 0n) - (this.indexes[0] ?? 0n);
    return entries <= (hasOwnEntries ? this.indexes.length - 1 : 0);
  }

  get digest(): string {
    return this.#revisions.copy().digest('hex');
  }
}
