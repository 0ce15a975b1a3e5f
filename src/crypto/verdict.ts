/** The results of verification. */
import type { Epoch, NodeId, Term } from '../consensus/model/ids.ts';
import type { Verified } from '../consensus/model/verified.ts';

export type VerificationFailure =
  /** A bad signature, quorum, chain or shape. The sender is faulty, so its link is closed (L2). */
  | { readonly type: 'invalid'; readonly reason: string }
  /** The message is of another epoch, so this keyring cannot verify it. */
  | { readonly type: 'other-epoch'; readonly epoch: Epoch }
  /** The signer is not in the configuration, or this node cannot check the message yet (N2). It is dropped. */
  | { readonly type: 'unknown'; readonly reason: string }
  /** `culprit` signed something that breaks a rule (N2; S1 `rogue`). The node that relayed it may be honest. */
  | {
      readonly type: 'accused';
      readonly culprit: NodeId;
      readonly epoch: Epoch;
      readonly term: Term;
      readonly reason: string;
    };

export type VerificationResult<T> =
  { readonly type: 'verified'; readonly value: Verified<T> } | VerificationFailure;

export function failAsInvalid(reason: string): VerificationFailure {
  return { type: 'invalid', reason };
}

export function failAsUnverifiable(reason: string): VerificationFailure {
  return { type: 'unknown', reason };
}

/** The only function that creates a `Verified`. Only `crypto/` imports it. */
export function toVerificationResult<T>(
  value: T,
  fault: VerificationFailure | null,
): VerificationResult<T> {
  return fault ?? { type: 'verified', value: value as Verified<T> };
}

/** Plain Raft trusts every message from an authenticated link. */
export function assumeVerified<T>(message: T): VerificationResult<T> {
  return toVerificationResult(message, null);
}

export function firstFailure<T>(
  items: readonly T[],
  check: (item: T) => VerificationFailure | null,
): VerificationFailure | null {
  for (const item of items) {
    const fault = check(item);
    if (fault !== null) return fault;
  }
  return null;
}
