/**
 * A10: starts new nodes with the key-value service, in clusters that have their own state machine.
 *
 * @module-tag long
 */
import { existsSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runCliProcess } from '../../../scripts/lib/cluster/real-cluster.ts';
import { PeerTraffic } from '../../../src/network/peer-traffic.ts';
import type { RunningNode } from '../../../src/server/node.ts';
import {
  BackupFixture,
  COUNTER_MACHINE,
  freeAddressFlags,
  NODE_NAMES,
} from '../../backup/backup-fixture.ts';
import { within } from '../../support/wait.ts';
import { listNewNode } from './joining.ts';

const RIGHT = { machine: COUNTER_MACHINE };
const PATIENT = { timeoutMs: 120_000 };
const OTHER_MACHINE = {
  code: 'other-machine',
  message: expect.stringContaining('voters run the state machine "counter-1"') as string,
};

let stage: BackupFixture;
beforeEach(async () => void (stage = await BackupFixture.make()));
afterEach(() => stage[Symbol.asyncDispose]());

/** The new node's directory is `old/joined`. */
const list = (name: string, ...change: string[]) =>
  listNewNode(
    (...args) => stage.do(...args),
    { cluster: stage.path('old'), directory: stage.path('old', 'joined'), name },
    ...change,
  );
const startJoined = async (options = {}) => (await stage.start('old', ['joined'], options))[0]!;
const runWrongly = () =>
  within(
    startJoined().then(({ stopped }) => stopped),
    'the node to stop',
  );

async function startCluster() {
  const nodes = await stage.start('old', NODE_NAMES, RIGHT);
  const client = await stage.client('old');
  const count = async () => (await client.propose('a', PATIENT)).text();
  await count();
  return { nodes, client, count };
}

async function expectSameState(node: RunningNode, other: RunningNode): Promise<void> {
  const stateOf = (of: RunningNode) => `${of.status().applied.index} ${of.status().stateDigest}`;
  await vi.waitFor(() => expect(stateOf(node)).toBe(stateOf(other)), 60_000);
}

test.each([
  ['a replacement', 'node5', ['replace', 'node4']],
  ['a further voter', 'node5', ['add']],
  ['a standby', 'node5', ['add', '--standby']],
  ['a node that lost its disk', 'node4', ['replace', 'node4']],
])('A10: %s stops without a vote, and the right program takes over', async (_, name, change) => {
  const { nodes, client, count } = await startCluster();
  if (name === 'node4') await stage.stop('old', [name]);
  await list(name, ...change);
  await expect(runWrongly()).rejects.toMatchObject(OTHER_MACHINE);
  await expect(startJoined()).rejects.toThrow('holds the log of the state machine "counter-1"');
  expect(await count()).toBe('2');
  expect(await client.configuration()).toMatchObject({ epoch: 1, voters: NODE_NAMES });

  const joined = await startJoined(RIGHT);
  await stage.do('change', 'show', '--wait=1m');
  expect(await count()).toBe('3');
  await expectSameState(joined, nodes[0]!);
});

test('A10: a voter that names another state machine stops no right node', async () => {
  await stage.start('old', ['node1'], { machine: { ...COUNTER_MACHINE, name: 'invented' } });
  const [honest] = await stage.start('old', NODE_NAMES.slice(1), RIGHT);
  await list('node5', 'replace', 'node4');
  const joined = await startJoined(RIGHT);
  await stage.do('change', 'show', '--wait=1m');
  await expect
    .poll(() => joined.status().links)
    .toContainEqual(expect.objectContaining({ peer: 'node1', connected: true }));
  await (await stage.client('old')).propose('a', PATIENT);
  await expectSameState(joined, honest!);
  expect(joined.status().state).toBe('running');
});

test('A10: late links stop a node that has installed a snapshot, and has the vote', async () => {
  const { client, count } = await startCluster();
  for (const name of ['first', 'second']) await stage.checkpoint(stage.path(name), count);
  const names = vi.spyOn(PeerTraffic.prototype, 'announceMachine').mockReturnValue();
  await list('node5', 'replace', 'node4');
  const wrong = await startJoined();
  await stage.do('change', 'show', '--wait=1m');
  expect(await count()).toBe('4');
  expect((await client.configuration()).voters).toContain('node5');
  expect(wrong.status().snapshots?.logFrom).toBeGreaterThan(1);

  names.mockRestore();
  await stage.stop('old', ['node1', 'node2']);
  const [honest] = await stage.start('old', ['node1', 'node2'], RIGHT);
  await expect(within(wrong.stopped, 'the node to stop')).rejects.toMatchObject(OTHER_MACHINE);
  const joined = await startJoined(RIGHT);
  // Every quorum now needs the vote and the answer of the new node.
  await stage.stop('old', ['node3']);
  expect(await count()).toBe('5');
  await expectSameState(joined, honest!);
});

test('A10: nodes of the etcd service name no state machine', async () => {
  await stage.do('init', stage.path('etcd'), '--service=etcd', ...(await freeAddressFlags()));
  const names = vi.spyOn(PeerTraffic.prototype, 'announceMachine');
  const [node] = await stage.start('etcd', NODE_NAMES.slice(0, 2));
  await expect.poll(() => node!.status().links.some(({ connected }) => connected)).toBe(true);
  expect(names).not.toHaveBeenCalled();
});

/** Kills its process once it has renamed a file to `DAMAGE`. */
const KILL_AFTER_MARKER = `import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
const { rename } = fs;
fs.rename = (from, to) => rename(from, to).then(() => to.endsWith('DAMAGE') && process.kill(process.pid, 9));
syncBuiltinESMExports();`;

test('A10: after a kill between the two writes, the right program never finds the wrong state', async () => {
  const { nodes, count } = await startCluster();
  await list('node5', 'add', '--standby');
  const names = vi.spyOn(PeerTraffic.prototype, 'announceMachine').mockReturnValue();
  const wrong = await startJoined();
  await count();
  await expect
    .poll(() => wrong.progress.applied)
    .toBeGreaterThanOrEqual(nodes[0]!.progress.applied);
  await wrong.stop();
  names.mockRestore();

  const directory = stage.path('old', 'joined');
  const start = (env = {}) => runCliProcess(['start', directory], { cwd: stage.cwd, env });
  const preload = `--import=data:text/javascript,${encodeURIComponent(KILL_AFTER_MARKER)}`;
  expect(await start({ NODE_OPTIONS: preload })).toMatchObject({ code: -1 });
  const files = ['state/DAMAGE', 'machine'].map((file) => `${directory}/${file}`);
  expect(files.map(existsSync)).toEqual([true, false]);
  await expect(startJoined(RIGHT)).rejects.toThrow('Start it with tangaroa start');

  expect(await start()).toMatchObject({ code: 8, err: OTHER_MACHINE.message });
  expect(readFileSync(files[1]!, 'utf8')).toBe('counter-1\n');
  await expectSameState(await startJoined(RIGHT), nodes[0]!);
});
