/**
 * Answers to writes. Previous values and ranges are read from the history, in the state in which the command saw them
 * (W10).
 */
import { assert } from '../../../base/assert.ts';
import type { Done } from '../../machine/command.ts';
import { after, type Keys, type WriteId } from '../../machine/write.ts';
import { EtcdError } from '../errors.ts';
import type { Message } from '../messages/schema.ts';
import type { Received, Sent } from '../messages/types.ts';
import { Nested, type Part } from '../portions.ts';
import type { View } from '../state/view.ts';
import { readPages } from './history.ts';
import { keyValue } from './key-value.ts';
import { keysOf } from './keys.ts';
import type { Ranges } from './range.ts';

type Parts = AsyncGenerator<Part, void, undefined>;

export class Answers {
  readonly #view: View;
  readonly #ranges: Ranges;

  constructor(view: View, ranges: Ranges) {
    this.#view = view;
    this.#ranges = ranges;
  }

  async put({ key, prev_kv }: Received<'PutRequest'>, at: WriteId): Promise<Sent<'PutResponse'>> {
    const header = { revision: at.revision };
    if (!prev_kv) return { header };
    for await (const [previous] of this.before({ isRange: false, key }, at, 1))
      if (previous !== undefined) return { header, prev_kv: previous };
    return { header };
  }

  /** Yields the values that were overwritten by the write `at` and the writes after it. @throws EtcdError */
  async *before(
    keys: Keys,
    at: WriteId,
    limit: number,
  ): AsyncGenerator<readonly Sent<'KeyValue'>[], void, undefined> {
    const pages = readPages(this.#view, { keys, at, limit, withValues: true });
    for await (const { writes } of written(pages)) yield writes.map(keyValue);
  }

  /**
   * Builds the responses to the operations of a transaction. The machine only reports which branches ran and how many
   * keys were deleted. From that follows which writes preceded each operation, and so which state it saw. That state is
   * read only once all writes are counted, because a transaction without writes has no revision of its own.
   */
  transaction(
    request: Received<'TxnRequest'>,
    { revision, steps }: Pick<Done, 'revision' | 'steps'>,
  ): () => Parts {
    let next = 0;
    let writes = 0;
    const step = (): number => {
      const one = steps[next++];
      assert(one !== undefined, 'a transaction has a step for all that it did');
      return one;
    };
    const operate = (operation: Received<'RequestOp'>): (() => Promise<Part> | Part) => {
      const { request_range, request_put, request_delete_range, request_txn } = operation;
      const place = writes;
      const at = (): WriteId => (writes === 0 ? after(revision) : { revision, place });
      const seen = (): Sent<'ResponseHeader'> => ({
        revision: writes > 0 && place === 0 ? revision - 1 : revision,
      });
      if (request_put !== null) {
        writes++;
        return async () => response({ response_put: await this.put(request_put, at()) });
      }
      if (request_delete_range !== null) {
        const deleted = step();
        writes += deleted;
        return () => {
          const header = deleted > 0 ? { revision } : seen();
          const { key, range_end, prev_kv } = request_delete_range;
          if (!prev_kv || deleted === 0)
            return response({ response_delete_range: { header, deleted } });
          return largeResponse('response_delete_range', () =>
            this.#deletion({ header, deleted }, keysOf(key, range_end), at()),
          );
        };
      }
      if (request_range !== null)
        return () =>
          largeResponse('response_range', () =>
            this.#range(request_range, at(), seen(), writes > 0),
          );
      const nested = run(request_txn as Received<'TxnRequest'>);
      return () => largeResponse('response_txn', () => nested({ header: {} }));
    };
    const run = ({ success, failure }: Received<'TxnRequest'>) => {
      const succeeded = step() === 1;
      const answers = (succeeded ? success : failure).map(operate);
      return async function* (first: Message): Parts {
        yield { ...first, succeeded };
        for (const answer of answers) yield await answer();
      };
    };
    const all = run(request);
    return () => all({});
  }

  async *#deletion(answer: Message, keys: Keys, at: WriteId): Parts {
    yield answer;
    const { deleted } = answer as { readonly deleted: number };
    for await (const prev_kvs of this.before(keys, at, deleted)) yield { prev_kvs };
  }

  async *#range(
    request: Received<'RangeRequest'>,
    at: WriteId,
    header: Sent<'ResponseHeader'>,
    hasWritten: boolean,
  ): Parts {
    yield { header };
    const parts = this.#ranges.read(request, at);
    for await (const { revision: _, ...part } of hasWritten ? written(parts) : parts) yield part;
  }
}

function response(answer: Sent<'ResponseOp'>): Part {
  return { responses: [answer] };
}

function largeResponse(field: string, read: () => Parts): Part {
  return new Nested('responses', async function* () {
    yield new Nested(field, read);
  });
}

/**
 * Reads the state that an executed command saw. This fails if the state was compacted, if there is no memory for it, or
 * if it is too large to be sorted.
 */
async function* written<T>(parts: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
  try {
    yield* parts;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // W18: without this text, the error would mean that nothing was executed.
    const text = 'the request was executed, but its answer cannot be read';
    throw new EtcdError('UNAVAILABLE', `etcdserver: ${text}: ${error.message}`);
  }
}
