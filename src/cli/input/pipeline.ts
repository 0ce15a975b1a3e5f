/**
 * Imports the records of a stream concurrently, with bounded memory. It tracks the line up to which all records were
 * acknowledged. Records with the same key are never in flight together, so the last one in the file wins.
 */
import { failure } from '../../base/result.ts';
import { TangaroaError } from '../../client/errors.ts';
import { CliError, interruptedError } from '../cli-error.ts';
import { ETCD_CONVERSION } from './conversions.ts';
import { readLines, type InputLine } from './lines.ts';
import { RECORD_LINE_BYTES_MAX, parseRecordLine, type KeyValueRecord } from './record.ts';
import type { InputSource } from './source.ts';

export interface ImportOptions {
  readonly fromLine: number;
  /** The limits on records and bytes in flight. A record above the byte limit is sent alone. */
  readonly inFlightMax: number;
  readonly inFlightBytesMax: number;
}

export interface ImportDeps {
  readonly source: InputSource;
  /** Resolves when the cluster has acknowledged the record. */
  readonly put: (record: KeyValueRecord) => Promise<unknown>;
  readonly stop: AbortSignal;
  /**
   * Called after every line with the number of acknowledged records, and the fraction of the input that was read (null
   * if unknown).
   */
  readonly onProgress: (records: number, share: number | null) => Promise<void>;
}

export interface ImportResult {
  readonly records: number;
  readonly bytes: number;
  readonly lines: number;
  /** The line that failed, and why. Everything before it was acknowledged. Null if all records were imported. */
  readonly failure: { readonly line: number; readonly error: unknown } | null;
  readonly mayHaveWritten: boolean;
}

class Window implements ImportResult {
  readonly #put: ImportDeps['put'];
  readonly #options: ImportOptions;
  readonly #inFlightByKey = new Map<string, Promise<void>>();
  #bytesInFlight = 0;
  records = 0;
  bytes = 0;
  lines = 0;
  failure: ImportResult['failure'] = null;
  mayHaveWritten = false;

  constructor(options: ImportOptions, put: ImportDeps['put']) {
    this.#options = options;
    this.#put = put;
  }

  /** Stops the import. If several lines fail, the first one counts. */
  fail(line: number, error: unknown): void {
    if (this.failure === null || line < this.failure.line) this.failure = { line, error };
  }

  /** Resolves when the record is in flight. */
  async add(record: KeyValueRecord, line: number): Promise<void> {
    const { key, value } = record;
    const name = Buffer.from(key).toString('latin1');
    const size = key.length + (typeof value === 'bigint' ? 8 : value.length);
    await this.#inFlightByKey.get(name);
    // Requests are answered in order, so the oldest write is the first to free capacity.
    while (this.#isFull(size)) await this.#inFlightByKey.values().next().value;
    this.#bytesInFlight += size;
    const written = this.#write(record, line, size).then(() => {
      this.#inFlightByKey.delete(name);
      this.#bytesInFlight -= size;
    });
    this.#inFlightByKey.set(name, written);
  }

  async #write(record: KeyValueRecord, line: number, size: number): Promise<void> {
    try {
      await this.#put(record);
      this.mayHaveWritten = true;
      this.records++;
      this.bytes += size;
    } catch (error) {
      this.mayHaveWritten ||= !(error instanceof TangaroaError && error.outcome === 'not-applied');
      this.fail(line, error);
    }
  }

  #isFull(size: number): boolean {
    const { inFlightMax, inFlightBytesMax } = this.#options;
    if (this.#inFlightByKey.size === 0) return false;
    return this.#inFlightByKey.size >= inFlightMax || this.#bytesInFlight + size > inFlightBytesMax;
  }

  async drain(): Promise<void> {
    await Promise.all(this.#inFlightByKey.values());
  }
}

async function addLine(window: Window, { number, text }: InputLine, file: string): Promise<void> {
  if (text === '') return;
  const record =
    text === null
      ? failure('the line is not UTF-8: save the file in that encoding')
      : parseRecordLine(text);
  if (record.ok) return window.add(record.value, number);
  const message = `${file}:${number}: ${record.reason}`;
  window.fail(number, new CliError('input', message, { code: 'bad-line' }));
}

export async function importRecords(
  options: ImportOptions,
  { source, put, stop, onProgress }: ImportDeps,
): Promise<ImportResult> {
  const { name, chunks, size } = source;
  const window = new Window(options, put);
  const advice = `write one record on each line, with a value of at most 1 MiB; convert etcdctl's JSON with ${ETCD_CONVERSION}`;
  let next = 1;
  try {
    for await (const line of readLines(chunks, { name, bytesMax: RECORD_LINE_BYTES_MAX, advice })) {
      const { number, text, isEnded, endOffset } = line;
      next = number;
      if (stop.aborted) window.fail(next, interruptedError(stop));
      if (window.failure !== null) break;
      if (number >= options.fromLine) await addLine(window, line, name);
      next = number + 1;
      // The text after the last line end is empty, and does not count as a line.
      if (isEnded || text !== '') window.lines = number;
      await onProgress(window.records, size === null ? null : endOffset / size);
    }
  } catch (error) {
    // The input itself failed, or a line is too long. Records in flight are still awaited.
    window.fail(next, stop.aborted ? interruptedError(stop) : error);
  }
  await window.drain();
  return window;
}
