/**
 * One client session (C2). It records which requests have used which sequence numbers. It forgets all numbers up to its
 * _floor_, the highest number that the client has acknowledged.
 */
import type { ExecutedRequest, SessionHeader } from './layout.ts';

export type RequestDedupResult =
  | { readonly type: 'new' }
  | { readonly type: 'repeat'; readonly of: ExecutedRequest }
  | { readonly type: 'void'; readonly code: 'too-old' | 'sequence-reused' | 'superseded' };

export class ClientSession {
  /** The database key of the session's header. */
  readonly key: Uint8Array;
  #head: SessionHeader;
  /**
   * The remembered requests, in ascending order. Their sequence numbers do not overlap, and each request ends above
   * `head.floor`.
   */
  readonly #executed: ExecutedRequest[];

  /** The requests in `executed` must be in ascending order, and end above `head.floor`. */
  constructor(key: Uint8Array, head: SessionHeader, executed: readonly ExecutedRequest[] = []) {
    this.key = key;
    this.#head = head;
    this.#executed = [...executed];
  }

  /** Makes a session from its records, which may come in any order. */
  static read(
    key: Uint8Array,
    head: SessionHeader,
    slots: readonly ExecutedRequest[] = [],
  ): ClientSession {
    const executed = slots.filter(({ last }) => last > head.floor);
    return new ClientSession(
      key,
      head,
      executed.sort((a, b) => (a.last < b.last ? -1 : 1)),
    );
  }

  copy(): ClientSession {
    return new ClientSession(this.key, this.#head, this.#executed);
  }

  get head(): SessionHeader {
    return this.#head;
  }

  get executed(): readonly ExecutedRequest[] {
    return this.#executed;
  }

  get size(): number {
    return this.#executed.length;
  }

  /**
   * How many executed requests end below the sequence number `number`. It searches from the end, because usually all of
   * them do.
   */
  #countBelow(number: bigint): number {
    return this.#executed.findLastIndex(({ last }) => last < number) + 1;
  }

  /**
   * C2: classifies a request as new, duplicate or void. An acknowledged request is void even if it is a duplicate,
   * because the client needs no answer to it. A request is also void if it shares sequence numbers with a different
   * request.
   */
  classify(first: bigint, count: number, digest: string): RequestDedupResult {
    if (first <= this.#head.floor) return { type: 'void', code: 'too-old' };
    const used = this.#executed[this.#countBelow(first)];
    if (used === undefined || used.first >= first + BigInt(count)) return { type: 'new' };
    return used.first === first && used.digest === digest
      ? { type: 'repeat', of: used }
      : { type: 'void', code: 'sequence-reused' };
  }

  /** Records a new request. Drops and returns the earlier requests that end at or below `acknowledged`. */
  record(request: ExecutedRequest, acknowledged: bigint): readonly ExecutedRequest[] {
    this.#executed.splice(this.#countBelow(request.first), 0, request);
    const { floor, highest } = this.#head;
    this.#head = { floor, highest: request.last > highest ? request.last : highest };
    return acknowledged > floor ? this.#raise(acknowledged) : [];
  }

  /** Drops the oldest request, and treats its sequence numbers as acknowledged. */
  forgetOldest(): readonly ExecutedRequest[] {
    const [oldest] = this.#executed;
    return oldest === undefined ? [] : this.#raise(oldest.last);
  }

  #raise(floor: bigint): readonly ExecutedRequest[] {
    this.#head = { ...this.#head, floor };
    return this.#executed.splice(0, this.#countBelow(floor + 1n));
  }
}
