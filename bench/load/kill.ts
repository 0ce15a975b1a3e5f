/** Measures write outages while nodes stop and restart. It runs in the load generator, which sends the writes. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterProcess, LoadDriver, Workload } from '../contract.ts';
import { closedLoopWorkload } from '../workloads.ts';
import { runClosedLoop } from './closed.ts';
import { makeOperationSource } from './sources.ts';
import { MeasurementWindow } from './window.ts';

export interface KillLeaderTask {
  /** A stopped leader hangs: its connections stay open. It continues when the outage has ended. */
  signal: 'SIGKILL' | 'SIGSTOP';
  processes: readonly ClusterProcess[];
  inFlight: number;
  valueBytes: number;
  afterMs: number;
}

const LEADER_MS = 20_000;
const OUTAGE_MS = 60_000;
/** A node that was away may have to fetch a state of some gigabytes. */
export const CATCH_UP_TIMEOUT_MS = 600_000;
/** After a change of leader has doubled the timeouts, they return to their base within tens of seconds. */
export const BACKOFF_RESET_TIMEOUT_MS = 120_000;
const POLL_MS = 50;
/** A node may be starting, and then does not answer. */
export const STATUS_TIMEOUT_MS = 250;
/**
 * After a kill, a further put starts at this interval, at each node in turn. etcd loses the puts that it forwards to a dead leader, and fails
 * them only after seven seconds. That time is not part of its outage.
 */
const PROBE_MS = 20;

/**
 * Waits until no node is in backoff, and kills or stops the leader `afterMs` into a closed loop of writes. Then waits for the
 * acknowledgement of the first write that was sent after the kill, because an earlier one proves nothing.
 */
export async function killLeader(
  driver: LoadDriver,
  { processes, afterMs, signal, ...load }: KillLeaderTask,
): Promise<{ node: string; outageMs: number }> {
  await waitForBackoffReset(driver);
  let killedMs = Infinity;
  let acknowledged: (outageMs: number) => void = () => undefined;
  const firstAfter = new Promise<number>((resolve) => (acknowledged = resolve));
  const writes = startContinuousPuts(driver, load, (sentMs) => {
    if (sentMs >= killedMs) acknowledged(performance.now() - killedMs);
  });
  let probes: NodeJS.Timeout | undefined;
  let stoppedPid: number | null = null;
  try {
    const { name, pid } = await findLeader(driver, processes);
    await sleep(afterMs);
    killedMs = performance.now();
    process.kill(pid, signal);
    if (signal === 'SIGSTOP') stoppedPid = pid;
    let count = 0;
    probes = setInterval(() => void writes.once(count++, driver.nodeClients), PROBE_MS);
    const outageMs = await Promise.race([firstAfter, sleep(OUTAGE_MS, null, { ref: false })]);
    if (outageMs === null) throw new Error(`no write for ${OUTAGE_MS / 1000} s`);
    return { node: name, outageMs };
  } finally {
    clearInterval(probes);
    writes.stop();
    if (stoppedPid !== null) process.kill(stoppedPid, 'SIGCONT');
  }
}

/** Keeps puts in flight until `stop`. A put may be lost with its leader. Then the next one is tried. */
export function startContinuousPuts(
  { clients }: LoadDriver,
  { inFlight, valueBytes }: Pick<KillLeaderTask, 'inFlight' | 'valueBytes'>,
  onAcknowledged: (sentMs: number) => void,
) {
  const source = makeOperationSource(closedLoopWorkload('put', 1, valueBytes));
  const state = { isOver: false };
  const once = async (at: number, among = clients) => {
    const [call, client] = [source.next(), among[at % among.length]];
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

export async function findLeader(
  driver: LoadDriver,
  processes: readonly ClusterProcess[],
): Promise<ClusterProcess> {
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
 * Waits until every node has its base timeouts again (S3), so that each measured failover starts from the same state.
 */
async function waitForBackoffReset(driver: LoadDriver): Promise<void> {
  const untilMs = performance.now() + BACKOFF_RESET_TIMEOUT_MS;
  for (;;) {
    const nodes = Object.values(await driver.counts(STATUS_TIMEOUT_MS));
    if (nodes.length > 0 && nodes.every(({ backoff }) => backoff === 0)) return;
    if (performance.now() > untilMs)
      throw new Error(
        `timeouts were not back at their base within ${BACKOFF_RESET_TIMEOUT_MS / 1000} s`,
      );
    await sleep(POLL_MS);
  }
}

/** Waits until the node has applied what any other node had applied at the time of the call. */
export async function waitForCatchUp(driver: LoadDriver, node: string): Promise<number> {
  const startedMs = performance.now();
  let goal = 0;
  for (;;) {
    const { [node]: mine, ...others } = await driver.counts(STATUS_TIMEOUT_MS);
    if (goal === 0) goal = Math.max(0, ...Object.values(others).map(({ applied }) => applied));
    const elapsedMs = performance.now() - startedMs;
    if (goal > 0 && mine !== undefined && mine.applied >= goal && mine.leader !== null)
      return elapsedMs;
    if (elapsedMs > CATCH_UP_TIMEOUT_MS)
      throw new Error(`${node} did not catch up within ${CATCH_UP_TIMEOUT_MS / 1000} s`);
    await sleep(POLL_MS);
  }
}

/** Continues a load until a node that has just been started has caught up, and measures its throughput. */
export async function measureCatchUpUnderLoad(
  driver: LoadDriver,
  { node, workload }: { node: string; workload: Workload },
): Promise<{ backMs: number; perSecond: number }> {
  const { loop, clients } = workload;
  if (loop.type !== 'closed') throw new Error('a catch-up is measured only under a closed loop');
  const window = new MeasurementWindow();
  window.begin();
  const source = makeOperationSource(workload);
  const done = runClosedLoop(driver.clients.slice(0, clients), source, loop.inFlight, window);
  try {
    const backMs = await waitForCatchUp(driver, node);
    window.end();
    const { operations, seconds } = window.result();
    return { backMs, perSecond: operations / seconds };
  } finally {
    if (!window.isOver) window.end();
    await done;
  }
}
