/** Client requests (C1, C2). */
import { limits } from '../../base/limits.ts';
import type { Hash, Signature } from './ids.ts';
import type { RequestStatement } from './statement.ts';

/** One or more commands under one client signature. The client's session deduplicates them as one unit (C2). */
export interface ClientRequest {
  readonly statement: RequestStatement;
  readonly signature: Signature;
  /** Opaque to consensus; the state machine decodes them. Each access splits `bytes` again (D5). */
  readonly commands: readonly Uint8Array[];
  /** The whole request as the client encoded it. Nodes never encode it again. */
  readonly bytes: Uint8Array;
  /**
   * Identifies the request: the digest of the bytes that the client signed. The signature itself is not included (M1).
   */
  readonly digest: Hash;
}

export function lastSequenceNumber({
  first,
  count,
}: Pick<RequestStatement, 'first' | 'count'>): bigint {
  return first + BigInt(count) - 1n;
}

/** A map key for a session, which is unique across all clients. */
export function sessionMapKey({
  client,
  session,
}: Pick<RequestStatement, 'client' | 'session'>): string {
  return session === undefined ? client : `${client} ${session}`;
}

/** S4: how many bytes each voter may keep and forward. A share holds the largest request, so that it can be ordered. */
export function shareBytesOf(capacityBytes: number, voters: number): number {
  return Math.max(limits.requestBytesMax, Math.floor(capacityBytes / voters));
}

/** The size of a request in a batch, including its length prefix. */
export function batchedBytesOf({ bytes }: ClientRequest): number {
  return bytes.length + 4;
}

/** N1, N2: whether a leader may propose this many requests in one entry. `bytes` is the sum of their `batchedBytesOf`. */
export function fitsBatch(requests: number, bytes: number): boolean {
  if (requests === 1) return true;
  return requests <= limits.requestsPerBatchTarget && bytes <= limits.batchBytesTarget;
}
