/**
 * Repeats each operation of a custom state machine alone, and shows that the check finds real leaks.
 *
 * @module-tag long
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { CUSTOM_MACHINE_OPCODES } from '../../src/base/node-codes.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { CUSTOM_NODE, failsWith, PATIENT, SoakCluster, type Operation } from './soak-cluster.ts';

const VALUE = 'v'.repeat(1_000);
const LOCAL = { consistency: 'local' } as const;

let cluster: SoakCluster;
let client: TangaroaClient;

beforeAll(async () => {
  cluster = await SoakCluster.make(1);
  cluster.spawn('node1', [cluster.files.dataDirectory('node1')], CUSTOM_NODE);
  client = await cluster.files.client('writer', PATIENT.timeoutMs);
  await client.propose(VALUE);
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

const BY_CODE: Record<keyof typeof CUSTOM_MACHINE_OPCODES, Operation['run']> = {
  command: () => client.propose(VALUE),
  query: () => client.read('get'),
};

test.for(
  Object.entries({
    ...BY_CODE,
    'a command that leaves its scan early': () => client.propose('scan'),
    'a query that leaves its scan early': () => client.read('scan'),
    'a rejected command': () => failsWith(client.propose('reject'), 'rejected'),
    'a command that throws': () => failsWith(client.propose('throw'), 'command-failed'),
    'a query that throws': () => failsWith(client.read('throw', LOCAL), 'command-failed'),
  }),
)('%s', async ([, run]) => {
  // With one caller, the client cannot batch its calls.
  expect(await cluster.findGrowth({ run, callers: 1 })).toEqual([]);
});

test.for(['heap', 'buffers', 'handles'])('the check finds a leak of %s', async (kind) => {
  const growth = await cluster.findGrowth({
    run: () => client.read(`leak-${kind}`, LOCAL),
    count: 20,
  });
  expect(growth).toContainEqual(expect.stringContaining(`${kind} of node1`));
});

test('the check finds a leak in the client', async () => {
  const kept: unknown[] = [];
  const run = async (): Promise<number> => kept.push(await client.read('get', LOCAL));
  expect(await cluster.findGrowth({ run, count: 10 })).toContainEqual(
    expect.stringContaining('buffers of the client'),
  );
});
