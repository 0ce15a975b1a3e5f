/// <reference lib="esnext.disposable" preserve="true" />
/** The public types of locks. */
import type { Bytes, Compare, Revision } from '../api.ts';
import type { AbortSignalLike } from '../ports.ts';

export interface LockOptions {
  /** How long the lock outlives a holder that has crashed; default 60,000, at least 5,000. */
  readonly ttlMs?: number | undefined;
  /** What `get` and `watch` of the key show while the lock is held, such as a leader's address; default empty. */
  readonly value?: Bytes | undefined;
  /** How long to wait. By default, `lock` waits without a limit once the cluster has answered it. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. It does not release a lock. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The platform's `AbortSignal`, if the program has its type. */
// oxlint-disable-next-line no-restricted-globals -- only a type
export type LockSignal = typeof globalThis extends { AbortSignal: { prototype: infer Signal } }
  ? Signal
  : AbortSignalLike;

export interface Lock extends AsyncDisposable {
  /** A comparison for the `if` of a transaction. It fails permanently once the lock is released or has another holder. */
  readonly guard: Compare;
  /** A fencing token: each later holder in this cluster gets a higher one. */
  readonly token: Revision;
  /** Aborts when the lock may be lost, when it is released, and when the client is closed. */
  readonly signal: LockSignal;
  /** @internal The time until the lock counts as lost, unless it is renewed; 0 once `signal` has aborted. */
  readonly lostInMs: number;
  /**
   * Frees the lock, but never another holder's. It does not throw. If the lock is lost or no quorum is connected, it
   * returns after 2 s, and keeps trying until the client is closed or the lock has expired.
   */
  release(): Promise<void>;
}
