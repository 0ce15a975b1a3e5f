/** A2: a program's `log` and listeners, and errors that cannot be printed, harm nothing else. */
import { expect, test } from 'vitest';
import { errorStack, errorText } from '../../src/base/text.ts';
import { startTestCluster, type Machine } from '../../src/library/index.ts';

const fail = (): never => {
  throw new Error('broken');
};
const revoked = Proxy.revocable({}, {});
revoked.revoke();

const UNPRINTABLE: readonly unknown[] = [
  Object.create(null),
  Object.assign(new Error(), { message: Object.create(null) as string }),
  Object.assign(new Error(), { message: { toString: fail }, stack: 7 }),
  Object.defineProperties(new Error(), { stack: { get: fail }, message: { get: fail } }),
  revoked.proxy,
];

test('any thrown value has a text', () => {
  for (const thrown of UNPRINTABLE) {
    expect(errorText(thrown)).toBe('an error that cannot be printed');
    expect(['string', 'undefined']).toContain(typeof errorStack(thrown));
  }
});

const machine: Machine = {
  name: 'test',
  apply(command, { state }) {
    for (let step = 0; step < command.length; step++) state.get('a');
  },
};

test.for<() => unknown>([fail, async () => Promise.reject(new Error('broken'))])(
  'a log function that throws only loses its line (%#)',
  async (log) => {
    await using cluster = await startTestCluster({ nodes: 1, machine }, { log });
    const client = cluster.client();
    await expect(client.propose('x'.repeat(5_000))).rejects.toMatchObject({
      code: 'command-failed',
    });
    await client.propose('x');
  },
);

test('a listener that throws is logged, and the other listeners are called', async () => {
  const logged = new Set<string>();
  const log = (_: string, code: string): void => void logged.add(code);
  await using cluster = await startTestCluster({ nodes: 1, machine }, { log });
  const node = cluster.nodes[0]!;
  let applied = 0;
  for (const thrown of UNPRINTABLE)
    node.watch(() => {
      throw thrown;
    });
  node.watch((progress) => (applied = progress.applied));
  const { index } = await cluster.client().propose('x');
  await expect.poll(() => applied).toBeGreaterThanOrEqual(Number(index));
  expect(logged).toContain('listener-failed');
});
