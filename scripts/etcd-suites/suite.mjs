/** Helpers for the test suites of other projects: commands that must succeed, and a new cluster. */
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { root, run } from '../lib/run.mjs';

/**
 * @typedef {object} Suite
 * @property {string} name
 * @property {RegExp} expected names of the tests that may fail. docs/etcd.md lists the differences from etcd
 * @property {(folder: string) => Promise<Outcome>} run in a folder of its own
 */

/** @typedef {{ passed: number, failed: string[] }} Outcome */

/** @typedef {{ endpoint: string, leader: string, pid: number }} Cluster `endpoint` is that of node1 or of a gateway: `host:port` */

/** How programs reach the cluster, and whether the values of all keys are sealed. */
export const suiteOptions = { usesGateway: false, seals: false };

const LAST_LINES = 15;
const main = join(root, 'dist/cli/main.js');

/**
 * @param {string} program
 * @param {readonly string[]} args
 * @param {Parameters<typeof run>[2]} options
 */
export async function runOrThrow(program, args, options) {
  const { status, output } = await run(program, args, options);
  if (status === 0) return output;
  const last = output.trimEnd().split('\n').slice(-LAST_LINES).join('\n');
  throw new Error(`${[program, ...args].join(' ')} failed with status ${status}:\n${last}`);
}

/**
 * Runs a new cluster of four nodes until `use` has finished.
 *
 * @template T
 * @param {string} folder
 * @param {(cluster: Cluster) => Promise<T>} use
 * @returns {Promise<T>}
 */
export async function withCluster(folder, use) {
  const data = join(folder, `cluster-${process.hrtime.bigint()}`);
  const stop = new AbortController();
  let printed = '';
  /** @type {(cluster: Cluster) => void} */
  let started = () => undefined;
  /** @type {Promise<Cluster>} */
  const ready = new Promise((resolve) => (started = resolve));
  const args = [main, 'dev', '--service', 'etcd', '--port', '0', '--dir', data];
  const ended = run(process.execPath, args, {
    stop: stop.signal,
    onOutput: (pid, text) => {
      printed += text;
      const leader = /; (\w+) leads/u.exec(printed)?.[1];
      const endpoint = /--endpoints=([^\s,]+)/u.exec(printed)?.[1];
      if (leader !== undefined && endpoint !== undefined) started({ endpoint, leader, pid });
    },
  });
  const died = ended.then(({ output }) => {
    throw new Error(`the cluster ended: ${output}`);
  });
  /** @param {Cluster} cluster */
  const serve = async (cluster) => {
    if (suiteOptions.seals) await sealAll(data);
    return suiteOptions.usesGateway
      ? withGateway(data, (endpoint) => use({ ...cluster, endpoint }))
      : use(cluster);
  };
  try {
    return await Promise.race([ready.then(serve), died]);
  } finally {
    stop.abort();
    died.catch(() => undefined);
    await ended;
  }
}

/**
 * Makes the cluster seal all values. The nodes then refuse plaintext, so a test would fail if any were written.
 *
 * @param {string} data the directory of the cluster
 */
async function sealAll(data) {
  const cluster = ['--cluster', data];
  await runOrThrow(process.execPath, [main, 'seal', 'new', '--all', ...cluster], {});
  await runOrThrow(process.execPath, [main, 'seal', 'values', '--all', ...cluster], {});
  // Nodes check for new sealing keys every second.
  await sleep(2_000);
}

/**
 * Runs a gateway to a cluster until `use` has finished.
 *
 * @template T
 * @param {string} data the directory of the cluster
 * @param {(endpoint: string) => Promise<T>} use
 * @returns {Promise<T>}
 */
async function withGateway(data, use) {
  const stop = new AbortController();
  let printed = '';
  /** @type {(endpoint: string) => void} */
  let started = () => undefined;
  /** @type {Promise<string>} */
  const ready = new Promise((resolve) => (started = resolve));
  const args = [main, 'gateway', '--cluster', data, '--key', 'writer', '--etcd', '0'];
  const ended = run(process.execPath, args, {
    stop: stop.signal,
    onOutput: (_, text) => {
      printed += text;
      const endpoint = /"address":"([^"]+)","code":"gateway-listening"/u.exec(printed)?.[1];
      if (endpoint !== undefined) started(endpoint);
    },
  });
  const died = ended.then(({ output }) => {
    throw new Error(`the gateway ended: ${output}`);
  });
  try {
    return await Promise.race([ready.then(use), died]);
  } finally {
    stop.abort();
    died.catch(() => undefined);
    await ended;
  }
}
