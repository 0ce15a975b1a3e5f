/** Quorum arithmetic (section 1). It depends on nothing but ids and numbers. */
import { ownClientsOf, type ClientRecord, type Configuration } from './configuration.ts';
import type { NodeId } from './ids.ts';

/** How many of `voters` nodes may be faulty. */
export type FaultModel = (voters: number) => number;

/** f = floor((n-1)/3); fewer than four voters run with f = 0. */
export function faultsTolerated(voters: number): number {
  return Math.floor((voters - 1) / 3);
}

/** f for plain Raft, where nodes crash but never lie. A quorum is then a majority. */
export function crashOnlyFaultModel(): number {
  return 0;
}

/** q = floor((n+f)/2) + 1: two quorums share at least f+1 voters, and the honest voters alone form a quorum. */
export function quorumSize(voters: number, faults: FaultModel = faultsTolerated): number {
  return Math.floor((voters + faults(voters)) / 2) + 1;
}

/** A _blocking set_ is f+1 voters, so at least one of them is honest. */
export function blockingSetSize(voters: number, faults: FaultModel = faultsTolerated): number {
  return faults(voters) + 1;
}

export function isQuorum(
  voters: readonly NodeId[],
  signers: ReadonlySet<NodeId>,
  faults: FaultModel = faultsTolerated,
): boolean {
  return countIn(voters, signers) >= quorumSize(voters.length, faults);
}

export function isBlockingSet(
  voters: readonly NodeId[],
  signers: ReadonlySet<NodeId>,
  faults: FaultModel = faultsTolerated,
): boolean {
  return countIn(voters, signers) >= blockingSetSize(voters.length, faults);
}

function countIn(voters: readonly NodeId[], signers: ReadonlySet<NodeId>): number {
  let count = 0;
  for (const id of voters) if (signers.has(id)) count++;
  return count;
}

/** Called several times for every message. For a few voters, insertion into a sorted array is faster than `sort`. */
function kthHighest(voters: readonly NodeId[], k: number, valueOf: (id: NodeId) => number): number {
  const descending: number[] = [];
  for (const id of voters) {
    const value = valueOf(id);
    let at = descending.length;
    for (; at > 0 && (descending[at - 1] as number) < value; at--)
      descending[at] = descending[at - 1] as number;
    descending[at] = value;
  }
  return descending[k - 1] ?? 0;
}

/** The highest value that a quorum has reached: the q-th highest. */
export function highestValueOfQuorum(
  voters: readonly NodeId[],
  valueOf: (id: NodeId) => number,
  faults: FaultModel = faultsTolerated,
): number {
  return kthHighest(voters, quorumSize(voters.length, faults), valueOf);
}

/** The highest value that a blocking set has reached: the (f+1)-th highest. */
export function highestValueOfBlockingSet(
  voters: readonly NodeId[],
  valueOf: (id: NodeId) => number,
  faults: FaultModel = faultsTolerated,
): number {
  return kthHighest(voters, blockingSetSize(voters.length, faults), valueOf);
}

/** W27: whether f+1 voters are among the nodes with these own clients. */
export function hasEnoughVotes(
  configuration: Configuration,
  clients: readonly ClientRecord[],
): boolean {
  const { voters, members } = configuration;
  return ownClientsOf({ clients, members }, voters).length >= blockingSetSize(voters.length);
}
