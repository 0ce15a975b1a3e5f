/**
 * Tests the data that clusters of four nodes of 0.17.0 left: one node's directory of each kind, without its keys.
 *
 * - `key-value` has five epochs and a truncated log, and was killed. Its records come from Debian's package list.
 * - `etcd` has 11 keys, which `etcd.jsonl` lists with their revisions.
 * - `founded` was founded from requests. It has encrypted links, and sealed values below `acme/`.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';

/** The SHA-256 of what `tangaroa export` of 0.17.0 printed for the key-value cluster. */
const EXPORT_DIGEST = '373d6d56e8785c01480880e128f664a600502455e1e23bee7a5bf5b90396007c';

function unpack(): RealCluster {
  const cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-release-'));
  const archive = path.join(REPO_ROOT, 'test/fixtures/releases/31cfe57-four.tgz');
  execFileSync('tar', ['-xzf', archive, '--strip-components=1', '-C', cwd]);
  return new RealCluster(cwd, ['solo']);
}

/** Restores `source` as a cluster of one node, and starts it. */
async function restore(cluster: RealCluster, source: string, old: string, flags: string[] = []) {
  const [port] = await findFreePorts('127.0.0.1', 1);
  const { code, err } = await cluster.run([
    'restore',
    source,
    '--to=c',
    `--cluster=${old}`,
    `--address=solo=127.0.0.1:${port}`,
    '--allow-faults=0',
    // One log of four.
    '--allow-loss',
    '--administrators=1',
    '--client=owner:admin',
  ]);
  expect(code, err).toBe(0);
  await cluster.spawn('solo', undefined, flags).ready;
}

test.for(['key-value', 'etcd', 'founded'])('the log of %s replays to its state', async (kind) => {
  await using cluster = unpack();
  const { code, out } = await cluster.run(['audit', kind, `--cluster=${kind}`]);
  expect([code, out]).toEqual([0, expect.stringContaining('matches a replay of the log')]);
});

test('the key-value log has every record', async () => {
  await using cluster = unpack();
  await restore(cluster, 'key-value', 'key-value');
  const { out } = await cluster.run(['export', '--key=owner']);
  // The counter was incremented five times between that export and the kill.
  const late = '{"key":"late","counter":"5"}\n';
  expect(out).toContain(late);
  expect(createHash('sha256').update(out.replace(late, '')).digest('hex')).toBe(EXPORT_DIGEST);
});

test('the etcd backup has every key, with its revisions', async () => {
  await using cluster = unpack();
  const [port] = await findFreePorts('127.0.0.1', 1);
  await restore(cluster, 'etcd-backup', 'etcd', [`--etcd=${port}`]);
  const body = JSON.stringify({ key: 'AA==', range_end: 'AA==' });
  const answer = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, { method: 'POST', body });
  const { kvs } = (await answer.json()) as { kvs: readonly Record<string, string>[] };
  const lines = readFileSync(path.join(cluster.cwd, 'etcd.jsonl'), 'utf8').trim().split('\n');
  const summaryOf = (row: Record<string, unknown>): string =>
    ['key', 'value', 'create_revision', 'mod_revision', 'version'].map((name) => row[name]).join();
  expect(kvs.map(summaryOf)).toEqual(
    lines.map((line) => summaryOf(JSON.parse(line) as Record<string, unknown>)),
  );
});

test('the backup of the founded cluster has its plain and its sealed values', async () => {
  await using cluster = unpack();
  const { out } = await cluster.run(['export', '--backup=founded-backup', '--cluster=founded']);
  expect(out.match(/^\{"key":"acme\/\d"/gmu)).toHaveLength(5);
  expect(out).toContain('{"key":"open/5","value":"value 5"}');
  expect(out).not.toContain('secret');
});
