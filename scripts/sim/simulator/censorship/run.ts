/**
 * Runs a censorship seed (S1, S4). The leader orders one last write of an honest client, the victim, and ignores it from
 * then on. Faulty clients help the leader to stay in office. Every write must be answered within the bound of
 * docs/fault-model.md.
 */
import type { TangaroaClient } from '../../../../src/client/client.ts';
import type { ClientId, NodeId } from '../../../../src/consensus/model/ids.ts';
import { decodeClientMessage } from '../../../../src/wire/client.ts';
import { decodePeerMessage } from '../../../../src/wire/peer.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { openClientInSimulator } from '../clients/library.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimCensorshipPlan } from '../plan.ts';
import { displaceSessions, fillShares, sendVoidRequests, supersedeNumbers } from './accomplices.ts';

const BOUND_ELECTION_TIMEOUTS = 5;
/** By then, a leader is elected and the victim is linked. */
const SETTLED_MS = 1_000;
/** From the number of answered writes, the victim learns how long an answer usually takes (C10). */
const USUAL_WRITES = 10;
/** In this time, the followers find out that requests are void. */
const LOOK_UP_MS = 100;
/** The writes after the leader has begun to ignore the victim. */
const CENSORED_WRITES = 3;
/** The accomplices' requests begin to arrive this long before the victim's, so that its entry is crowded (C10). */
const CROWD_LEAD_MS = 4;
const NEVER_MS = 2 ** 32;

/** Returns the number of answered writes, the longest wait for one, and its bound. */
export async function runCensorship(
  world: SimCluster,
  plan: SimCensorshipPlan,
): Promise<Readonly<Record<'answered' | 'healedMs' | 'boundMs', number>>> {
  const { scheduler, clients, genesis } = world;
  const [leader, ...followers] = world.nodeIds as readonly [NodeId, ...NodeId[]];
  const victim = genesis.configuration.clients[0]?.id as ClientId;
  const boundMs = BOUND_ELECTION_TIMEOUTS * genesis.configuration.parameters.electionTimeoutMs;
  const censor = installCensor(world, { leader, victim, distanceMs: plan.distanceMs });
  for (const node of world.nodes) node.start();
  const client = openClientInSimulator(victim, world);
  const waitsMs: number[] = [];
  const write = async (bytes: number): Promise<void> =>
    void waitsMs.push(await timeWrite(world, client, { bytes, boundMs }));
  await world.run(SETTLED_MS);
  for (const faulty of clients.faulty) supersedeNumbers(faulty, leader);
  for (let count = 0; count < USUAL_WRITES; count++) await write(1);
  for (const faulty of clients.faulty) {
    sendVoidRequests(faulty, followers, plan.smallVoidRequests);
    await world.run(scheduler.nowMs + LOOK_UP_MS);
  }
  if (world.node(leader).status.role !== 'leader')
    throw new InvariantViolation('censorship', `${leader} lost its term before it could censor`);
  censor.afterNextRequest(() => {
    if (plan.displacesSessions)
      scheduler.after(plan.distanceMs - CROWD_LEAD_MS, () =>
        displaceSessions(clients.faulty, leader),
      );
  });
  await write(plan.valueBytes);
  if (plan.fillsShares) for (const faulty of clients.faulty) fillShares(faulty, followers);
  for (let count = 0; count < CENSORED_WRITES; count++) await write(plan.valueBytes);
  if (world.elections.size < 2)
    throw new InvariantViolation('censorship', `${leader} did not censor, so nothing was tested`);
  world.checkers.finished();
  return { answered: waitsMs.length, healedMs: Math.max(...waitsMs), boundMs };
}

/** Writes a value, and returns how long that took. */
async function timeWrite(
  world: SimCluster,
  client: TangaroaClient,
  { bytes, boundMs }: Readonly<Record<'bytes' | 'boundMs', number>>,
): Promise<number> {
  const { scheduler } = world;
  const sentMs = scheduler.nowMs;
  let tookMs = Infinity;
  let problem = `has waited for ${boundMs} ms`;
  client.put('key', new Uint8Array(bytes), { timeoutMs: 2 * boundMs }).then(
    () => (tookMs = scheduler.nowMs - sentMs),
    (error: unknown) => (problem = `failed: ${String(error)}`),
  );
  await world.run(sentMs + boundMs, () => tookMs <= boundMs);
  if (tookMs <= boundMs) return tookMs;
  throw new InvariantViolation('censorship', `the honest client's write ${problem}`);
}

interface Censor {
  /** Lets one more request of the victim reach the leader, and calls `act` when that request is sent. */
  afterNextRequest(act: () => void): void;
}

interface CensorOptions {
  readonly leader: NodeId;
  readonly victim: ClientId;
  readonly distanceMs: number;
}

/** Delays the victim's frames by its distance. Once censoring, the leader neither answers it nor reads its requests. */
function installCensor(
  { network, context }: SimCluster,
  { leader, victim, distanceMs }: CensorOptions,
): Censor {
  let onRequest: (() => void) | null = null;
  let isCensoring = false;
  const forwardsVictim = (frame: Uint8Array): boolean => {
    const decoded = decodePeerMessage(frame, context);
    if (!decoded.ok || decoded.value.kind !== 'forward') return false;
    return decoded.value.body.requests.some(({ statement }) => statement.client === victim);
  };
  network.splits = (_from, to, frame) => isCensoring && to === leader && forwardsVictim(frame);
  network.shaper = {
    roundTripMs: () => 2 * network.faults.delayMsMax,
    delayMs: ({ from, to, frame }, usualMs) => {
      if (from !== victim && to !== victim) return usualMs;
      if (from !== leader && to !== leader) return distanceMs;
      if (isCensoring) return NEVER_MS;
      if (onRequest !== null && from === victim && isRequest(frame, context)) {
        isCensoring = true;
        onRequest();
      }
      return distanceMs;
    },
  };
  return { afterNextRequest: (act) => void (onRequest = act) };
}

function isRequest(frame: Uint8Array, context: SimCluster['context']): boolean {
  const decoded = decodeClientMessage(frame, context);
  return decoded.ok && decoded.value.kind === 'client-request';
}
