/**
 * Runs a test in network and mount namespaces of its own, with its own name servers, /etc/resolv.conf and /etc/hosts.
 * It changes nothing outside, and no traffic leaves it.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import type { TestContext } from 'vitest';
import { FaultyNameServer } from './name-server.ts';

const IS_INSIDE = 'TEST_PRIVATE_NETWORK';
/** With its own process ids, the namespace takes all its processes with it when it ends. */
const UNSHARE = ['--map-root-user', '--net', '--mount', '--pid', '--mount-proc', '--kill-child'];

export interface PrivateNetwork {
  /** The system asks them in this order. */
  readonly nameServers: readonly [FaultyNameServer, FaultyNameServer];
  /** The address of each name, for both servers. */
  readonly zone: Map<string, string>;
  /** Sets the lines that follow the name servers in /etc/resolv.conf. */
  readonly configureResolver: (lines: string) => void;
  /** Sets the lines that follow localhost in /etc/hosts. */
  readonly setHosts: (lines: string) => void;
}

/** Wraps the body of a test. The test starts another runner in the namespaces, in which `body` runs. */
export function inPrivateNetwork(
  body: (network: PrivateNetwork) => Promise<void>,
): (context: TestContext) => Promise<void> {
  if (IS_INSIDE in process.env) return () => runInside(body);
  return async ({ task, signal, skip }) => {
    skip(spawnSync('unshare', [...UNSHARE, 'ip', 'link']).status !== 0, 'no namespaces here');
    const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--config=test/vitest.config.ts'];
    const pattern = task.name.replaceAll(/[^\w ]/gu, '.');
    const args = [...UNSHARE, process.execPath, ...vitest, task.file.filepath, '-t', pattern];
    // Only the outer runner reports to the results file.
    const env = {
      ...process.env,
      TEST_RESULTS: undefined,
      NO_COLOR: '1',
      [IS_INSIDE]: '',
    };
    const { stdout } = await promisify(execFile)('unshare', args, {
      env,
      signal,
      killSignal: 'SIGKILL',
    });
    if (!/Tests +1 passed/u.test(stdout)) throw new Error(`the test did not run: ${stdout}`);
  };
}

async function runInside(body: (network: PrivateNetwork) => Promise<void>): Promise<void> {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-network-'));
  const replace = (name: string, start: string): ((lines: string) => void) => {
    const file = path.join(directory, name);
    writeFileSync(file, start);
    execFileSync('mount', ['--bind', file, `/etc/${name}`]);
    return (lines) => writeFileSync(file, `${start}${lines}\n`);
  };
  const zone = new Map<string, string>();
  await using first = await FaultyNameServer.open('127.0.0.53', zone);
  await using second = await FaultyNameServer.open('127.0.0.54', zone);
  try {
    await body({
      nameServers: [first, second],
      zone,
      configureResolver: replace('resolv.conf', 'nameserver 127.0.0.53\nnameserver 127.0.0.54\n'),
      setHosts: replace('hosts', '127.0.0.1 localhost\n'),
    });
  } finally {
    rmSync(directory, { recursive: true });
  }
}
