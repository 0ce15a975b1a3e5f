/**
 * C5: checks linearizability with counters that clients only increment by one. A returned value must include every
 * increment that was confirmed to any client before the call began. It must not exceed the number of increments
 * requested before the call returned. No two increments return the same value.
 */
import { InvariantViolation } from './checker.ts';

interface Counter {
  highestSeen: bigint;
  requested: bigint;
  readonly incrementResults: Set<bigint>;
}

/** Checks the result of one call. The caller must obtain this function when the call begins. */
type Check = (value: bigint) => void;

export class CounterLinearizabilityChecker {
  readonly #counters = new Map<string, Counter>();

  reads(key: string): Check {
    return this.#begin(key, 0n);
  }

  increments(key: string): Check {
    return this.#begin(key, 1n);
  }

  #begin(key: string, by: bigint): Check {
    const counter = this.#counters.get(key) ?? {
      highestSeen: 0n,
      requested: 0n,
      incrementResults: new Set<bigint>(),
    };
    this.#counters.set(key, counter);
    counter.requested += by;
    const least = counter.highestSeen + by;
    return (value) => {
      if (value < least || value > counter.requested)
        throw new InvariantViolation(
          'linearizable',
          `${key} is ${value}, but must be between ${least} and ${counter.requested}`,
        );
      if (value > counter.highestSeen) counter.highestSeen = value;
      if (by === 0n) return;
      if (counter.incrementResults.has(value))
        throw new InvariantViolation('linearizable', `two increments of ${key} return ${value}`);
      counter.incrementResults.add(value);
    };
  }
}
