/** The parts of a simulated run from which its traitors are set up. */
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import type { AttackPlan } from './attack.ts';
import type { AttackEnvironment } from './environment.ts';
import type { TraitorPlan } from './random-plans.ts';
import type { ScriptedAttacks } from './script.ts';

/** The attacks that all traitors make on one feature of the run. */
interface FeatureAttacks {
  readonly attacks: readonly AttackPlan[];
}

export interface AdversaryPlan {
  readonly traitors: readonly TraitorPlan[];
  /** The duration of the fault phase. */
  readonly stormMs: number;
  /** Its traitors join the cluster later. */
  readonly changes: (FeatureAttacks & { readonly traitors: readonly TraitorPlan[] }) | null;
  readonly snapshots: FeatureAttacks | null;
  readonly etcd: FeatureAttacks | null;
  readonly watches: readonly AttackPlan[] | null;
  readonly feeds?: FeatureAttacks | undefined;
}

export interface AdversarySetup extends AttackEnvironment {
  readonly plan: AdversaryPlan;
  readonly genesis: Genesis;
  /** All nodes that will ever be members. */
  readonly nodeIds: readonly NodeId[];
  readonly scripts?: ScriptedAttacks | undefined;
}
