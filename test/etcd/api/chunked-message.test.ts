/**
 * Tests that a message that is encoded in pages has the same bytes as a whole one, in protobuf and in JSON, whether it
 * is kept or read again.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ChunkedMessageEncoder } from '../../../src/etcd/api/grpc/encode.ts';
import { messageToJson } from '../../../src/etcd/api/messages/json.ts';
import { loadRpcMethods, type ProtoMessage } from '../../../src/etcd/api/messages/schema.ts';
import { streamJsonText } from '../../../src/etcd/api/net/json-call.ts';
import {
  ChunkedField,
  ChunkedMessage,
  type MessagePart,
} from '../../../src/etcd/api/chunked-message.ts';

const TYPE = loadRpcMethods().find(({ name }) => name.endsWith('.Txn'))?.response as NonNullable<
  ReturnType<typeof loadRpcMethods>[0]
>['response'];

type Kvs = readonly { readonly key: Uint8Array }[];
interface Range {
  readonly pages: readonly Kvs[];
  readonly count: number;
}

const page = fc.array(fc.record({ key: fc.uint8Array({ minLength: 1, maxLength: 300 }) }), {
  maxLength: 3,
});
const range = fc.record({ pages: fc.array(page, { maxLength: 3 }), count: fc.nat({ max: 300 }) });

function portionsOf(succeeded: boolean, ranges: readonly Range[]): ChunkedMessage {
  return new ChunkedMessage(async function* (): AsyncGenerator<MessagePart> {
    yield { succeeded };
    for (const { pages, count } of ranges)
      yield new ChunkedField('responses', async function* () {
        yield new ChunkedField('response_range', async function* () {
          for (const kvs of pages) yield { kvs };
          yield { count };
        });
      });
  });
}

test('a message has the same bytes, however it is split into pages', async () => {
  const share = { add: () => undefined, give: () => undefined, isScarce: false };
  await fc.assert(
    fc.property(fc.boolean(), fc.array(range, { maxLength: 3 }), async (succeeded, ranges) => {
      const responses = ranges.map(({ pages, count }) => ({
        response_range: { kvs: pages.flat(), count },
      }));
      const whole: ProtoMessage = { succeeded, responses };
      const expected = TYPE.encode(whole).finish();
      const portions = portionsOf(succeeded, ranges);
      const kept = new ChunkedMessageEncoder(TYPE, portions, share);
      await kept.measure(() => false);
      expect(Buffer.concat(kept.whole?.buffers ?? []).subarray(5)).toEqual(expected);
      const again = new ChunkedMessageEncoder(TYPE, portions, share, -1);
      await again.measure(() => false);
      expect(again.length).toBe(expected.length);
      const parts: Uint8Array[] = [];
      for await (const part of again.encoded()) parts.push(part);
      expect(Buffer.concat(parts)).toEqual(expected);
      let text = '';
      for await (const part of streamJsonText(TYPE, portions)) text += part;
      expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(messageToJson(TYPE, whole))));
    }),
  );
});
