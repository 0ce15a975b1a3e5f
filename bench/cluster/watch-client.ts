/**
 * A process that holds watches on its own keys when its parent requests them. It fails if a watch ends unexpectedly.
 */
import { openClient, readCluster } from '../../src/library/index.ts';
import { serveParent } from '../../scripts/lib/processes/worker.ts';

export interface WatchClientRequest {
  type: 'write' | 'watch' | 'leave';
  home: string;
  keys: readonly string[];
}

type Client = ReturnType<typeof openClient>;

const WRITE_OPTIONS = { timeoutMs: 120_000 };

let watching: Client | null = null;

/** Uses the admin key, because the load generator uses the writers' keys. */
const open = async (home: string) => openClient(await readCluster(home, 'admin'));

async function write({ home, keys }: WatchClientRequest): Promise<void> {
  const client = await open(home);
  const puts = keys.map((key) => ({ type: 'put', key, value: 'quiet' }) as const);
  await client.transaction({ then: puts }, WRITE_OPTIONS);
  await client.close();
}

async function follow(
  client: Client,
  key: string,
  onFirst: (value: unknown) => void,
): Promise<void> {
  let answers = 0;
  try {
    for await (const answer of client.watch(key)) {
      if (++answers > 1) throw new Error(`${key} has changed, and nobody writes to it`);
      onFirst(answer);
    }
  } catch (error) {
    if (watching === client) throw error;
  }
}

/** Resolves when each watch has its first answer. */
async function watch({ home, keys }: WatchClientRequest): Promise<void> {
  if (watching !== null) return;
  const client = await open(home);
  watching = client;
  await Promise.all(keys.map((key) => new Promise((resolve) => void follow(client, key, resolve))));
}

async function leave(): Promise<void> {
  const client = watching;
  watching = null;
  await client?.close();
}

serveParent((request: WatchClientRequest) => ({ write, watch, leave })[request.type](request));
