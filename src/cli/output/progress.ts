/**
 * Shows progress on a terminal, in a line that is redrawn at most ten times a second. Nothing is written to a file or
 * pipe.
 */
import { concatBytes, utf8 } from '../../base/bytes.ts';
import { groupDigits } from '../../base/text.ts';
import type { OutputSink } from '../runtime.ts';
import { CLEAR_LINE } from './terminal.ts';
import { perSecondRate, formatSeconds } from './text.ts';

const REDRAW_MS = 100;
const BAR_WIDTH = 24;

export class ProgressLine implements AsyncDisposable {
  readonly #sink: OutputSink;
  readonly nowMs: () => number;
  #drawnMs = -Infinity;

  constructor(sink: OutputSink, nowMs: () => number = () => performance.now()) {
    this.#sink = sink;
    this.nowMs = nowMs;
  }

  async draw(textOf: () => string): Promise<void> {
    const nowMs = this.nowMs();
    if (!this.#sink.isTerminal || nowMs - this.#drawnMs < REDRAW_MS) return;
    this.#drawnMs = nowMs;
    // The text is truncated to the terminal's width, because a wrapped line could not be cleared.
    await this.#sink.write(
      concatBytes(CLEAR_LINE, utf8(textOf().slice(0, this.#sink.columns - 1))),
    );
  }

  async clear(): Promise<void> {
    if (this.#drawnMs === -Infinity) return;
    this.#drawnMs = -Infinity;
    await this.#sink.write(CLEAR_LINE);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.clear();
  }
}

export class RecordProgressBar extends ProgressLine {
  readonly #startedMs = this.nowMs();

  /**
   * Redraws the bar. `share` is the fraction of the input that was read, or null if the size of the input is unknown,
   * as for a pipe.
   */
  update(records: number, share: number | null = null): Promise<void> {
    return this.draw(() => {
      const elapsedMs = this.nowMs() - this.#startedMs;
      const speed = `${groupDigits(perSecondRate(records, elapsedMs))}/s  ${formatSeconds(elapsedMs)}`;
      const text = `${groupDigits(records)} records  ${speed}`;
      if (share === null) return text;
      // Caps the fraction at 1, because the file may grow during the import.
      const known = Math.min(1, share);
      const filled = Math.round(known * BAR_WIDTH);
      const bar = '█'.repeat(filled) + '░'.repeat(BAR_WIDTH - filled);
      return `${bar} ${String(Math.floor(known * 100)).padStart(3)} %  ${text}`;
    });
  }
}
