/**
 * Warms the nodes up with operations of every kind and size. V8 optimises code for the data that it has seen, and
 * recompiles it for new kinds. Without this, the attacker's commands would be the first of their kind, and would cost a
 * node more than usual.
 */
import { limits } from '../../../src/base/limits.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';

const OPTIONS = { timeoutMs: 20_000 } as const;
const AT_ONCE = 64;
const LARGE_BYTES = 262_144;

/** Uses keys below `prefix`, and deletes them all. */
export async function sendWarmUpOperations(
  client: TangaroaClient,
  prefix: string,
  turns: number,
): Promise<void> {
  const keys = Array.from({ length: AT_ONCE }, (_, at) => `${prefix}/${at}`);
  const [first = prefix] = keys;
  for (let turn = 0; turn < turns; turn++) {
    await Promise.all(keys.map((key, at) => client.put(key, new Uint8Array(at * 16), OPTIONS)));
    await client.put(first, new Uint8Array(LARGE_BYTES), OPTIONS);
    await client.get(first, OPTIONS);
    await client.get(first, { ...OPTIONS, consistency: 'local' });
    for (const consistency of ['linearizable', 'local'] as const)
      await client.scanPage({}, { ...OPTIONS, consistency, limit: limits.scanLimitMax });
    await client.transaction(
      {
        compares: [
          { type: 'exists', key: first, exists: turn % 2 === 0 },
          { type: 'value', key: `${prefix}/count`, relation: 'not-equal', value: -1n },
        ],
        then: keys.map((key) => ({ type: 'delete', key })),
        else: keys.map((key) => ({ type: 'get', key })),
      },
      OPTIONS,
    );
    await Promise.all(keys.map(() => client.increment(`${prefix}/count`, 1n, OPTIONS)));
    await Promise.all(keys.map((key) => client.delete(key, OPTIONS)));
  }
  await client.delete(`${prefix}/count`, OPTIONS);
}
