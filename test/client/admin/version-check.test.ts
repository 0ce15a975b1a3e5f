/** A11: tests the check that precedes each signature of a switch, and its sending. */
import { describe, expect, test } from 'vitest';
import type { ChangeOptions } from '../../../src/client/admin/reconfigurer.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { ADMIN_KEY, CLIENT_KEY } from '../fake-cluster.ts';
import { ReconfigurableFakeCluster } from '../reconfigurable-cluster.ts';

const SWITCH = { type: 'set', machineVersion: 2 } as const;

function deploy(cluster: ReconfigurableFakeCluster, ...having: number[]): void {
  for (const [at, node] of cluster.nodes.entries())
    node.reported = having.includes(at + 1) ? { machineVersions: [1, 2] } : {};
}

/** Each way is prepared while all nodes have the version, and returns the step under test. */
async function stageOf(way: 'change' | 'prepare' | 'sign' | 'submit') {
  const cluster = new ReconfigurableFakeCluster(way === 'sign' ? { administrators: 2 } : {});
  cluster.steps = false;
  deploy(cluster, 1, 2, 3, 4);
  const client = cluster.client({ secretKey: ADMIN_KEY });
  const { text } = await cluster.until(client.prepareChange(SWITCH));
  const steps = {
    change: (options: ChangeOptions) => client.change(SWITCH, options).next(),
    prepare: (options: ChangeOptions) => client.prepareChange(SWITCH, options),
    sign: (options: ChangeOptions) =>
      cluster.client({ secretKey: CLIENT_KEY }).signChange(text, options),
    submit: (options: ChangeOptions) => client.submitChange(text, options).next(),
  };
  const attempt = (options: ChangeOptions = {}): Promise<string> =>
    cluster.until(
      steps[way](options).then(
        () => 'done',
        ({ code, message }: Error & { code: string }) => `${code}: ${message}`,
      ),
    );
  return { cluster, attempt };
}

describe.for(['change', 'prepare', 'sign', 'submit'] as const)('A11: %s', (way) => {
  test('needs the version on all members, and names those that lack it', async () => {
    const { cluster, attempt } = await stageOf(way);
    deploy(cluster, 1, 2, 4);
    expect(await attempt()).toMatch(/^incompatible: .*has it on n3; .*ignoreOldNodes: true/u);
    expect(cluster.nodes.flatMap(({ changes }) => changes)).toEqual([]);
    deploy(cluster, 1, 2, 3, 4);
    expect(await attempt()).toBe('done');
  });

  test('needs it on a quorum with ignoreOldNodes', async () => {
    const { cluster, attempt } = await stageOf(way);
    deploy(cluster, 1, 2);
    expect(await attempt({ ignoreOldNodes: true })).toMatch(/has it on n3 and n4\./u);
    deploy(cluster, 1, 2, 4);
    expect(await attempt({ ignoreOldNodes: true })).toBe('done');
  });
});

test('A11: a node that is down or repairs its log does not count', async () => {
  const { cluster, attempt } = await stageOf('prepare');
  cluster.node(3).role = 'repairing';
  expect(await attempt()).toContain('start or wait for n3;');
  cluster.mute(4);
  expect(await attempt({ ignoreOldNodes: true })).toContain('start or wait for n3 and n4.');
});

test('A11: during a change of voters, a quorum of the next voters must have it, too', async () => {
  const { cluster, attempt } = await stageOf('prepare');
  cluster.enter({ target: ['n3', 'n4'] as NodeId[] });
  deploy(cluster, 1, 2, 3);
  expect(await attempt({ ignoreOldNodes: true })).toContain('has it on n4.');
  deploy(cluster, 1, 3, 4);
  expect(await attempt({ ignoreOldNodes: true })).toBe('done');
});

test('A11: another change needs no report, and keeps the version', async () => {
  const { cluster, attempt } = await stageOf('change');
  await attempt();
  deploy(cluster);
  const client = cluster.client({ secretKey: ADMIN_KEY });
  await cluster.until(client.change({ type: 'set', deadAfterMs: 600_000 }).next());
  expect(cluster.present).toMatchObject({ epoch: 2, machineVersion: 2 });
});
