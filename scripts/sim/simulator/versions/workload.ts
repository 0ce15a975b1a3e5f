/** A11: a program that sends commands and queries to the custom state machine, with the client library. */
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { MachineVersionChecker } from '../checkers/machine-versions.ts';
import { PATIENT_MS } from '../clients/burst-workload.ts';
import type { HonestSimClient } from '../clients/client.ts';
import type { SimClientEnvironment } from '../clients/environment.ts';
import { isStranded, openClientInSimulator } from '../clients/library.ts';
import { versionOfAnswer } from './programs.ts';

const CALLS_MAX = 4;
const PAUSE_MS_MAX = 400;
/** Around a switch, calls overlap and follow each other closely. So a command often is the last entry before it. */
const BURST = { calls: 12, withinMs: 60 } as const;
/** Keys that begin with this letter are outside the model of the key-value service. */
const KEYS = ['v1', 'v2', 'v3'];

export class VersionedWorkload implements HonestSimClient {
  readonly id: ClientId;
  readonly #world: SimClientEnvironment;
  readonly #checker: MachineVersionChecker;
  #library: TangaroaClient | null = null;
  #isPaused = true;
  #inFlight = 0;
  answered = 0;

  constructor(id: ClientId, world: SimClientEnvironment, checker: MachineVersionChecker) {
    this.id = id;
    this.#world = world;
    this.#checker = checker;
  }

  get idle(): boolean {
    return (
      this.#inFlight === 0 || (this.#library !== null && isStranded(this.#library, this.#world))
    );
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#library !== null) return;
    this.#library = openClientInSimulator(this.id, this.#world);
    this.#repeat();
  }

  /** `follow` and `receive` do nothing, because the library handles epochs and replies itself. */
  follow(): void {}
  receive(): void {}

  burst(): void {
    const { scheduler, random } = this.#world;
    for (let left = BURST.calls; left > 0; left--)
      scheduler.after(random.below(BURST.withinMs), () => this.#begin(BURST.calls));
  }

  #repeat(): void {
    const { scheduler, random } = this.#world;
    scheduler.after(1 + random.below(PAUSE_MS_MAX), () => {
      this.#repeat();
      this.#begin(CALLS_MAX);
    });
  }

  #begin(callsMax: number): void {
    if (this.#library === null || this.#isPaused || this.#inFlight >= callsMax) return;
    // A scheduler's event rethrows the error, so that the run fails instead of leaving an unhandled rejection.
    this.#call(this.#library).catch((error: unknown) =>
      this.#world.scheduler.after(0, () => {
        if (!(error instanceof TangaroaError)) throw error;
        throw new InvariantViolation('answers', `a call fails: ${error.message}`);
      }),
    );
  }

  async #call(library: TangaroaClient): Promise<void> {
    const { random } = this.#world;
    const [key, options] = [random.pick(KEYS), { timeoutMs: PATIENT_MS }];
    const type = random.chance(1, 3) ? 'query' : 'command';
    const check = this.#checker.calls(type);
    this.#inFlight++;
    const { result, index } = await (type === 'query'
      ? library.read(key, options)
      : library.propose(key, options));
    this.#inFlight--;
    this.answered++;
    check(versionOfAnswer(result), Number(index));
  }
}
