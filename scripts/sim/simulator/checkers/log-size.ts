/** K1: checks the bound of docs/fault-model.md on the log of each honest node. */
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import type { SnapshotSizeSettings } from '../../../../src/replica/snapshots/ports.ts';
import { InvariantViolation, type InvariantChecker, type NodeLogLine } from './checker.ts';

export interface LogSizeOptions {
  readonly sizes: SnapshotSizeSettings;
  /** The time of the slowest snapshot, plus the request timeouts of f+1 terms. */
  readonly windowMs: number;
}

export class LogSizeChecker implements InvariantChecker {
  readonly name = 'log size';
  readonly #options: LogSizeOptions;
  readonly #nowMs: () => number;
  /** For each index from 1 on, when it was first committed, and the size of the log up to it. */
  readonly #log = [{ atMs: 0, bytes: 0 }];
  /** The last entry that each node has deleted. */
  readonly #deleted = new Map<NodeId, number>();
  #stateBytes = 0;
  /** The most bytes that were committed within one window. */
  #windowBytes = 0;

  constructor(options: LogSizeOptions, nowMs: () => number) {
    this.#options = options;
    this.#nowMs = nowMs;
  }

  get boundBytes(): number {
    const { spacingBytesMin, spacingOfState } = this.#options.sizes;
    const forState = 2 * spacingOfState * this.#stateBytes;
    return 4 * Math.max(spacingBytesMin, forState, 4 * this.#windowBytes);
  }

  get writtenBytes(): number {
    return this.#bytesUpTo(this.#log.length);
  }

  #bytesUpTo(index: number): number {
    return this.#log[index - 1]?.bytes ?? 0;
  }

  reported(_node: NodeId, { code, detail }: NodeLogLine): void {
    if (code === 'snapshot') this.#stateBytes = Math.max(this.#stateBytes, Number(detail['bytes']));
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'base') this.#deleted.set(node, record.record.header.index);
  }

  committed(node: NodeId, entries: readonly Entry[]): void {
    for (const { header, payload } of entries) {
      if (header.index > this.#log.length) this.#add(payload.length);
      const deleted = this.#deleted.get(node) ?? 0;
      const bytes = this.#bytesUpTo(header.index) - this.#bytesUpTo(deleted);
      if (bytes > this.boundBytes)
        throw new InvariantViolation(
          this.name,
          `${node} keeps ${bytes} bytes in the entries ${deleted + 1} to ${header.index}, but the bound is ${this.boundBytes}`,
        );
    }
  }

  #add(bytes: number): void {
    const atMs = this.#nowMs();
    const before = this.#log.findLast((each) => each.atMs < atMs - this.#options.windowMs);
    this.#log.push({ atMs, bytes: this.writtenBytes + bytes });
    this.#windowBytes = Math.max(this.#windowBytes, this.writtenBytes - (before?.bytes ?? 0));
  }
}
