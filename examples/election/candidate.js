/** One of several processes, of which only the leader works: `node examples/election/candidate.js NAME [FOLDER]`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { openClient, readCluster, TangaroaError } from 'tangaroa';

const LEADER = 'locks/leader';
/** The shortest TTL, so that you need not wait for a takeover. A real service keeps the default. */
const TTL_MS = 5_000;
const JOB_MS = 1_000;

/** @param {string} message @returns {never} */
function fail(message) {
  console.error(message);
  process.exit(1);
}

const [name, folder = 'data/election'] = process.argv.slice(2);
if (!name) fail('usage: candidate.js NAME [FOLDER]');
const cluster = await readCluster(folder, 'writer').catch(({ message }) => fail(message));
const client = openClient(cluster);

const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());

async function showLeaders() {
  let shown;
  for await (const answer of client.watch(LEADER, { signal: stop.signal })) {
    const leader = answer.text() ?? 'nobody';
    // The watch also yields at each renewal.
    if (leader !== shown) console.log(`${leader} leads`);
    shown = leader;
  }
}

/** @param {import('tangaroa').Lock} lock */
async function work(lock) {
  while (!lock.signal.aborted && !stop.signal.aborted) {
    await sleep(JOB_MS);
    // This process may have been paused since it read the signal. Only the guard keeps a former leader from writing.
    const { results } = await client.transaction(
      { if: [lock.guard], then: [{ type: 'increment', key: 'jobs', by: 1 }] },
      { signal: lock.signal },
    );
    if (results[0]?.type !== 'increment') return;
    console.log(`${name} finished job ${results[0].value}`);
  }
}

async function campaign() {
  const lock = await client.lock(LEADER, { value: name, ttlMs: TTL_MS, signal: stop.signal });
  try {
    await work(lock);
  } finally {
    console.log(`${name} ${stop.signal.aborted ? 'resigns' : 'lost the lead'}`);
    await lock.release();
  }
}

/** Repeats a task until Ctrl-C, also after an outage or a lost lock. @param {() => Promise<void>} task */
async function repeat(task) {
  while (!stop.signal.aborted)
    try {
      await task();
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      if (error.code === 'aborted') continue;
      if (!error.retryable && error.code !== 'lock-lost') fail(error.message);
      console.error(error.message);
      await sleep(JOB_MS);
    }
}

await Promise.all([repeat(showLeaders), repeat(campaign)]);
await client.close();
