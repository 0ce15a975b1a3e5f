/** P2: the role `reader` may run no transaction, and its error says so. */
import { expect, test } from 'vitest';
import { startTestCluster } from '../../src/library/index.ts';

test('a reader learns why its transaction is refused', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const reader = cluster.client('reader');
  const get = { type: 'get', key: 'a' } as const;
  const refusal = (message: RegExp) => ({
    code: 'forbidden',
    outcome: 'not-applied',
    message: expect.stringMatching(message) as string,
  });
  for (const transaction of [{ then: [get, get] }, { if: [{ key: 'a', exists: true }] }])
    await expect(reader.transaction(transaction)).rejects.toMatchObject(
      refusal(/may run no transaction, not even one that only reads: its role is reader/u),
    );
  await expect(
    reader.transaction({ then: [get], else: [{ type: 'delete', key: 'b' }] }),
  ).rejects.toMatchObject(refusal(/may not write b, and may run no transaction/u));
});
