/** E3, E5, F3: a voter that an election needs gets its missing entries once, however many terms fail meanwhile. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { queueingDelay, TimedCluster, transmissionTime } from '../timed-cluster.ts';

const [GAP_BYTES, VALUE_BYTES] = [2_000_000, 50_000];

test('F2: a returning candidate downloads its gap once, and leads', { tags: 'long' }, async () => {
  const timed = new TimedCluster({ nodes: 7 });
  const client = (await timed.open())[0]!;
  const put = async (bytes: number): Promise<void> => {
    let isDone = false;
    void client.put('key', new Uint8Array(bytes)).then(() => (isDone = true));
    await timed.run(20_000, () => isDone);
    expect(isDone).toBe(true);
  };
  const candidate = timed.world.node('n2' as NodeId);
  await put(1);
  candidate.crash(new Random(1));
  for (let written = 0; written < GAP_BYTES; written += VALUE_BYTES) await put(VALUE_BYTES);
  const link = queueingDelay(({ to }) => (to === 'n2' ? to : null), transmissionTime(50));
  let bytes = 0;
  timed.delay = (hop) => {
    if (hop.to === 'n2') bytes += hop.bytes;
    return link(hop) + (hop.to === 'n2' || hop.from === 'n2' ? 10 : 0);
  };
  for (const id of ['n1', 'n7']) timed.kill(id as NodeId);
  await timed.run(2_000);
  candidate.start();
  await put(1);
  expect(bytes).toBeLessThan(1.6 * GAP_BYTES);
  expect(timed.leader).toBe('n2');
});
