/** Makes reports from rounds. */
import type { LabAttack } from '../../scripts/attack/attack.ts';
import { DEFAULT_ROUND_OPTIONS } from '../../scripts/attack/arguments.ts';
import type { RoundMeasurements } from '../../scripts/attack/lab/round.ts';
import { summarizeAttack } from '../../scripts/attack/lab/verdict.ts';
import type {
  RoundFailure,
  LabReport,
  AttackResult,
  LabRunOptions,
} from '../../scripts/attack/result.ts';

export const LAB_RUN_OPTIONS: LabRunOptions = { ...DEFAULT_ROUND_OPTIONS, name: 'all', seed: 42 };

export interface ResultOverrides {
  readonly options?: Partial<LabRunOptions>;
  readonly failures?: readonly RoundFailure[];
}

export function makeAttackResult(
  attack: LabAttack,
  rounds: readonly RoundMeasurements[],
  { options = {}, failures = [] }: ResultOverrides = {},
): AttackResult {
  return summarizeAttack({ ...LAB_RUN_OPTIONS, ...options, attack, rounds, failures });
}

export function makeLabReport(
  results: readonly AttackResult[],
  options: Partial<LabRunOptions> = {},
): LabReport {
  return {
    machine: {
      cpu: 'Some Processor',
      cores: 2,
      memoryGib: 8,
      system: 'linux x64',
      node: '20.19.0',
      commit: '0123456789',
      date: '2026-01-02T03:04:05.678Z',
      loadAtStart: 0.1,
    },
    loadAtEnd: 1.5,
    ended: '2026-01-02T03:14:05.678Z',
    options: { ...LAB_RUN_OPTIONS, ...options },
    notes: [],
    results,
  };
}
