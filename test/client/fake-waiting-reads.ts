/** C8: holds the queries to a fake node until an entry is applied. */
import type { ReadRequest } from '../../src/consensus/model/message.ts';
import { decodeReadQuery } from '../../src/wire/read-query.ts';

export class FakeWaitingReads {
  readonly #answer: (read: ReadRequest) => void;
  #reads: ReadRequest[] = [];
  /** If false, the node answers at once, as one does whose wait has timed out. */
  waits = true;
  /** If false, the node answers with an error, as one does that has no ReadIndex. */
  hasReadIndex = true;

  constructor(answer: (read: ReadRequest) => void) {
    this.#answer = answer;
  }

  /** Answers a query now, or once the cluster has applied its entry. */
  ask(read: ReadRequest, applied: number): void {
    const decoded = decodeReadQuery(read.query);
    if (this.hasReadIndex && decoded.type === 'read-index')
      return this.#answer({ ...read, query: decoded.query });
    if (decoded.type !== 'awaited') return this.#answer(read);
    const { since, query } = decoded.awaited;
    if (this.waits && since > applied) this.#reads.push(read);
    else this.#answer({ ...read, query });
  }

  applied(index: number): void {
    for (const read of this.#reads.splice(0)) this.ask(read, index);
  }
}
