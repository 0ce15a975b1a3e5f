/** The properties of queries. `npm run fuzz -- non-interference failing-reads` searches for longer. */
import { expect, expectTypeOf, test, vi } from 'vitest';
import { RangePageBuilder } from '../../src/etcd/machine/range-page.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import type { RawMachine, RawQueryContext } from '../../src/machine/raw.ts';
import { Draw, type Generators } from '../../scripts/fuzz/queries/draw.ts';
import { ETCD_SERVICE } from '../../scripts/fuzz/queries/etcd.ts';
import { checkFailingReads } from '../../scripts/fuzz/queries/failing-reads.ts';
import { KEY_VALUE_SERVICE } from '../../scripts/fuzz/queries/key-value.ts';
import { checkNonInterference } from '../../scripts/fuzz/queries/non-interference.ts';
import type { FuzzedService } from '../../scripts/fuzz/queries/service.ts';
import { QUERY_TARGETS } from '../../scripts/fuzz/queries/targets.ts';

test.for(QUERY_TARGETS)('$name: $holds', async ({ run }) => {
  const services = new Set<string>();
  for (let seed = 0; seed < 6; seed++) services.add(await run(Uint8Array.of(0, seed)));
  expect(services).toEqual(new Set(['etcd', 'key-value']));
});

test('generators that lack a kind or an optional field do not compile', () => {
  type All = Generators<{ type: 'a'; ttl?: number } | { type: 'b' | 'c'; key: string }>;
  type Others = Record<'b' | 'c', () => { key: string }>;
  expectTypeOf<Others & { a: () => { ttl: number } }>().toExtend<All>();
  expectTypeOf<Others & { a: () => { key: string } }>().not.toExtend<All>();
  expectTypeOf<Others>().not.toExtend<All>();
});

async function search(check: typeof checkFailingReads, service: FuzzedService): Promise<void> {
  for (let seed = 0; seed < 100; seed++) await check(new Draw(Uint8Array.of(seed)), service);
}

/** The key-value service, which calls `fault` before each query or command. */
function withFault(
  method: 'query' | 'apply',
  fault: (context: RawQueryContext) => unknown,
): FuzzedService {
  const newMachine = (): RawMachine => {
    const [faulty, real] = [keyValueMachine(), keyValueMachine()];
    const run: RawMachine['apply'] = async (bytes, context) => {
      await fault(context);
      return real[method](bytes, context);
    };
    return Object.assign(faulty, { [method]: run });
  };
  return { ...KEY_VALUE_SERVICE, machines: () => newMachine };
}

test.for(['query', 'apply'] as const)('negative control: %s ignores the role', async (method) => {
  const service = withFault(method, (context) =>
    Object.assign(context, { client: { ...context.client, role: 'admin' } }),
  );
  await expect(search(checkNonInterference, service)).rejects.toThrow('forbidden keys change');
});

test('negative control: a query leaves a scan open', async () => {
  const service = withFault('query', ({ state }) =>
    state.scan(new Uint8Array(), null)[Symbol.asyncIterator]().next(),
  );
  await expect(search(checkFailingReads, service)).rejects.toThrow('a scan outlives its query');
});

test('negative control: a query does not await a read', async () => {
  const service = withFault('query', ({ budget }) => {
    if (budget.begin(0, 1) !== null) void Promise.reject(new Error('no reads are left'));
  });
  await expect(search(checkFailingReads, service)).rejects.toThrow('unhandled rejection');
});

test('negative control: a range takes a failed read for its end', async () => {
  const readRange = Reflect.get(RangePageBuilder.prototype, 'readRange');
  vi.spyOn(RangePageBuilder.prototype, 'readRange').mockImplementation(function (
    this: RangePageBuilder,
    keys,
  ) {
    return readRange.call(this, keys).catch(() => null);
  });
  await expect(search(checkFailingReads, ETCD_SERVICE)).rejects.toThrow('a wrong result');
});
