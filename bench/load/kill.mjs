/** Measures how writes suffer while nodes stop and return. Runs in the load's process, where the writes are. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { closedLoop } from './closed.mjs';
import { sourceOf } from './sources.mjs';
import { Window } from './window.mjs';

/** @typedef {import('../contract.mjs').Driver} Driver */
/** @typedef {{ processes: readonly import('../contract.mjs').Proc[], inFlight: number, valueBytes: number, afterMs: number }} KillTask */
/** @typedef {{ node: string, outageMs: number }} Killed */
/** @typedef {{ backMs: number, perSecond: number }} Return what was acknowledged until the node was back */

const LEADER_MS = 20_000;
const OUTAGE_MS = 60_000;
/** A node that was away may have to fetch a state of some gigabytes. */
export const CATCH_UP_MS = 600_000;
/** The longest wait for calm. Timeouts that one change of leader has doubled fall again after some ten seconds. */
export const CALM_MS = 120_000;
const POLL_MS = 50;
/** The longest wait for the answer of a node, which may be starting. */
export const ASK_MS = 250;
/**
 * After a kill, another put begins this often. etcd loses the puts that it forwards to a dead leader, and fails them
 * only after seven seconds, which is no part of its outage.
 */
const PROBE_MS = 20;

/**
 * Kills the leader of a calm cluster `afterMs` into a closed loop of writes. Waits for the acknowledgement of the first
 * write that was requested after the kill, because an earlier one proves nothing.
 *
 * @param {Driver} driver
 * @param {KillTask} task
 * @returns {Promise<Killed>}
 */
export async function killLeader(driver, { processes, afterMs, ...load }) {
  await calm(driver);
  let killedMs = Infinity;
  /** @type {(outageMs: number) => void} */
  let acknowledged = () => undefined;
  /** @type {Promise<number>} */
  const firstAfter = new Promise((resolve) => (acknowledged = resolve));
  const writes = keepWriting(driver, load, (sentMs) => {
    if (sentMs >= killedMs) acknowledged(performance.now() - killedMs);
  });
  /** @type {NodeJS.Timeout | undefined} */
  let probes;
  try {
    const { name, pid } = await findLeader(driver, processes);
    await sleep(afterMs);
    killedMs = performance.now();
    process.kill(pid, 'SIGKILL');
    probes = setInterval(() => void writes.once(0), PROBE_MS);
    const outageMs = await Promise.race([firstAfter, sleep(OUTAGE_MS, null, { ref: false })]);
    if (outageMs === null) throw new Error(`no write for ${OUTAGE_MS / 1000} s`);
    return { node: name, outageMs };
  } finally {
    clearInterval(probes);
    writes.stop();
  }
}

/**
 * Keeps puts in flight until `stop`. A put may be lost with its leader. Then the next one is tried.
 *
 * @param {Driver} driver
 * @param {Pick<KillTask, 'inFlight' | 'valueBytes'>} load
 * @param {(sentMs: number) => void} onAcknowledged
 */
export function keepWriting({ clients }, { inFlight, valueBytes }, onAcknowledged) {
  const source = sourceOf({ operation: 'put', valueBytes });
  const state = { isOver: false };
  /** @param {number} at */
  const once = async (at) => {
    const [call, client] = [source.next(), clients[at % clients.length]];
    if (call === null || client === undefined) throw new Error('no client, or no put');
    const sentMs = performance.now();
    await call(client).then(
      () => onAcknowledged(sentMs),
      () => sleep(PROBE_MS),
    );
  };
  /** @param {number} at */
  const loop = async (at) => {
    while (!state.isOver) await once(at);
  };
  for (let at = 0; at < inFlight; at++) void loop(at);
  return { once, stop: () => void (state.isOver = true) };
}

/** @param {Driver} driver @param {readonly import('../contract.mjs').Proc[]} processes */
export async function findLeader(driver, processes) {
  const untilMs = performance.now() + LEADER_MS;
  while (performance.now() < untilMs) {
    const named = Object.values(await driver.counts()).map(({ leader }) => leader);
    const leads = (/** @type {{ name: string }} */ { name }) =>
      named.filter((leader) => leader === name).length > processes.length / 2;
    const found = processes.find(leads);
    if (found !== undefined) return found;
    await sleep(POLL_MS);
  }
  throw new Error(`no majority agreed on a leader for ${LEADER_MS / 1000} s`);
}

/**
 * Waits until every node has its base timeouts again (S3). So each measured change of leader starts from the same
 * state.
 *
 * @param {Driver} driver
 */
async function calm(driver) {
  const untilMs = performance.now() + CALM_MS;
  for (;;) {
    const nodes = Object.values(await driver.counts(ASK_MS));
    if (nodes.length > 0 && nodes.every(({ backoff }) => backoff === 0)) return;
    if (performance.now() > untilMs)
      throw new Error(`timeouts were not back at their base within ${CALM_MS / 1000} s`);
    await sleep(POLL_MS);
  }
}

/**
 * Waits until the node has applied what any other node had applied at the time of the call.
 *
 * @param {Driver} driver @param {string} node
 */
export async function caughtUp(driver, node) {
  const startedMs = performance.now();
  let goal = 0;
  for (;;) {
    const { [node]: mine, ...others } = await driver.counts(ASK_MS);
    if (goal === 0) goal = Math.max(0, ...Object.values(others).map(({ applied }) => applied));
    const elapsedMs = performance.now() - startedMs;
    if (goal > 0 && mine !== undefined && mine.applied >= goal && mine.leader !== null)
      return elapsedMs;
    if (elapsedMs > CATCH_UP_MS)
      throw new Error(`${node} did not catch up within ${CATCH_UP_MS / 1000} s`);
    await sleep(POLL_MS);
  }
}

/**
 * Continues a load until a node that has just been started has caught up.
 *
 * @param {Driver} driver
 * @param {{ node: string, workload: import('../contract.mjs').Workload }} task
 * @returns {Promise<Return>}
 */
export async function untilBack(driver, { node, workload }) {
  const { loop, clients } = workload;
  if (loop.type !== 'closed') throw new Error('the load is a closed loop');
  const window = new Window(driver, []);
  window.begin();
  const source = sourceOf(workload);
  const done = closedLoop(driver.clients.slice(0, clients), source, loop.inFlight, window);
  try {
    const backMs = await caughtUp(driver, node);
    window.end();
    const { perSecond } = await window.result();
    return { backMs, perSecond };
  } finally {
    if (!window.isOver) window.end();
    await done;
  }
}
