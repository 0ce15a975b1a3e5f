/** The process that plays one round in a copy of the build, for the lab of the real build. */
import { ProcessSupervisor } from '../../lib/processes/supervisor.ts';
import { serveParent } from '../../lib/processes/worker.ts';
import type { CompiledScript } from '../../sim/attack-script-file.ts';
import { attackNamed } from '../catalogue.ts';
import { attackOfScript } from '../script-attack.ts';
import { stopOnSignals } from '../signals.ts';
import { runRound, type AttackRoundOptions } from './round.ts';

/** The response is the `RoundMeasurements`. */
export interface RoundWorkerRequest {
  readonly type: 'play';
  readonly attack: string;
  readonly script: CompiledScript | undefined;
  readonly plan: Omit<AttackRoundOptions, 'attack'>;
  readonly evidence: string | null;
}

const stop = stopOnSignals();

serveParent(async ({ attack, script, plan, evidence }: RoundWorkerRequest) =>
  runRound(
    { ...plan, attack: script === undefined ? attackNamed(attack) : attackOfScript(script) },
    { stop, children: new ProcessSupervisor(stop), evidence },
  ),
);
