/**
 * Loaded with `--import` into each thread of a process under test. It reports what the threads retain, and advances
 * their clocks.
 */
import process from 'node:process';
import nodeTimers from 'node:timers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BroadcastChannel, isMainThread, threadId } from 'node:worker_threads';
import { measureRetained, SMALL_CACHES } from './retained.mjs';

/** @typedef {{ readonly type: 'measure' } | { readonly type: 'advance', readonly ms: number }} ProbeRequest */

/** @type {(name: string) => Promise<Record<string, object>>} */
const load = (name) => import(new URL(`../../dist/${name}.js`, import.meta.url).href);
const { ENTRY_CACHE_LIMITS = {} } = await load('consensus/raft/log');
const { limits = {} } = await load('base/limits');
Object.assign(ENTRY_CACHE_LIMITS, { entriesMax: 8 });
Object.assign(limits, SMALL_CACHES);

/** Replaces the clocks and timers by ones that can jump ahead. Returns the function that makes them jump, and counts the due timers. */
function simulateTime() {
  let aheadMs = 0;
  const [monotonicMs, wallMs] = [performance.now.bind(performance), Date.now];
  performance.now = () => monotonicMs() + aheadMs;
  Date.now = () => wallMs() + aheadMs;
  /** @type {Map<NodeJS.Timeout, { dueMs: number, fire: () => void }>} */
  const timers = new Map();
  const { setTimeout: after, setInterval: every, clearTimeout: cancel } = globalThis;
  /** @param {NodeJS.Timeout} timer */
  const clear = (timer) => {
    timers.delete(timer);
    cancel(timer);
  };
  /** @param {boolean} repeats */
  const start =
    (repeats) =>
    (
      /** @type {(...args: unknown[]) => void} */ callback,
      ms = 0,
      /** @type {unknown[]} */ ...args
    ) => {
      const fire = () => {
        if (repeats) timers.set(timer, { dueMs: performance.now() + ms, fire });
        else clear(timer);
        callback(...args);
      };
      const timer = (repeats ? every : after)(fire, ms);
      timers.set(timer, { dueMs: performance.now() + ms, fire });
      return timer;
    };
  const simulated = {
    setTimeout: start(false),
    setInterval: start(true),
    clearTimeout: clear,
    clearInterval: clear,
  };
  // The product takes its timers from the module when it is loaded.
  for (const owner of [globalThis, nodeTimers]) Object.assign(owner, simulated);
  return async (/** @type {number} */ ms) => {
    aheadMs += ms;
    const due = [...timers].filter(([, { dueMs }]) => dueMs <= performance.now());
    for (const [timer, { fire }] of due) if (timers.has(timer)) fire();
    // Lets the thread send what the timers have produced.
    await nextTurn();
    await nextTurn();
    return due.length;
  };
}

const advance = process.env['SOAK_SIMULATES_TIME'] === '1' ? simulateTime() : null;

/** @param {ProbeRequest} request */
async function serve(request) {
  return request.type === 'measure' ? measureRetained() : advance?.(request.ms);
}

const channel = new BroadcastChannel('soak');
channel.unref();

if (isMainThread) {
  /** The resolver of each worker thread's next answer. @type {Map<number, (answer: unknown) => void>} */
  const workers = new Map();
  channel.onmessage = (/** @type {{ data: { from: number, answer: unknown } }} */ { data }) => {
    const { from, answer } = data;
    workers.get(from)?.(answer);
    workers.set(from, () => undefined);
  };
  process.on('message', (/** @type {ProbeRequest} */ request) => {
    const others = [...workers.keys()].map((id) => new Promise((done) => workers.set(id, done)));
    channel.postMessage(request);
    void Promise.all([serve(request), ...others]).then((answers) => process.send?.(answers));
  });
  process.on('disconnect', () => process.exit(1));
} else {
  channel.onmessage = (/** @type {{ data: ProbeRequest | { from: number } }} */ { data }) => {
    if ('type' in data)
      void serve(data).then((answer) => channel.postMessage({ from: threadId, answer }));
  };
  channel.postMessage({ from: threadId });
}
