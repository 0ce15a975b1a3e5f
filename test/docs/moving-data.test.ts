/**
 * Runs the manual's recipes that copy the data of a real etcd, and that delete a prefix.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { startEtcd } from '../../bench/cluster/etcd.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { BLOCKS } from './blocks.ts';

const WAIT = { timeout: 60_000, interval: 500 };

const recipe = (words: string): string => BLOCKS.find(({ text }) => text.includes(words))!.text;

function shellOf({ cwd }: RealCluster, profile: string): (script: string) => Promise<string> {
  return async (script) =>
    (await promisify(execFile)('bash', ['-ec', `${profile}\n${script}`], { cwd })).stdout;
}

test('the data of etcd moves in, without leases and revisions', async ({ skip }) => {
  skip(findTool('etcd') === null || findTool('etcdctl') === null, 'needs etcd and etcdctl');
  await using cluster = await RealCluster.make(1, ['--service', 'etcd']);
  const [port] = await findFreePorts('127.0.0.1', 1);
  await cluster.spawn('node1', undefined, ['--etcd', `${port}`]).ready;
  const children = new ProcessSupervisor(new AbortController().signal);
  await using _ = { [Symbol.asyncDispose]: () => children.end() };
  const { target } = await startEtcd(cluster.cwd, 1, { children } as never);
  const [{ url }] = (target as { endpoints: [{ url: string }] }).endpoints;
  const profile = `OLD=${url} NEW=127.0.0.1:${port}
    old() { etcdctl --endpoints=$OLD "$@"; }; new() { etcdctl --endpoints=$NEW "$@"; }`;
  const type = shellOf(cluster, profile);
  const compare = (): Promise<string> => type(recipe('cmp old.txt')).catch(() => 'different');

  await expect.poll(() => type('old put kept 0'), WAIT).toBe('OK\n');
  await type(`old put kept 1; old put deleted 1; old put changed 1; old put empty ''
    head -c 1048576 /dev/urandom | old put $'\\xff binary'
    old put lock me --lease=$(old lease grant 600 | cut -d' ' -f2)`);
  expect(await compare()).toBe('different');
  children.spawn('mirror', 'bash', ['-c', `${profile}\nexec ${recipe('make-mirror')}`], {
    logFile: path.join(cluster.cwd, 'mirror.log'),
  });
  await expect.poll(compare, WAIT).toBe('equal\n');
  expect(await type('new get lock -w fields')).toContain('"Lease" : 0\n');
  expect(await type('new get kept -w fields')).toContain('"Version" : 1\n');

  await type(`old del deleted; old put changed 2\n${recipe('lease revoke')}`);
  await expect.poll(compare, WAIT).toBe('equal\n');
  expect(await type('new get a z')).toBe('changed\n2\nempty\n\nkept\n1\n');
  await type('new put kept 2');
  expect(await compare()).toBe('different');
});

test('a prefix is deleted, whatever its keys are', async ({ skip }) => {
  skip(findTool('jq') === null, 'needs jq');
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  const type = shellOf(
    cluster,
    `tangaroa() { '${process.execPath}' '${CLI_MAIN_PATH}' "$@" --cluster '${cluster.directory}' --timeout 1m; }`,
  );
  const keys = [
    { key: 'fruits' },
    { keyHex: `${Buffer.from('fruit/').toString('hex')}ff00` },
    ...Array.from({ length: 130 }, (_, at) => ({ key: `fruit/${at} "%s\\\n` })),
  ];
  const lines = keys.map((key) => `${JSON.stringify({ ...key, value: '1' })}\n`);
  writeFileSync(path.join(cluster.cwd, 'records.jsonl'), lines.join(''));
  await type(`tangaroa import records.jsonl\n${recipe('type: "delete", key')}`);
  expect(await type('tangaroa export')).toBe(lines[0]);
});
