/**
 * A10: tests the manual's repair of a wrongly bound node.
 *
 * @module-tag long
 */
import { execSync } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { startNode } from '../../src/library/index.ts';
import { PeerTraffic } from '../../src/network/peer-traffic.ts';
import { COUNTER_MACHINE } from '../backup/backup-fixture.ts';
import { BLOCKS } from '../docs/blocks.ts';
import { listNewNode } from '../server/machine/joining.ts';
import { within } from '../support/wait.ts';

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

test("the manual's steps repair two voters that were bound wrongly", SLOW, async () => {
  // A node that hears no names of state machines joins with any.
  const silence = vi.spyOn(PeerTraffic.prototype, 'announceMachine').mockReturnValue();
  onTestFinished(() => silence.mockRestore());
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
    await cluster.start(id);
    await within(right.find((node) => node.id === old)!.stopped, `${old} to leave`, 120_000);
  }
  expect(await cluster.run(['backup', 'backup', '--key=admin', '--timeout=1m'])).toMatchObject({
    code: 10,
  });

  silence.mockRestore();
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
