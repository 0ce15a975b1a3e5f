/** Measures how writes suffer while nodes stop and return. Runs in the load's process, where the writes are. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Driver, Proc, Workload } from '../contract.ts';
import { closedLoop } from './closed.ts';
import { sourceOf } from './sources.ts';
import { Window } from './window.ts';

export interface KillTask {
  processes: readonly Proc[];
  inFlight: number;
  valueBytes: number;
  afterMs: number;
}

interface Killed {
  node: string;
  outageMs: number;
}

/** what was acknowledged until the node was back */
interface Return {
  backMs: number;
  perSecond: number;
}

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
 */
export async function killLeader(
  driver: Driver,
  { processes, afterMs, ...load }: KillTask,
): Promise<Killed> {
  await calm(driver);
  let killedMs = Infinity;
  let acknowledged: (outageMs: number) => void = () => undefined;
  const firstAfter = new Promise<number>((resolve) => (acknowledged = resolve));
  const writes = keepWriting(driver, load, (sentMs) => {
    if (sentMs >= killedMs) acknowledged(performance.now() - killedMs);
  });
  let probes: NodeJS.Timeout | undefined;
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

/** Keeps puts in flight until `stop`. A put may be lost with its leader. Then the next one is tried. */
export function keepWriting(
  { clients }: Driver,
  { inFlight, valueBytes }: Pick<KillTask, 'inFlight' | 'valueBytes'>,
  onAcknowledged: (sentMs: number) => void,
) {
  const source = sourceOf({ operation: 'put', valueBytes });
  const state = { isOver: false };
  const once = async (at: number) => {
    const [call, client] = [source.next(), clients[at % clients.length]];
    if (call === null || client === undefined) throw new Error('no client, or no put');
    const sentMs = performance.now();
    await call(client).then(
      () => onAcknowledged(sentMs),
      () => sleep(PROBE_MS),
    );
  };
  const loop = async (at: number) => {
    while (!state.isOver) await once(at);
  };
  for (let at = 0; at < inFlight; at++) void loop(at);
  return { once, stop: () => void (state.isOver = true) };
}

export async function findLeader(driver: Driver, processes: readonly Proc[]): Promise<Proc> {
  const untilMs = performance.now() + LEADER_MS;
  while (performance.now() < untilMs) {
    const named = Object.values(await driver.counts()).map(({ leader }) => leader);
    const leads = ({ name }: { name: string }) =>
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
 */
async function calm(driver: Driver): Promise<void> {
  const untilMs = performance.now() + CALM_MS;
  for (;;) {
    const nodes = Object.values(await driver.counts(ASK_MS));
    if (nodes.length > 0 && nodes.every(({ backoff }) => backoff === 0)) return;
    if (performance.now() > untilMs)
      throw new Error(`timeouts were not back at their base within ${CALM_MS / 1000} s`);
    await sleep(POLL_MS);
  }
}

/** Waits until the node has applied what any other node had applied at the time of the call. */
export async function caughtUp(driver: Driver, node: string): Promise<number> {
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

/** Continues a load until a node that has just been started has caught up. */
export async function untilBack(
  driver: Driver,
  { node, workload }: { node: string; workload: Workload },
): Promise<Return> {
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
