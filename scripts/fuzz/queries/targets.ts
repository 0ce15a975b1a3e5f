/** The properties of queries, as targets of the fuzzer. */
import { ByteWriter } from '../../../src/base/writer.ts';
import type { FuzzTarget } from '../target.ts';
import { Draw } from './draw.ts';
import { ETCD_SERVICE } from './etcd.ts';
import { checkFailingReads } from './failing-reads.ts';
import { KEY_VALUE_SERVICE } from './key-value.ts';
import { checkNonInterference } from './non-interference.ts';
import type { FuzzedService } from './service.ts';

function targetOf(
  name: string,
  holds: string,
  check: (draw: Draw, service: FuzzedService) => Promise<void>,
): FuzzTarget {
  return {
    name,
    takes: 'a seed, from which it draws a state, and queries and commands of either service',
    holds,
    shape: 'bytes',
    seeds: () => Array.from({ length: 8 }, (_, seed) => new Uint8Array(16).fill(seed)),
    mutations: [(_, random) => new ByteWriter().u32(random.u32()).u32(random.u32()).finish()],
    run: async (input) => {
      const draw = new Draw(input);
      const service = draw.chance(2, 3) ? ETCD_SERVICE : KEY_VALUE_SERVICE;
      await check(draw, service);
      return service.name;
    },
  };
}

export const QUERY_TARGETS: readonly FuzzTarget[] = [
  targetOf(
    'non-interference',
    'keys and values that a role may not read change none of its results and notifications',
    checkNonInterference,
  ),
  targetOf(
    'failing-reads',
    'a query whose budget ends at any read gets an error; nothing is unhandled; each answer fits its limit',
    checkFailingReads,
  ),
];
