/** The result of one check of `doctor`, and what to do about it. */
import type { Hint } from '../../base/hint.ts';

export interface DoctorFinding {
  readonly check: string;
  readonly verdict: 'ok' | 'warning' | 'fault';
  readonly text: Hint;
  /** Null if the check passed. */
  readonly advice: Hint | null;
}

export function okFinding(check: string, text: Hint): DoctorFinding {
  return { check, verdict: 'ok', text, advice: null };
}

/** A warning means that the node works but may work badly, or that the check could not run. */
export function warningFinding(check: string, text: Hint, advice: Hint): DoctorFinding {
  return { check, verdict: 'warning', text, advice };
}

/** A fault means that the node would not start, or would not take part in the cluster. */
export function faultFinding(check: string, text: Hint, advice: Hint): DoctorFinding {
  return { check, verdict: 'fault', text, advice };
}
