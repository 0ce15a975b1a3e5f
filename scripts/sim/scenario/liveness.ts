/** The end of every scenario: the network heals, and all clients' requests must be executed. */
import { limits } from '../../../src/base/limits.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { InvariantViolation } from '../simulator/checkers/checker.ts';
import { TICK_MS } from '../../lib/cores/cores.ts';
import type { ScenarioCluster } from './cluster.ts';

/**
 * Connects and starts all nodes, and lets all disks write. Clients send their requests to all nodes (C4), and one of
 * them sends a new one. All honest nodes must execute them in time, while the traitors keep acting.
 */
export function checkLiveness(world: ScenarioCluster, withinMs: number | null): void {
  world.loud = false;
  world.heal();
  for (const { id, up } of world.nodes) if (!up) world.restart(id);
  for (const { id } of world.nodes) world.sync(id);
  world.book.request('last');
  const boundMs = withinMs ?? patienceMs(world);
  let askedIn = -1;
  const tookMs = world.run(boundMs, () => {
    const left = world.outstanding();
    // C3: clients ask again in each epoch.
    if (world.highestEpoch > askedIn) for (const { name, by } of left) world.ask(name, by);
    askedIn = world.highestEpoch;
    return left.length === 0;
  });
  const left = world.outstanding().map(({ name }) => name);
  if (left.length > 0) {
    const what = `after ${boundMs} ms not executed everywhere: ${left.join(' ')}`;
    throw new InvariantViolation('liveness', what);
  }
  const names = world.book.requests.map(([name]) => name).join(' ');
  world.events.length = 0;
  world.tell(null, `all honest nodes have executed ${names} after ${tookMs} ms`);
}

/**
 * The time for the present term, the terms of f traitors in a row, one term that fails because not all nodes are in it
 * yet, and one that succeeds. Each takes at most twice the longer timeout, which doubles from term to term (S3).
 */
function patienceMs({ honestNodes, ids, configuration }: ScenarioCluster): number {
  const { electionTimeoutMs, requestTimeoutMs } = configuration.parameters;
  const longestMs = 2 * Math.max(electionTimeoutMs, requestTimeoutMs);
  const backoff = Math.max(...honestNodes.map(({ core }) => core.status().backoff));
  let ms = 0;
  for (let term = 0; term < faultsTolerated(ids.length) + 3; term++)
    ms += longestMs * 2 ** Math.min(backoff + term, limits.backoffMax);
  return Math.ceil(ms / TICK_MS) * TICK_MS;
}
