/**
 * Tests nodes that join, leave and return while clients write, with an operator's commands and copied files.
 *
 * @module-tag long
 */
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, assert, beforeAll, expect, test, vi } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { DEFAULT_NODE_NAMES, RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { sized } from '../support/size.ts';
import { until } from '../support/wait.ts';

const LIMIT_MS = 600_000;

const OLD = DEFAULT_NODE_NAMES;
const NEW = ['new1', 'new2', 'new3', 'new4'];

vi.setConfig({ testTimeout: LIMIT_MS });

let cluster: RealCluster;
let addresses: ReadonlyMap<string, string>;

beforeAll(async () => {
  cluster = await RealCluster.make();
  await cluster.start();
  const ports = await findFreePorts('127.0.0.1', NEW.length);
  addresses = new Map([
    ...cluster.genesis.configuration.members.map(({ id, address }) => [id, address] as const),
    ...NEW.map((id, at) => [id, `127.0.0.1:${ports[at]}`] as const),
  ]);
});
afterEach(() => assert.deepEqual(cluster.accusations(), []));
afterAll(() => cluster[Symbol.asyncDispose]());

/** Runs a command that must succeed, and returns its output. The host may be busy. */
async function run(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await cluster.run(args, { env: { TANGAROA_TIMEOUT: '1m' } });
  if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${err}`);
  return out;
}

const file = (name: string): string => path.join(cluster.cwd, name);

/** A new node asks to join; its request is in `<directory>.json`. */
async function ask(directory: string, id: string): Promise<string> {
  const request = file(`${directory}.json`);
  const address = addresses.get(id) ?? '';
  writeFileSync(request, await run('join', file(directory), '--name', id, '--address', address));
  return request;
}

async function startNew(directory: string, id: string): Promise<void> {
  for (const name of ['genesis.json', 'epochs.json'])
    copyFileSync(path.join(cluster.directory, name), path.join(file(directory), name));
  await cluster.spawn(id, file(directory)).ready;
}

/** Replaces a node: the new one joins, and the old one stops automatically. */
async function replace(old: string, id: string, directory = id): Promise<void> {
  await run('member', 'replace', old, await ask(directory, id), '--wait', '0');
  await startNew(directory, id);
  await run('change', 'show', '--wait', '2m');
  expect(await cluster.exited(old)).toEqual({ code: 0, signal: null });
  expect(cluster.log(old)).toMatch(new RegExp(`${old} was removed in epoch \\d+ by admin`, 'u'));
}

async function members(): Promise<string> {
  const { nodes } = JSON.parse(await run('member', 'list', '--json')) as {
    readonly nodes: readonly { readonly id: string }[];
  };
  return nodes.map(({ id }) => id).join();
}

test('after a key rotation, the old key is erased, and the node starts with the new one', async () => {
  const keyFile = file('c/node2/node.key');
  const before = readFileSync(keyFile, 'utf8');
  const out = await run('member', 'rotate-key', 'node2');
  const [, key] = /node2 has the key ([0-9a-f]{16})\n$/u.exec(out) ?? [];
  // `waitFor` also repeats a failed read: the switch takes two renames, and between them the file does not exist.
  await vi.waitFor(() => expect(readFileSync(keyFile, 'utf8')).not.toBe(before), LIMIT_MS);
  await until(() => !existsSync(file('c/node2/node.old.key')));
  const shown = await cluster.run(['keys', 'show', keyFile]);
  expect(shown.out).toMatch(new RegExp(`publicKey: +${key}`, 'u'));
  await cluster.end('SIGKILL', 'node2', 'node3');
  await cluster.start('node2');
  await run('put', 'after', 'rotation');
  await cluster.start('node3');
});

test('M7: nodes with a snapshot, which send a Checkpoint in each new epoch, rotate their keys in turn', async () => {
  await run('backup', file('backup'));
  for (const id of OLD) await run('member', 'rotate-key', id);
  expect(cluster.accusations()).toEqual([]);
});

test("a cluster's only node moves to an address at which it does not answer yet, with a warning", async () => {
  await using single = await RealCluster.make(1);
  await single.start();
  const address = `127.0.0.1:${(await findFreePorts('127.0.0.1', 1))[0]}`;
  const { code, err } = await single.run(['member', 'move', 'node1', address]);
  expect([code, err]).toEqual([0, expect.stringContaining('warning: node1 is the only voter')]);
  await single.end('SIGTERM');
  await single.start();
  expect(single.log('node1')).toContain(`node node1 listens on ${address}`);
  expect((await single.run(['put', 'moved', 'yes'])).code).toBe(0);
});

test('a running node with a new address listens there from its next start on', async () => {
  const [port] = await findFreePorts('127.0.0.1', 1);
  const address = `127.0.0.1:${port}`;
  const [, epoch] = /^epoch (\d+): /u.exec(await run('member', 'move', 'node3', address)) ?? [];
  await until(() => cluster.log('node3').includes(`entered epoch ${epoch} `));
  await cluster.end('SIGTERM', 'node3');
  await cluster.start('node3');
  expect(cluster.log('node3')).toContain(`node node3 listens on ${address}`);
});

test('a change whose new node died can be cancelled, and writes continue throughout', async () => {
  await run('member', 'add', await ask('lost', 'new1'), '--wait', '0');
  await startNew('lost', 'new1');
  await cluster.end('SIGKILL', 'new1');
  await run('put', 'joint', 'yes');
  const shown = await cluster.run(['change', 'show']);
  expect(shown.out).toMatch(/\nnew1.*: it does not answer/u);
  expect(shown.err).toContain('new1 may start: copy ');
  expect(await run('change', 'cancel')).toContain('the voters stay: node1, node2, node3 and node4');
  await run('put', 'cancelled', 'yes');
});

test('a node that lost its disk returns under its name with a new key', async () => {
  await cluster.end('SIGKILL', 'node4');
  await run('member', 'replace', 'node4', await ask('disk', 'node4'), '--wait', '0');
  await startNew('disk', 'node4');
  expect(await run('change', 'show', '--wait', '2m')).toContain('node4 has the key');
  await cluster.end('SIGKILL', 'node1');
  await run('put', 'returned', 'yes');
  await cluster.start('node1');
});

test('four nodes are replaced by new ones, and back, under load, and each acknowledged write exists once', async () => {
  await using client = await cluster.client('writer', LIMIT_MS);
  let [acknowledged, isMoving] = [0n, true];
  const worker = async (): Promise<void> => {
    while (isMoving) {
      await client.increment('visits');
      acknowledged++;
      // Each new node replays all earlier writes, so a full load takes minutes.
      await sleep(sized(500, 0));
    }
  };
  const load = Promise.all(Array.from({ length: 8 }, worker));
  try {
    for (const [at, id] of NEW.entries()) await replace(OLD[at] ?? '', id);
    expect(await members()).toBe(NEW.join());
    // They return to their known addresses, with new keys.
    for (const [at, id] of OLD.entries()) await replace(NEW[at] ?? '', id, `${id}-again`);
    expect(await members()).toBe(OLD.join());
  } finally {
    isMoving = false;
    await load;
  }
  expect(acknowledged).toBeGreaterThan(0n);
  expect((await client.get('visits')).value).toBe(acknowledged);

  // This client has only the genesis document, whose keys are all gone.
  await using sleeper = await cluster.client('reader', LIMIT_MS);
  expect((await sleeper.get('visits')).value).toBe(acknowledged);
  expect(sleeper.known).toEqual(client.known);
  expect(sleeper.known.epoch).toBeGreaterThanOrEqual(16);

  const again = await cluster.run(['start', 'c/node1']);
  expect(again.code).toBe(9);
  expect(again.err).toMatch(
    /c\/node1: node1 was removed in epoch \d+ by admin, and its key is erased\./u,
  );
});
