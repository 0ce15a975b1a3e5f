/**
 * Builds the responses to writes. It reads previous values and ranges from the history, as they were when the command
 * was executed (W10).
 */
import { assert } from '../../../base/assert.ts';
import type { EtcdCommandResult } from '../../machine/command.ts';
import { endOfRevision, type KeySelector, type WriteId } from '../../machine/write.ts';
import { EtcdError } from '../errors.ts';
import type { ProtoMessage } from '../messages/schema.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';
import { ChunkedField, type MessagePart } from '../chunked-message.ts';
import { requireOpened } from '../state/sealing.ts';
import type { RevisionView } from '../state/view.ts';
import { readRangePages } from './history.ts';
import { toKeyValue } from './key-value.ts';
import { toKeySelector } from './keys.ts';
import type { RangeReader } from './range.ts';

type Parts = AsyncGenerator<MessagePart, void, undefined>;
type KeyValuePages = AsyncGenerator<readonly OutboundProto<'KeyValue'>[], void, undefined>;

export class WriteResponseBuilder {
  readonly #view: RevisionView;
  readonly #ranges: RangeReader;

  constructor(view: RevisionView, ranges: RangeReader) {
    this.#view = view;
    this.#ranges = ranges;
  }

  async put(
    { key, prev_kv }: InboundProto<'PutRequest'>,
    at: WriteId,
  ): Promise<OutboundProto<'PutResponse'>> {
    const header = { revision: at.revision };
    if (!prev_kv) return { header };
    for await (const [previous] of this.before({ isRange: false, key }, at, 1))
      if (previous !== undefined) return { header, prev_kv: previous };
    return { header };
  }

  /** Yields, page by page, the values that `keys` had just before the write `at`. @throws EtcdError */
  before(keys: KeySelector, at: WriteId, limit: number): KeyValuePages {
    return readAfterWrite(this.#valuesBefore(keys, at, limit));
  }

  async *#valuesBefore(keys: KeySelector, at: WriteId, limit: number): KeyValuePages {
    const options = { keys, at, limit, withValues: true };
    for await (const { writes } of readRangePages(this.#view, options)) {
      // W21: another server may have sealed a value since the check before the write.
      requireOpened(writes);
      yield writes.map(toKeyValue);
    }
  }

  /**
   * Builds the responses to the operations of a transaction. The state machine only reports which branches ran and how
   * many keys were deleted. From these numbers, this method counts the writes before each operation, which identifies
   * the state that the operation saw. It counts all writes before it reads any state, because a transaction without
   * writes has no revision of its own.
   */
  transaction(
    request: InboundProto<'TxnRequest'>,
    { revision, steps }: Pick<EtcdCommandResult, 'revision' | 'steps'>,
  ): () => Parts {
    let next = 0;
    let writes = 0;
    const step = (): number => {
      const one = steps[next++];
      assert(one !== undefined, 'a transaction has a step for all that it did');
      return one;
    };
    const operate = (
      operation: InboundProto<'RequestOp'>,
    ): (() => Promise<MessagePart> | MessagePart) => {
      const { request_range, request_put, request_delete_range, request_txn } = operation;
      const place = writes;
      const at = (): WriteId => (writes === 0 ? endOfRevision(revision) : { revision, place });
      const seen = (): OutboundProto<'ResponseHeader'> => ({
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
            this.#deletion({ header, deleted }, toKeySelector(key, range_end), at()),
          );
        };
      }
      if (request_range !== null)
        return () =>
          largeResponse('response_range', () =>
            this.#range(request_range, at(), seen(), writes > 0),
          );
      const nested = run(request_txn as InboundProto<'TxnRequest'>);
      return () => largeResponse('response_txn', () => nested({ header: {} }));
    };
    const run = ({ success, failure }: InboundProto<'TxnRequest'>) => {
      const succeeded = step() === 1;
      const answers = (succeeded ? success : failure).map(operate);
      return async function* (first: ProtoMessage): Parts {
        yield { ...first, succeeded };
        for (const answer of answers) yield await answer();
      };
    };
    const all = run(request);
    return () => all({});
  }

  async *#deletion(answer: ProtoMessage, keys: KeySelector, at: WriteId): Parts {
    yield answer;
    const { deleted } = answer as { readonly deleted: number };
    for await (const prev_kvs of this.before(keys, at, deleted)) yield { prev_kvs };
  }

  async *#range(
    request: InboundProto<'RangeRequest'>,
    at: WriteId,
    header: OutboundProto<'ResponseHeader'>,
    hasWritten: boolean,
  ): Parts {
    yield { header };
    const parts = this.#ranges.read(request, at);
    for await (const { revision: _, ...part } of hasWritten ? readAfterWrite(parts) : parts)
      yield part;
  }
}

function response(answer: OutboundProto<'ResponseOp'>): MessagePart {
  return { responses: [answer] };
}

function largeResponse(field: string, read: () => Parts): MessagePart {
  return new ChunkedField('responses', async function* () {
    yield new ChunkedField(field, read);
  });
}

/**
 * Yields `parts`, which are read for a command that was already executed. The read fails if the history was compacted,
 * if no memory is free, or if a range is too large to sort.
 */
async function* readAfterWrite<T>(parts: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
  try {
    yield* parts;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // W18: the caller would take the original error to mean that nothing was executed, so the new error says otherwise.
    const text = 'the request was executed, but its answer cannot be read';
    throw new EtcdError('UNAVAILABLE', `etcdserver: ${text}: ${error.message}`);
  }
}
