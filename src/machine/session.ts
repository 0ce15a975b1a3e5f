/** One client session (C2): which sequence numbers above its floor are used, and by which requests. */
import type { ExecutedRequest, SessionHead } from './layout.ts';

export type RequestClassification =
  | { readonly type: 'new' }
  | { readonly type: 'repeat'; readonly of: ExecutedRequest }
  | { readonly type: 'void'; readonly code: 'too-old' | 'sequence-reused' | 'superseded' };

export class ClientSession {
  /** The key of the session's head in the database. */
  readonly key: Uint8Array;
  #head: SessionHead;
  /** The remembered requests: disjoint, ascending, and each ending above the floor. */
  readonly #executed: ExecutedRequest[];

  /** `executed` is ascending, and above the floor. */
  constructor(key: Uint8Array, head: SessionHead, executed: readonly ExecutedRequest[] = []) {
    this.key = key;
    this.#head = head;
    this.#executed = [...executed];
  }

  /** Makes a session from its records, which may come in any order. */
  static read(
    key: Uint8Array,
    head: SessionHead,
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

  get head(): SessionHead {
    return this.#head;
  }

  get executed(): readonly ExecutedRequest[] {
    return this.#executed;
  }

  get size(): number {
    return this.#executed.length;
  }

  /** How many executed requests end below `number`. If numbers are used in order, these are all requests. */
  #countBelow(number: bigint): number {
    return this.#executed.findLastIndex(({ last }) => last < number) + 1;
  }

  /**
   * C2: classifies a request as new, duplicate or void. The floor is checked first, because the client needs no answer
   * to requests that it has acknowledged. A request must either repeat another one exactly, or share no number with it.
   */
  classify(first: bigint, count: number, digest: string): RequestClassification {
    if (first <= this.#head.floor) return { type: 'void', code: 'too-old' };
    const used = this.#executed[this.#countBelow(first)];
    if (used === undefined || used.first >= first + BigInt(count)) return { type: 'new' };
    return used.first === first && used.digest === digest
      ? { type: 'repeat', of: used }
      : { type: 'void', code: 'sequence-reused' };
  }

  /** Records a new request. Returns the requests that it acknowledges, which the session drops. */
  record(request: ExecutedRequest, acknowledged: bigint): readonly ExecutedRequest[] {
    this.#executed.splice(this.#countBelow(request.first), 0, request);
    const { floor, highest } = this.#head;
    this.#head = { floor, highest: request.last > highest ? request.last : highest };
    return acknowledged > floor ? this.#raise(acknowledged) : [];
  }

  /** Drops the request with the lowest numbers, and raises the floor to its last number. */
  forgetOldest(): readonly ExecutedRequest[] {
    const [oldest] = this.#executed;
    return oldest === undefined ? [] : this.#raise(oldest.last);
  }

  #raise(floor: bigint): readonly ExecutedRequest[] {
    this.#head = { ...this.#head, floor };
    return this.#executed.splice(0, this.#countBelow(floor + 1n));
  }
}
