/** The client library, with the trust that the configured step of the ablation gives to nodes. */
import { nodeClientDeps } from '../../src/server/index.ts';
import { connectWith } from '../load/drivers/tangaroa.ts';
import type { Target } from '../load/drivers/tangaroa.ts';
import { rungOf } from './rungs.ts';

type AblationTarget = Target & { rung: string };

/** @param count of clients */
export function connect(target: AblationTarget, count: number) {
  const { makeTrust } = rungOf(target.rung);
  return connectWith(target, count, { ...nodeClientDeps(), makeTrust });
}
