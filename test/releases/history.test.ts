/**
 * K10: a node with a history returns to 0.18.0, and is upgraded again.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { buildRelease } from './build-release.ts';

test(
  'K10: 0.18.0 frees the history, and the next upgrade begins a new one',
  { timeout: 900_000 },
  async () => {
    using earlier = await buildRelease('0.18.0');
    await using cluster = await RealCluster.make(1, [], earlier.program);
    let writes = 0;
    /** Returns the values that the history has afterwards. */
    async function runWith(program: string): Promise<string> {
      await cluster.spawn('node1', undefined, [], program).ready;
      for (const last = writes + 3; writes < last;)
        for (const args of [
          ['backup', 'b', '--key=admin'],
          ['put', 'a', `${++writes}`],
          ['get', 'a'],
        ])
          expect((await cluster.run(args, { program })).code).toBe(0);
      expect((await cluster.run(['status'], { program: earlier.program })).code).toBe(0);
      await cluster.end('SIGTERM');
      expect((await cluster.run(['audit', 'c/node1'], { program: earlier.program })).code).toBe(0);
      const { out } = await cluster.run(['history', 'a']);
      return (out.match(/(?<=-> ")\d/gu) ?? []).join('');
    }
    expect(await runWith(CLI_MAIN_PATH)).toBe('123');
    expect(await runWith(earlier.program)).toMatch(/^4?56$/u);
    expect(await runWith(CLI_MAIN_PATH)).toMatch(/^4?5?6789$/u);
  },
);
