/** Client requests (section 7). */
import type { Hash, Signature } from './ids.ts';
import type { RequestStatement } from './statement.ts';

/** A request: one signature over several commands, one unit for the session (C2). */
export interface ClientRequest {
  readonly statement: RequestStatement;
  readonly signature: Signature;
  /** Opaque to consensus; the replicated machine decodes them. */
  readonly commands: readonly Uint8Array[];
  /** The whole request as received. Only the client encodes it. */
  readonly bytes: Uint8Array;
  /** Identifies the request: the digest of the statement's signing bytes, and not of its signature bytes (M1). */
  readonly digest: Hash;
}

export function lastSequenceNumber({
  first,
  count,
}: Pick<RequestStatement, 'first' | 'count'>): bigint {
  return first + BigInt(count) - 1n;
}

/** Unique among the sessions of all clients. */
export function sessionKeyOf({
  client,
  session,
}: Pick<RequestStatement, 'client' | 'session'>): string {
  return session === undefined ? client : `${client} ${session}`;
}
