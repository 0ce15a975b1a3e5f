/** The client library, with the trust that the configured step of the ablation gives to nodes. */
import * as library from '../../src/library/index.ts';
import type { LoadDriver } from '../contract.ts';
import { connectWith, type TangaroaTarget } from '../load/drivers/tangaroa.ts';
import { findAblationStep } from './steps.ts';

type AblationTarget = TangaroaTarget & { step: string };

export function connect(target: AblationTarget, clientCount: number): Promise<LoadDriver> {
  const { makeTrust } = findAblationStep(target.step);
  const nodeClientDeps = () => ({ ...library.nodeClientDeps(), makeTrust });
  return connectWith({ ...library, nodeClientDeps }, target, clientCount);
}
