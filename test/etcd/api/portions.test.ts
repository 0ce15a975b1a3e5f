/**
 * Tests that a message that is encoded in pages has the same bytes as a whole one, in protobuf and in JSON, whether it
 * is kept or read again.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Measured } from '../../../src/etcd/api/grpc/encode.ts';
import { toJson } from '../../../src/etcd/api/messages/json.ts';
import { loadMethods, type Message } from '../../../src/etcd/api/messages/schema.ts';
import { jsonText } from '../../../src/etcd/api/net/json-call.ts';
import { Nested, Portions, type Part } from '../../../src/etcd/api/portions.ts';

const TYPE = loadMethods().find(({ name }) => name.endsWith('.Txn'))?.response as NonNullable<
  ReturnType<typeof loadMethods>[0]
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

function portionsOf(succeeded: boolean, ranges: readonly Range[]): Portions {
  return new Portions(async function* (): AsyncGenerator<Part> {
    yield { succeeded };
    for (const { pages, count } of ranges)
      yield new Nested('responses', async function* () {
        yield new Nested('response_range', async function* () {
          for (const kvs of pages) yield { kvs };
          yield { count };
        });
      });
  });
}

test('a message has the same bytes, however it is split into pages', async () => {
  const share = { add: () => undefined, give: () => undefined, isScarce: false };
  await fc.assert(
    fc.asyncProperty(fc.boolean(), fc.array(range, { maxLength: 3 }), async (succeeded, ranges) => {
      const responses = ranges.map(({ pages, count }) => ({
        response_range: { kvs: pages.flat(), count },
      }));
      const whole: Message = { succeeded, responses };
      const expected = TYPE.encode(whole).finish();
      const portions = portionsOf(succeeded, ranges);
      const kept = new Measured(TYPE, portions, share);
      await kept.measure(() => false);
      expect(Buffer.concat(kept.whole?.buffers ?? []).subarray(5)).toEqual(expected);
      const again = new Measured(TYPE, portions, share, -1);
      await again.measure(() => false);
      expect(again.length).toBe(expected.length);
      const parts: Uint8Array[] = [];
      for await (const part of again.encoded()) parts.push(part);
      expect(Buffer.concat(parts)).toEqual(expected);
      let text = '';
      for await (const part of jsonText(TYPE, portions)) text += part;
      expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(toJson(TYPE, whole))));
    }),
  );
});
