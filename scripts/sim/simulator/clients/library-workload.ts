/**
 * A program that uses the client library: it increments counters that all programs share, and reads them from a quorum
 * (C5). Some of its calls ask for a receipt (R2). It may also watch keys (C9), follow a prefix (C18), make bursts of calls, and race for a key.
 */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { ReceiptOptions } from '../../../../src/client/api.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import { verifyReceipt } from '../../../../src/client/receipt-proof.ts';
import type { ClientId, Epoch } from '../../../../src/consensus/model/ids.ts';
import type { CounterLinearizabilityChecker } from '../checkers/counters.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { fakeEd25519 as ed25519 } from '../../../lib/protocol/fake-ed25519.ts';
import { BurstWorkload, PATIENT_MS } from './burst-workload.ts';
import type { HonestSimClient } from './client.ts';
import type { SimClientEnvironment } from './environment.ts';
import { FeedWorkload } from './feed-workload.ts';
import { isStranded, openClientInSimulator } from './library.ts';
import type { RaceWorkload } from './race-workload.ts';
import { WatchWorkload } from './watch-workload.ts';

const COUNTERS = 2;
/**
 * The mean pause between two calls of a program that also watches keys. It is short so that the watched keys change
 * often.
 */
const WATCHING_MS = 80;
/**
 * R2: the timeout of a call that asks for a receipt. It is short because the call may never succeed if voters lack the
 * entry.
 */
const RECEIPT_MS = 3_000;

/** What all programs of a run share. */
interface SharedWorkloads {
  readonly counters: CounterLinearizabilityChecker;
  /** Null if they do not race. */
  readonly race: RaceWorkload | null;
}

export class LibraryWorkloadClient implements HonestSimClient {
  readonly id: ClientId;
  readonly #world: SimClientEnvironment;
  readonly #counters: CounterLinearizabilityChecker;
  readonly #race: RaceWorkload | null;
  /** Null if the program watches nothing. */
  readonly #watchWorkload: WatchWorkload | null;
  readonly #feedWorkload: FeedWorkload | null;
  readonly #tally: (event: string) => void;
  #bursts: BurstWorkload | null = null;
  #library: TangaroaClient | null = null;
  #isPaused = false;
  #inFlight = 0;
  answered = 0;

  constructor(
    id: ClientId,
    world: SimClientEnvironment,
    { counters, race }: SharedWorkloads,
    tally: (event: string) => void,
  ) {
    this.#tally = tally;
    this.id = id;
    this.#world = world;
    this.#counters = counters;
    this.#race = race;
    this.#watchWorkload = world.plan.watches === null ? null : new WatchWorkload(id, world);
    this.#feedWorkload = world.plan.feeds === undefined ? null : new FeedWorkload(world);
  }

  get idle(): boolean {
    if (this.#library !== null && isStranded(this.#library, this.#world)) return true;
    const workloads = [this.#watchWorkload, this.#feedWorkload];
    return this.#inFlight === 0 && workloads.every((each) => each?.isUpToDate !== false);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#library ??= this.#open();
    this.#scheduleNext(this.#library);
  }

  #open(): TangaroaClient {
    const [world, tally] = [this.#world, this.#tally];
    const library = openClientInSimulator(this.id, world, {
      onOrderedRead: (reason) => tally(`reads in the log: ${reason}`),
    });
    this.#watchWorkload?.watchAll(library);
    this.#feedWorkload?.followAll(library);
    const useCounter = (options: ReceiptOptions): Promise<void> =>
      this.#useCounter(library, options);
    if (world.plan.bursts)
      this.#bursts = new BurstWorkload(this.id, { world, library, useCounter, tally });
    return library;
  }

  /** `follow` and `receive` do nothing, because the library handles epochs and replies itself. */
  follow(): void {}
  receive(): void {}

  #scheduleNext(library: TangaroaClient): void {
    const { scheduler, random, plan } = this.#world;
    const thinkMsMax =
      (this.#watchWorkload ?? this.#feedWorkload) === null ? plan.thinkMsMax : WATCHING_MS;
    scheduler.after(random.below(2 * thinkMsMax), () => {
      if (this.#isPaused) return;
      this.#inFlight++;
      this.#call(library).then(
        () => {
          this.#inFlight--;
          this.#scheduleNext(library);
        },
        // Rethrow in a scheduler event, so that the run fails instead of leaving an unhandled rejection.
        (error: unknown) =>
          scheduler.after(0, () => {
            throw error;
          }),
      );
    });
  }

  async #call(library: TangaroaClient): Promise<void> {
    const { random, plan } = this.#world;
    if (this.#race !== null && random.chance(1, 4)) {
      await this.#race.call(this.id, library);
      this.answered++;
      return;
    }
    if (this.#feedWorkload !== null && random.chance(2, 3)) {
      await this.#feedWorkload.call(library, PATIENT_MS);
      this.answered++;
      return;
    }
    if (this.#watchWorkload !== null && random.chance(1, 2)) {
      await this.#watchWorkload.call(library, PATIENT_MS);
      this.answered++;
      return;
    }
    if (this.#bursts !== null && random.chance(2, 3)) {
      const answered = await this.#bursts.run();
      this.answered += answered;
      return;
    }
    const counter = random.below(COUNTERS);
    const receipt = plan.receipts && random.chance(1, 4);
    try {
      await this.#useCounter(
        library,
        { receipt, timeoutMs: receipt ? RECEIPT_MS : PATIENT_MS },
        counter,
      );
      this.answered++;
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      if (!receipt) throw new InvariantViolation('answers', `a call fails: ${error.message}`);
    }
  }

  async #useCounter(
    library: TangaroaClient,
    options: ReceiptOptions,
    counter: number = this.#world.random.below(COUNTERS),
  ): Promise<void> {
    const { random, checkers } = this.#world;
    const key = `counted ${counter}`;
    const isRead = random.chance(1, 2);
    const check = isRead ? this.#counters.reads(key) : this.#counters.increments(key);
    const answer = await (isRead
      ? checkers.outcomes.trackRead(this.id, library.get(key, options))
      : checkers.outcomes.track(
          this.id,
          { type: 'increment', key: utf8(key), by: 1n },
          library.increment(key, 1n, options),
        ));
    check(typeof answer.value === 'bigint' ? answer.value : 0n);
    if (answer.receipt !== undefined) this.#verify(answer.receipt);
  }

  #verify(receipt: string): void {
    const { genesis, context, history } = this.#world;
    const deps = { digest: context.digest, ed25519 };
    const verdict = verifyReceipt(receipt, genesis, deps, history.proofsAfter(0 as Epoch));
    if (!verdict.ok)
      throw new InvariantViolation(
        'receipts',
        `a client got an invalid receipt: ${JSON.stringify(verdict)}`,
      );
  }
}
