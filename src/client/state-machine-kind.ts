/** The genesis document does not distinguish the key-value service from a custom state machine, but the answer to a get does. */
import type { TangaroaError, TangaroaErrorCode } from './errors.ts';

export type StateMachineKind = 'key-value' | 'custom';

const KIND_BY_ERROR: Readonly<Partial<Record<TangaroaErrorCode, StateMachineKind>>> = {
  incompatible: 'custom',
  forbidden: 'key-value',
  sealed: 'key-value',
};

/** What a failed get shows of a cluster that does not run the etcd service; null if no state machine has answered. */
export function kindShownBy({ code }: TangaroaError): StateMachineKind | null {
  return KIND_BY_ERROR[code] ?? null;
}
