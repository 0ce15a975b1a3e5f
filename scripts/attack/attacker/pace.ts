/** Decides when an attacker acts, which node it attacks next, and from which address. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { OutsiderContext } from '../attack.ts';
import { ATTACKERS_ADDRESS } from './link.ts';
import type { Endpoint } from './socket.ts';
import { HAS_LOOPBACK_NETWORK } from '../../lib/host/loopback.ts';

const TICK_MS = 50;
/** After a pause of the process, the attacker makes up for at most this time. */
const CATCH_UP_MS = 250;
/** Enough addresses that a limit for one address does not matter. */
export const SOURCE_ADDRESS_COUNT = 250;

export interface AttackRate {
  readonly perSecond: number;
  /** How many actions may be under way at a time. */
  readonly atOnce: number;
}

export interface TargetNode extends Endpoint {
  readonly node: NodeId;
}

/** Calls `act` at a rate until the attack is over. Resolves when the last call is done. */
export async function runAtRate(
  stop: AbortSignal,
  { perSecond, atOnce }: AttackRate,
  act: (number: number) => Promise<void> | void,
): Promise<void> {
  const running = new Set<Promise<void>>();
  const begin = async (number: number): Promise<void> => act(number);
  let owed = 0;
  let lastMs = performance.now();
  for (let number = 0; !stop.aborted;) {
    const nowMs = performance.now();
    owed += (Math.min(CATCH_UP_MS, nowMs - lastMs) / 1_000) * perSecond;
    lastMs = nowMs;
    for (; owed >= 1 && running.size < atOnce; owed--) {
      const done: Promise<void> = begin(number++).finally(() => running.delete(done));
      running.add(done);
    }
    owed = Math.min(owed, (CATCH_UP_MS / 1_000) * perSecond + 1);
    await sleepUnlessStopped(stop, TICK_MS);
  }
  await Promise.all(running);
}

/** Like `runAtRate`, but targets the nodes in round-robin order. `turn` counts the calls for each node. */
export function runRoundRobin(
  outside: OutsiderContext,
  pace: AttackRate,
  act: (target: TargetNode, turn: number) => Promise<void> | void,
): Promise<void> {
  const targets = runningTargetNodes(outside);
  return runAtRate(outside.stop, pace, (number) =>
    act(targets[number % targets.length] as TargetNode, Math.floor(number / targets.length)),
  );
}

export function targetNodeOf({ genesis, addresses }: OutsiderContext, node: NodeId): TargetNode {
  const address = addresses.get(node) as string;
  return { node, address, isEncrypted: genesis.configuration.encrypted };
}

/** The nodes that run. Members whose keys were stolen do not. */
export function runningTargetNodes(outside: OutsiderContext): readonly TargetNode[] {
  return [...outside.addresses.keys()]
    .filter((node) => !outside.memberKeys.has(node))
    .map((node) => targetNodeOf(outside, node));
}

/** Resolves after `ms`, or when the attack is over. */
export async function sleepUnlessStopped(stop: AbortSignal, ms: number): Promise<void> {
  await sleep(ms, undefined, { signal: stop, ref: false }).catch(() => undefined);
}

/** One of many source addresses that no honest node uses. On Linux, all of 127.0.0.0/8 is loopback. */
export function floodSourceAddress(number: number): string {
  return HAS_LOOPBACK_NETWORK ? `127.66.0.${number % SOURCE_ADDRESS_COUNT}` : ATTACKERS_ADDRESS;
}

export function untilAttackEnds(stop: AbortSignal): Promise<void> {
  return sleepUnlessStopped(stop, 3_600_000);
}
