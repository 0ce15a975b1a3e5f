/**
 * Records the nodes' recent actions in order. If a run fails, the last `SHOWN` lines are printed, and all retained
 * lines are written to a file.
 */
const KEPT = 20_000;
const SHOWN = 120;

export class SimTrace {
  readonly #lines: string[] = [];
  #last = '';
  #repeats = 0;

  /** Adds a line. If it repeats the last line, it is only counted. */
  add(atMs: number, who: string, what: string): void {
    const line = `${who.padEnd(4)} ${what}`;
    if (line === this.#last) {
      this.#repeats++;
      return;
    }
    this.#endRepeats();
    this.#last = line;
    this.#lines.push(`${String(atMs).padStart(8)} ${line}`);
    if (this.#lines.length > 2 * KEPT) this.#lines.splice(0, KEPT);
  }

  #endRepeats(): void {
    if (this.#repeats > 0) this.#lines.push(`${' '.repeat(14)}… ${this.#repeats} times more`);
    this.#repeats = 0;
  }

  get lines(): readonly string[] {
    this.#endRepeats();
    return this.#lines;
  }

  toString(): string {
    const { lines } = this;
    const head = lines.length <= SHOWN ? '' : `… ${lines.length - SHOWN} earlier lines\n`;
    return head + lines.slice(-SHOWN).join('\n');
  }
}
