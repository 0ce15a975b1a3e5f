/** A process that watches keys of its own, while its parent wants it to. It ends with an error if a watch ends. */
import { openClient, readCluster } from '../../src/server/index.ts';
import { serveParent } from './worker.ts';

export interface Request {
  type: 'write' | 'watch' | 'leave';
  home: string;
  keys: readonly string[];
}

type Client = ReturnType<typeof openClient>;

const PATIENCE = { timeoutMs: 120_000 };

let watching: Client | null = null;

/** The writers are the load, so this is another client. */
const open = async (home: string) => openClient(await readCluster(home, 'admin'));

async function write({ home, keys }: Request): Promise<void> {
  const client = await open(home);
  const puts = keys.map((key) => ({ type: 'put', key, value: 'quiet' }) as const);
  await client.transaction({ then: puts }, PATIENCE);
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
async function watch({ home, keys }: Request): Promise<void> {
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

serveParent((request: Request) => ({ write, watch, leave })[request.type](request));
