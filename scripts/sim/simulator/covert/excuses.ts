/** The limits of docs/fault-model.md that covert seeds do reach. A run counts each under its name, and goes on. */
import { oldReleaseAttack } from '../../../adversary/attacks/old-release.ts';
import type { SimPlan } from '../plan.ts';

export const EXCUSES = {
  /** Counts the failed calls whose timeouts are below the advised one. */
  shortTimeout: 'excused: short timeout',
  /** Counts the abandoned writes that a later process need not void. */
  overwriteByPosing: 'excused: overwrite by posing',
} as const;

/** The timeout that the fault model advises for a write, at the default request timeout. */
export const ADVISED_TIMEOUT_MS = 7_000;

export function hasPosingTraitor({ traitors }: SimPlan): boolean {
  const posing = new Set([oldReleaseAttack.name, 'false-release']);
  return traitors.some(({ attacks }) => attacks.some(({ name }) => posing.has(name)));
}

/** Whether a traitor can send a process into the shared session, so that its interrupted put may overwrite a later one. */
export function allowsOverwriteByPosing(plan: SimPlan): boolean {
  return plan.covert?.formatVersion === 1 && hasPosingTraitor(plan);
}
