/**
 * Runs the commands of docs/operations.md one after another on a real cluster. Addresses and
 * directories are replaced by those of this one.
 *
 * @module-tag long
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, assert, beforeAll, expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { BLOCKS } from './blocks.ts';

const LIMIT_MS = 600_000;

let cluster: RealCluster;
/** The local addresses, by the addresses on the page. */
let addresses: ReadonlyMap<string, string>;

beforeAll(async () => {
  // Some steps need a cluster with the etcd service, and all others work with it, too.
  cluster = await RealCluster.make(4, ['--service', 'etcd', '--encrypted']);
  await cluster.start();
  const listed = cluster.genesis.configuration.members.map(({ address }) => address);
  const fresh = (await findFreePorts('127.0.0.1', 3)).map((port) => `127.0.0.1:${port}`);
  const pages = [1, 2, 3, 4, 5, 6].map((number) => `10.0.0.${number}:7101`);
  addresses = new Map(
    [...pages, '10.0.1.4:7101'].map((at, i) => [at, [...listed, ...fresh][i] ?? '']),
  );
});
afterEach(() => assert.deepEqual(cluster.accusations(), []));
afterAll(() => cluster[Symbol.asyncDispose]());

/** The node that was named last, which is the only one on its machine. */
let machine = '';

/** The command for this cluster: nodes are called node1 …, and the cluster's directory is `c`. */
function translated(line: string): string {
  machine = line.match(/\bn[1-6]\b/gu)?.at(-1) ?? machine;
  return line
    .replaceAll('/var/lib/tangaroa', `machines/${machine}`)
    .replace(/ +# .*$/u, '')
    .replaceAll(/10\.0\.\d\.\d:7101/gu, (address) => addresses.get(address) ?? address)
    .replaceAll(/\bn([1-6])\b/gu, 'node$1')
    .replaceAll(/\bcluster\//gu, 'c/');
}

/** Stops or deletes what the page says before a command. */
async function prepare(command: string): Promise<void> {
  if (command.startsWith('join machines/node3 --name')) {
    await cluster.end('SIGKILL', 'node3');
    rmSync(path.join(cluster.directory, 'node3'), { recursive: true });
  }
  if (command.startsWith('member move node4')) {
    await cluster.end('SIGTERM', 'node4');
    renameSync(path.join(cluster.directory, 'node4'), path.join(cluster.cwd, 'machines/node4'));
  }
}

async function type(line: string): Promise<void> {
  const shown = line.includes('FINGERPRINT')
    ? await cluster.run(['change', 'show', '--json'])
    : null;
  const { from = '' } = JSON.parse(shown?.out ?? '{}') as { readonly from?: string };
  const [program = '', ...words] = translated(line)
    .replace(/\S+FINGERPRINT/u, from)
    .split(/ +/u);
  expect(program).toBe('tangaroa');
  const [arrow, output] = words.at(-2)?.startsWith('>') ? words.splice(-2) : [];
  await prepare(words.join(' '));
  const { code, out, err } = await cluster.run(words, { env: { TANGAROA_TIMEOUT: '1m' } });
  expect(code, `${line}: ${err}`).toBe(0);
  if (output !== undefined)
    writeFileSync(path.join(cluster.cwd, output), out, { flag: arrow === '>>' ? 'a' : 'w' });
  // The page starts a node with systemd once it has the cluster's files.
  const [, directory = '', flag] = words;
  if (flag === '--from' && directory.startsWith('machines/'))
    await cluster.spawn(path.basename(directory), path.join(cluster.cwd, directory)).ready;
}

/** The page's commands in their order. Where it refers to the recipe for joining, the recipe is filled in. */
function commandsOfPage(): readonly string[] {
  const blocks = BLOCKS.filter(
    ({ place, language }) => place.startsWith('docs/operations.md') && language === 'sh',
  ).map(({ text }) => text.trim());
  const blockWith = (command: string): string =>
    blocks.find((block) => block.includes(command)) ?? expect.unreachable(`no ${command}`);
  const recipe = blockWith('member replace');
  const standby = blockWith('--standby');
  const joining = (number: number): string =>
    recipe.replaceAll(/\bn[25]\b/gu, `n${number}`).replace('10.0.0.5', `10.0.0.${number}`);
  const wait = 'tangaroa change show --wait 1h';
  const filledIn = new Map([
    [recipe, [recipe, wait, joining(3), wait].join('\n')],
    [standby, joining(6).replace(/^tangaroa member replace.*\n.*/mu, standby)],
  ]);
  // The further commands need a change that is under way, or several administrators.
  const runnable = blocks.slice(0, blocks.indexOf(blockWith('change cancel')));
  return [blockWith('tangaroa why'), ...runnable].flatMap((block) =>
    (filledIn.get(block) ?? block).split('\n'),
  );
}

async function nodesListed(): Promise<readonly string[]> {
  const { out } = await cluster.run(['member', 'list', '--json']);
  const { nodes } = JSON.parse(out) as { readonly nodes: readonly Record<string, unknown>[] };
  return nodes.map(({ id, standing, health }) => [id, standing, health].join(' '));
}

test('every command of the page works', { timeout: LIMIT_MS }, async () => {
  const lines = commandsOfPage();
  expect(lines.length).toBeGreaterThan(20);
  for (const line of lines) await type(line);
  // The others find the last node at its new address after a while.
  await expect
    .poll(nodesListed, { timeout: LIMIT_MS })
    .toEqual([
      'node1 voter up',
      'node3 voter up',
      'node4 voter up',
      'node5 voter up',
      'node6 standby up',
    ]);
  const { out } = await cluster.run(['client', 'list']);
  expect(out.match(/^node\d +\S+/gmu)?.join(' ')).toMatch(
    /^node1 +writer node3 +writer node4 +writer node5 +writer node6 +writer$/u,
  );
});
