/** Fixed buffers for the keys and records of recent changes. They hold no objects, so the garbage collector has no work. */

const NO_BYTES = new Uint8Array();

declare function structuredClone(value: unknown, options: { transfer: unknown[] }): unknown;

/**
 * Returns the memory of long-lived arrays, for which an idle node might never run a full garbage collection. The transfer
 * gives the memory to new objects, which the next minor collection frees.
 */
export function freeNow(...arrays: readonly ArrayBufferView[]): void {
  const transfer = arrays.map(({ buffer }) => buffer);
  structuredClone(transfer, { transfer });
}

/** The first position from `low` up to `high` that is late enough. All later ones must be so, too. */
export function firstPosition(low: number, high: number, isLate: (at: number) => boolean): number {
  let [first, end] = [low, high];
  while (first < end) {
    const middle = Math.floor((first + end) / 2);
    if (isLate(middle)) end = middle;
    else first = middle + 1;
  }
  return first;
}

/** A buffer in which new bytes overwrite the oldest. An _offset_ counts all bytes that were ever written. */
export class ByteRing {
  readonly #bytes: Uint8Array;
  #written = 0;

  constructor(size: number) {
    this.#bytes = new Uint8Array(size);
  }

  get written(): number {
    return this.#written;
  }

  /** Copies the bytes in one piece, and returns their offset. What exceeds the ring counts as overwritten. */
  add(bytes: Uint8Array): number {
    const size = this.#bytes.length;
    if (bytes.length > size) return -Infinity;
    const left = size - (this.#written % size);
    const offset = this.#written + (bytes.length > left ? left : 0);
    this.#bytes.set(bytes, offset % size);
    this.#written = offset + bytes.length;
    return offset;
  }

  has(offset: number): boolean {
    return offset >= this.#written - this.#bytes.length;
  }

  /** Returns a view; null if the bytes were overwritten. */
  get(offset: number, length: number): Uint8Array | null {
    const at = offset % this.#bytes.length;
    return this.has(offset) ? this.#bytes.subarray(at, at + length) : null;
  }

  free(): void {
    freeNow(this.#bytes);
  }
}

/** For each slot of a table, some bytes in the ring for their length. */
export class RingColumn {
  readonly #offsets: Float64Array;
  /** -1 stands for null. */
  readonly #lengths: Int32Array;
  readonly #ringFor: (length: number) => ByteRing;

  constructor(slots: number, ringFor: (length: number) => ByteRing) {
    this.#offsets = new Float64Array(slots);
    this.#lengths = new Int32Array(slots);
    this.#ringFor = ringFor;
  }

  set(slot: number, bytes: Uint8Array | null): void {
    this.#lengths[slot] = bytes === null ? -1 : bytes.length;
    if (bytes !== null) this.#offsets[slot] = this.#ringFor(bytes.length).add(bytes);
  }

  offsetOf(slot: number): number {
    return this.#offsets[slot] as number;
  }

  get(slot: number): Uint8Array | null {
    const length = this.#lengths[slot] as number;
    if (length <= 0) return length === 0 ? NO_BYTES : null;
    return this.#ringFor(length).get(this.offsetOf(slot), length);
  }

  /** Leaves the rings alone. */
  free(): void {
    freeNow(this.#offsets, this.#lengths);
  }
}
