/**
 * C6: a later process voids no write in the shared session. The checker of outcomes sees that only if the process is
 * interrupted at the right moment. This one reports the cause, since no honest node of a run lacks sessions.
 */
import type { RequestStatement } from '../../../../src/consensus/model/statement.ts';
import { allowsOverwriteByPosing } from '../covert/excuses.ts';
import type { SimPlan } from '../plan.ts';
import { InvariantViolation } from './checker.ts';

/** Checks a request of the client library. */
export function assertOwnSession(plan: SimPlan, { client, session }: RequestStatement): void {
  if (session !== undefined || plan.covert === undefined || allowsOverwriteByPosing(plan)) return;
  const text = `a process of ${client.slice(0, 8)} uses the shared session, although no honest node needs that`;
  throw new InvariantViolation('own sessions', text);
}
