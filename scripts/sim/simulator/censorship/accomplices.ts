/** What faulty clients do to make voters answer `overloaded` to an honest client, so that none times its write (S4). */
import { limits } from '../../../../src/base/limits.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { FaultyClient } from '../../../adversary/faulty-client.ts';

/** Neither is a valid command, so they leave the state small. */
const SMALL_COMMAND: Uint8Array = new Uint8Array(1);
const LARGE_COMMAND: Uint8Array = new Uint8Array(limits.requestBytesMax - 1_024);
/** With a capacity of 32 MiB, a client may keep so many of the largest requests in a voter's share. */
const LARGE_REQUESTS = 3;
/** C2: after `supersedeNumbers`, requests with lower sequence numbers are void. */
const FIRST_VALID_NUMBER = 1_000_000n;

function sessionName(number: number): string {
  return number.toString(16).padStart(16, '0');
}

/** Sends a valid request of a new session. */
function sendValid(faulty: FaultyClient, nodes: readonly NodeId[], command: Uint8Array): void {
  const request = faulty.request([command], { session: sessionName(Number(faulty.next)) });
  for (const node of nodes) faulty.send(node, request);
}

export function supersedeNumbers(faulty: FaultyClient, leader: NodeId): void {
  faulty.next = FIRST_VALID_NUMBER;
  const overrides = { session: sessionName(1), acknowledged: FIRST_VALID_NUMBER - 1n };
  faulty.send(leader, faulty.request([SMALL_COMMAND], overrides));
}

/** Makes the followers forward requests in vain, for which they throttle the sender. */
export function sendVoidRequests(
  faulty: FaultyClient,
  followers: readonly NodeId[],
  smallRequests: number,
): void {
  for (let at = 0; at < LARGE_REQUESTS + smallRequests; at++) {
    const command = at < LARGE_REQUESTS ? LARGE_COMMAND : SMALL_COMMAND;
    const request = faulty.request([command], { session: sessionName(2), first: BigInt(at + 1) });
    for (const node of followers) faulty.send(node, request);
  }
}

/**
 * Opens more sessions than a pool remembers. A follower then forwards the victim's repetition of an executed request, and
 * throttles the victim for it.
 */
export function displaceSessions(accomplices: readonly FaultyClient[], leader: NodeId): void {
  const each = Math.ceil((1.25 * limits.sessionsInMemoryMax) / accomplices.length);
  for (const faulty of accomplices)
    for (let at = 0; at < each; at++)
      faulty.later(Math.floor((25 * at) / each), () => sendValid(faulty, [leader], SMALL_COMMAND));
}

/** Takes as much of the followers' shares as one client may. */
export function fillShares(faulty: FaultyClient, followers: readonly NodeId[]): void {
  for (let at = 0; at < LARGE_REQUESTS; at++) sendValid(faulty, followers, LARGE_COMMAND);
}
