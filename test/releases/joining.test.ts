/**
 * A10: tests new nodes beside the voters of earlier releases, and the changelog's repair of a wrongly bound node.
 *
 * @module-tag long
 */
import { execSync } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { startNode } from '../../src/library/index.ts';
import { COUNTER_MACHINE } from '../backup/backup-fixture.ts';
import { BLOCKS } from '../docs/blocks.ts';
import { listNewNode } from '../server/machine/joining.ts';
import { IS_FULL_SIZE } from '../support/size.ts';
import { within } from '../support/wait.ts';
import { buildRelease, EARLIER_VERSIONS } from './build-release.ts';

const SLOW = { timeout: 1_200_000 };
/** The test repairs the directories of the manual's example. */
const machine = { ...COUNTER_MACHINE, name: 'bookings-1' };

function stepsFor(cluster: RealCluster) {
  const tangaroa = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await cluster.run(args, { env: { TANGAROA_TIMEOUT: '1m' } });
    expect(code, err).toBe(0);
    return out;
  };
  const replace = (old: string, name: string) => {
    const paths = { cluster: cluster.directory, directory: cluster.dataDirectory(name), name };
    return listNewNode(tangaroa, paths, 'replace', old);
  };
  const embed = async (id: string) => {
    const node = await startNode(
      { store: cluster.dataDirectory(id), machine },
      { log: () => undefined },
    );
    onTestFinished(() => node.stop());
    return node;
  };
  const expectOneState = () =>
    vi.waitFor(
      async () => {
        const reports = [...(await cluster.status()).reports.values()];
        const states = reports.map(({ applied, stateDigest }) => `${applied.index} ${stateDigest}`);
        expect(states).toEqual(Array.from({ length: 4 }, () => states[0]));
      },
      { timeout: 60_000, interval: 200 },
    );
  return { tangaroa, replace, embed, expectOneState };
}

/** Later releases name their state machine, too. */
const WITHOUT_NAMES = EARLIER_VERSIONS.slice(0, EARLIER_VERSIONS.indexOf('0.14.0'));

test.for(WITHOUT_NAMES.filter((_, at, all) => IS_FULL_SIZE || at === 0 || at === all.length - 1))(
  'A10: voters of %s link to a new node, but stop it only after their upgrade',
  SLOW,
  async (version) => {
    using earlier = await buildRelease(version);
    await using cluster = await RealCluster.make(4, [], earlier.program);
    const { tangaroa, replace, embed, expectOneState } = stepsFor(cluster);
    const old = ['node1', 'node3', 'node4'];
    await Promise.all(old.map((id) => cluster.spawn(id, undefined, [], earlier.program).ready));
    await cluster.start('node2');
    await tangaroa('put', 'a', '1');

    // The lower name dials, so this node both dials and accepts links of the earlier release.
    await replace('node4', 'node2b');
    const wrong = await embed('node2b');
    await tangaroa('change', 'show', '--wait=2m');
    await tangaroa('put', 'b', '2');
    expect(wrong.status().state).toBe('running');

    await cluster.end('SIGTERM', 'node1');
    await cluster.start('node1');
    await expect(within(wrong.stopped, 'the node to stop')).rejects.toThrow(
      'Start it with tangaroa start',
    );
    await cluster.start('node2b');
    await tangaroa('put', 'c', '3');
    await expectOneState();
    expect(cluster.accusations()).toEqual([]);
  },
);

test("the manual's steps repair two voters that 0.13.0 bound wrongly", SLOW, async () => {
  using earlier = await buildRelease('0.13.0');
  await using cluster = await RealCluster.make();
  const { tangaroa, replace, embed, expectOneState } = stepsFor(cluster);
  const right = await Promise.all(cluster.nodes.map(embed));
  await using client = await cluster.client('writer', 120_000);
  const count = async () => (await client.propose('a')).text();
  const backup = () => tangaroa('backup', 'backup', '--key=admin');
  // The new nodes begin with a snapshot.
  for (const step of [count, backup, count, backup, count]) await step();
  for (const [old, id] of [
    ['node3', 'node5'],
    ['node4', 'node6'],
  ] as const) {
    await count();
    await replace(old, id);
    await cluster.spawn(id, undefined, [], earlier.program).ready;
    await within(right.find((node) => node.id === old)!.stopped, `${old} to leave`, 120_000);
  }
  expect(await cluster.run(['backup', 'backup', '--key=admin', '--timeout=1m'])).toMatchObject({
    code: 10,
  });

  const { text } = BLOCKS.find(
    (block) => block.place.includes('embedding') && block.text.includes('> machine'),
  )!;
  for (const id of ['node5', 'node6']) {
    await cluster.end('SIGTERM', id);
    await expect(embed(id)).rejects.toThrow('#if-a-node-runs-the-wrong-state-machine');
    execSync(text, { cwd: cluster.dataDirectory(id) });
    right.push(await embed(id));
  }
  expect(await count()).toBe('6');
  await expectOneState();
  await backup();
  await Promise.all(right.map((node) => node.stop()));
});
