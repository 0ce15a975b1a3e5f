/** A process that watches keys of its own, while its parent wants it to. It ends with an error if a watch ends. */
import { openClient, readCluster } from '../../dist/server/index.js';
import { serveParent } from './worker.mjs';

/** @typedef {{ type: 'write' | 'watch' | 'leave', home: string, keys: readonly string[] }} Request */
/** @typedef {ReturnType<typeof openClient>} Client */

const PATIENCE = { timeoutMs: 120_000 };

/** @type {Client | null} */
let watching = null;

/** The writers are the load, so this is another client. @param {string} home */
const open = async (home) => openClient(await readCluster(home, 'admin'));

/** @param {Request} request */
async function write({ home, keys }) {
  const client = await open(home);
  const puts = keys.map((key) => /** @type {const} */ ({ type: 'put', key, value: 'quiet' }));
  await client.transaction({ then: puts }, PATIENCE);
  await client.close();
}

/** @param {Client} client @param {string} key @param {(value: unknown) => void} onFirst */
async function follow(client, key, onFirst) {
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

/** Resolves when each watch has its first answer. @param {Request} request */
async function watch({ home, keys }) {
  if (watching !== null) return;
  const client = await open(home);
  watching = client;
  await Promise.all(keys.map((key) => new Promise((resolve) => void follow(client, key, resolve))));
}

async function leave() {
  const client = watching;
  watching = null;
  await client?.close();
}

serveParent((/** @type {Request} */ request) => ({ write, watch, leave })[request.type](request));
