/**
 * F7: a real voter returns over a link that `tc` limits.
 *
 * @module-tag long
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { IS_FULL_SIZE } from '../support/size.ts';
import { inPrivateNetwork } from './private-network.ts';

const [NEAR, FAR] = ['192.0.2.1', '192.0.2.2'];
const VOTER = 'node4';
const MBITS = 8;
const VALUE = randomBytes(100_000);
const WRITE_INTERVAL_MS = VALUE.length / (0.6 * 125 * MBITS);
const DOWN_MS = 3_000;

function run(command: string): void {
  const [program = '', ...args] = command.split(' ');
  execFileSync(program, args);
}

/** Makes a network namespace behind a limited link, and returns the flag with which `nsenter` enters it. */
async function makeFarHost(): Promise<string> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo && exec cat']);
  await once(holder.stdout, 'data');
  const host = `--net=/proc/${holder.pid}/ns/net`;
  run(`ip link add near up type veth peer name far netns ${holder.pid}`);
  run(`ip address add ${NEAR}/24 dev near`);
  run(`nsenter ${host} ip address add ${FAR}/24 dev far`);
  for (const device of ['lo', 'far']) run(`nsenter ${host} ip link set ${device} up`);
  run(`tc qdisc add dev near root tbf rate ${MBITS}mbit burst 32kb latency 50ms`);
  return host;
}

function startVoter(cluster: RealCluster, host: string): ChildProcess {
  const log = openSync(path.join(cluster.cwd, `${VOTER}.log`), 'a');
  const args = [host, process.execPath, CLI_MAIN_PATH, 'start', cluster.dataDirectory(VOTER)];
  return spawn('nsenter', args, { stdio: ['ignore', 'ignore', log] });
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

test(
  'F7: a restarted voter catches up while writes use 60 percent of its link',
  { timeout: 360_000 },
  inPrivateNetwork(async () => {
    const host = await makeFarHost();
    await using cluster = new RealCluster(mkdtempSync(path.join(tmpdir(), 'tangaroa-cluster-')));
    const addresses = [NEAR, NEAR, NEAR, FAR].map((ip, at) => `--address=${ip}:${7101 + at}`);
    expect(await cluster.run(['init', 'c', ...addresses])).toMatchObject({ code: 0 });
    await cluster.start('node1', 'node2', 'node3');
    await using client = await cluster.client('writer');
    await client.put('key', 'value');
    let voter = startVoter(cluster, host);
    await cluster.convergedDigests();
    const reportOf = async (id: string) => (await cluster.status()).reports.get(id as never);
    const before = await reportOf('node1');

    const puts: Promise<unknown>[] = [];
    const sinceMs = performance.now();
    const load = setInterval(() => {
      while (puts.length < (performance.now() - sinceMs) / WRITE_INTERVAL_MS)
        puts.push(client.put(`key ${puts.length % 100}`, VALUE));
    }, WRITE_INTERVAL_MS);
    const keepsUp = async (): Promise<boolean> => {
      const { committed } = await cluster.status();
      await sleep(1_000);
      return ((await reportOf(VOTER))?.applied.index ?? 0) >= committed;
    };
    try {
      await kill(voter);
      await sleep(DOWN_MS);
      voter = startVoter(cluster, host);
      await expect.poll(keepsUp, { timeout: 240_000 }).toBe(true);
      // A stall of the machine can cause an election. The simulator forbids one in every check (`under-writes.test.ts`).
      if (IS_FULL_SIZE) expect((await reportOf('node1'))!.core.term).toBe(before!.core.term);
    } finally {
      clearInterval(load);
      await Promise.all(puts);
      await kill(voter);
    }
    expect(cluster.accusations()).toEqual([]);
  }),
);
