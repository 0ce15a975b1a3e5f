/**
 * A cluster that runs elsewhere, as a subject (`--cluster`). It may hold other data. So each round writes only below a
 * new prefix, and then deletes the keys below it.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pluralize } from '../../src/base/text.ts';
import { toHex } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { mayAccess, prefixInterval } from '../../src/base/role.ts';
import {
  openClient,
  readCluster,
  type ClusterConfiguration,
  type TangaroaClient,
} from '../../src/library/index.ts';
import { deriveKeyPair } from '../../src/platform/native-crypto.ts';
import { clientKeyFile, listClientKeyNames, readKeyFile } from '../../src/storage/key-files.ts';
import type { BenchSubject, RunningCluster } from '../contract.ts';
import { messageOf } from '../../scripts/lib/flags.ts';
import type { TangaroaTarget } from '../load/drivers/tangaroa.ts';
import { parseSubject } from './subjects.ts';
import { TANGAROA_DRIVER } from './tangaroa.ts';

const PREFIX = 'tangaroa-bench/';
const ANSWER_TIMEOUT_MS = 10_000;
/** Time for the last requests of the killed load generator to commit. */
const LAST_REQUESTS_MS = 500;

/** Keys of the benchmark remain in the cluster. This is reported even after Ctrl-C. */
export class CleanupError extends Error {}

/** The names of the directory's client keys that may write below the prefix. An `admin` is the last resort. */
async function writingKeys(
  directory: string,
  names: readonly string[],
  { clients }: ClusterConfiguration,
): Promise<string[]> {
  const roles = new Map(clients.map(({ publicKey, role }) => [toHex(publicKey), role]));
  const found = { writer: [] as string[], admin: [] as string[] };
  for (const name of names) {
    const { secretKey } = await readKeyFile(clientKeyFile(directory, name), 'client');
    const role = roles.get(toHex(deriveKeyPair(secretKey).publicKey));
    if (role !== undefined && mayAccess(role, 'write', prefixInterval(PREFIX)))
      found[role === 'admin' ? 'admin' : 'writer'].push(name);
  }
  return found.writer.length > 0 ? found.writer : found.admin;
}

/** Deletes all keys below the prefix, until a scan finds none. */
async function deleteKeys(client: TangaroaClient, prefix: string): Promise<void> {
  let start: Uint8Array | undefined;
  for (let isDone = false; !isDone;) {
    const { items, next } = await client.scanPage(
      { prefix, start },
      { timeoutMs: ANSWER_TIMEOUT_MS },
    );
    await Promise.all(items.map(({ key }) => client.delete(key)));
    isDone = start === undefined && next === null && items.length === 0;
    start = next ?? undefined;
  }
}

async function attach(target: TangaroaTarget & { prefix: string }): Promise<RunningCluster> {
  const { directory, keyNames, prefix } = target;
  const open = async () => openClient(await readCluster(directory, keyNames[0]));
  {
    await using client = await open();
    await client.get(prefix, { timeoutMs: ANSWER_TIMEOUT_MS });
  }
  return {
    driver: TANGAROA_DRIVER.href,
    target,
    processes: () => [],
    loopDelays: () => Promise.resolve({}),
    failure: new Promise(() => undefined),
    expectKill: () => undefined,
    restart: () => Promise.reject(new Error('the benchmark cannot restart the nodes of --cluster')),
    async stop() {
      await sleep(LAST_REQUESTS_MS);
      try {
        await using client = await open();
        await deleteKeys(client, prefix);
      } catch (error) {
        throw new CleanupError(
          `could not delete the keys below ${prefix} in the cluster of ${directory} (${messageOf(error)}): delete them yourself`,
        );
      }
    },
  };
}

async function describeCluster(directory: string) {
  if (!existsSync(directory)) throw new Error('there is no such directory');
  const names = await listClientKeyNames(directory);
  if (names.length === 0)
    throw new Error('it has no client keys: name a directory that tangaroa init or join has made');
  const options = await readCluster(directory, names[0]);
  const { protocol, service = 'key-value' } = options.genesis.document;
  if (service !== 'key-value')
    throw new Error(`it runs the service ${service}, and the benchmark needs the key-value store`);
  await using client = openClient(options);
  const configuration = await client.configuration({ timeoutMs: ANSWER_TIMEOUT_MS });
  const keyNames = await writingKeys(directory, names, configuration);
  if (keyNames.length === 0)
    throw new Error(
      `none of its client keys may write below ${PREFIX}: add one with tangaroa client add bench --role writer:${PREFIX}`,
    );
  const isEncrypted = configuration.encrypted || options.tls !== undefined;
  return { id: `${protocol}:${configuration.voters.length}`, keyNames, isEncrypted };
}

/** Asks the cluster for its configuration. Throws a `RangeError` if the benchmark cannot use it. */
export async function externalSubject(directory: string): Promise<BenchSubject> {
  const { id, keyNames, isEncrypted } = await describeCluster(directory).catch((error: unknown) => {
    throw new RangeError(`--cluster ${directory}: ${messageOf(error)}`, { cause: error });
  });
  const { label, nodes } = parseSubject(id);
  return {
    id: `${id}:${directory}`,
    label: `${label} (${directory})`,
    nodes,
    isExternal: true,
    isEncrypted,
    start: async (_directory, _nodes, { clientKeys, log, note }) => {
      if (clientKeys > keyNames.length * limits.connectionsPerClientMax)
        throw new Error(
          `${clientKeys} clients need more client keys, because each allows ${limits.connectionsPerClientMax} connections: add some with tangaroa client add NAME --role writer:${PREFIX}`,
        );
      const prefix = `${PREFIX}${randomBytes(4).toString('hex')}/`;
      if (clientKeys > keyNames.length)
        note(
          `${directory}: up to ${clientKeys} clients shared ${pluralize(keyNames.length, 'key')}, and the nodes limit the rate of each key`,
        );
      log(`${directory}: this round writes below ${prefix}`);
      return await attach({ directory, keyNames, prefix });
    },
  };
}
