/**
 * The fuzzer's loop: takes an input with an interesting verdict, changes it, feeds it, and keeps it if it has a new
 * verdict.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import { Random } from '../../src/base/random.ts';
import { failOnBugs } from '../lib/protocol/bugs.ts';
import { BYTE_MUTATIONS, STEP_MUTATIONS } from './mutate.ts';
import {
  checkAllocation,
  checkRetainedMemory,
  checkPrototypes,
  checkPrototypesQuickly,
} from './oracles.ts';
import {
  FuzzInvariantError,
  normalizeReason,
  type Mutation,
  type InputShape,
  type FuzzTarget,
  type FuzzVerdict,
} from './target.ts';

export interface FuzzFinding {
  /** Findings of one class probably have the same cause. */
  readonly class: string;
  readonly text: string;
  readonly input: Uint8Array;
}

/** The most inputs and bytes to keep for mutations. */
const POOL_MAX = 512;
const POOL_BYTES_MAX = 16_777_216;
/** Larger inputs are fed without mutations, because one takes the time of a thousand smaller ones. */
const MUTATED_BYTES_MAX = 131_072;
/** The most verdicts to distinguish. A target could otherwise produce new ones without end. */
const VERDICTS_MAX = 4_096;
/** The number of inputs between two checks of all prototypes. */
const BATCH = 256;

const GENERAL: Readonly<Record<InputShape, readonly Mutation[]>> = {
  bytes: BYTE_MUTATIONS,
  steps: STEP_MUTATIONS,
};

/** Feeds one input, and checks every invariant. Returns the finding, or null. */
export async function runInput(
  target: FuzzTarget,
  input: Uint8Array,
): Promise<{ readonly verdict: FuzzVerdict } | { readonly finding: FuzzFinding }> {
  try {
    const verdict = await failOnBugs(() => judge(target, input));
    checkPrototypesQuickly();
    return { verdict };
  } catch (error) {
    return { finding: describe(error, input) };
  }
}

/** Returns a view inside a larger buffer, which reveals a forgotten offset, or a read beyond the end. */
function embedded(input: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(input.length + 16).fill(0xa5);
  bytes.set(input, 7);
  return bytes.subarray(7, 7 + input.length);
}

async function judge(target: FuzzTarget, input: Uint8Array): Promise<FuzzVerdict> {
  const given = embedded(input);
  const { allocates, run } = target;
  let verdict: FuzzVerdict | Promise<FuzzVerdict> = '';
  if (allocates === undefined) verdict = await run(given);
  else
    checkAllocation(() => {
      verdict = run(given);
    }, allocates(input.length));
  if (!equalBytes(given, input)) throw new FuzzInvariantError('changes its input');
  return verdict;
}

function describe(error: unknown, input: Uint8Array): FuzzFinding {
  const isError = error instanceof Error;
  const text = isError ? (error.stack ?? error.message) : String(error);
  const name = isError ? `${error.name}: ${error.message}` : String(error);
  return { class: normalizeReason(name.split('\n')[0] ?? ''), text, input };
}

export interface FuzzerOptions {
  readonly seed: number;
  /** The number of inputs for which the retained memory is measured. Each measurement collects the whole heap. */
  readonly weighedMax: number;
}

export class Fuzzer {
  readonly verdicts = new Set<FuzzVerdict>();
  cases = 0;
  readonly #target: FuzzTarget;
  readonly #random: Random;
  readonly #weighedMax: number;
  readonly #pool: Uint8Array[] = [];
  #poolBytes = 0;
  #seeds = 0;
  #weighed = 0;

  constructor(target: FuzzTarget, { seed, weighedMax }: FuzzerOptions) {
    this.#target = target;
    this.#random = new Random(seed);
    this.#weighedMax = weighedMax;
  }

  get pool(): { readonly inputs: number; readonly bytes: number } {
    return { inputs: this.#pool.length, bytes: this.#poolBytes };
  }

  /** Feeds an input without changes. The first inputs stay in the pool. */
  async start(input: Uint8Array): Promise<FuzzFinding | null> {
    const finding = await this.#feed(input);
    this.#keep(input);
    this.#seeds = this.#pool.length;
    return finding;
  }

  /** Makes the next input from the pool. */
  draw(): Uint8Array {
    const random = this.#random;
    const pick = (): Uint8Array => random.pick(this.#pool);
    const general = GENERAL[this.#target.shape];
    const { mutations: own = [] } = this.#target;
    let input = this.#pick();
    for (let count = random.between(1, 4); count > 0; count--) {
      const mutation =
        own.length > 0 && random.chance(1, 2) ? random.pick(own) : random.pick(general);
      // An empty input can only grow.
      input = mutation(input.length === 0 ? Uint8Array.of(0) : input, random, pick) ?? input;
    }
    return input;
  }

  async next(input: Uint8Array = this.draw()): Promise<FuzzFinding | null> {
    const known = this.verdicts.size;
    const finding = await this.#feed(input);
    if (finding === null && this.verdicts.size > known) this.#keep(input);
    return finding;
  }

  /** Prefers the newest inputs, which are the most promising. */
  #pick(): Uint8Array {
    const random = this.#random;
    if (this.#pool.length === 0) return new Uint8Array(1);
    const recent = Math.max(0, this.#pool.length - 16);
    const at = random.chance(1, 4) ? random.between(recent, this.#pool.length - 1) : null;
    return at === null ? random.pick(this.#pool) : (this.#pool[at] as Uint8Array);
  }

  async #feed(input: Uint8Array): Promise<FuzzFinding | null> {
    this.cases++;
    const result = await runInput(this.#target, input);
    if ('finding' in result) return result.finding;
    try {
      if (!this.verdicts.has(result.verdict) && this.verdicts.size < VERDICTS_MAX) {
        this.verdicts.add(result.verdict);
        const { keeps } = this.#target;
        if (
          keeps !== undefined &&
          this.#weighed < this.#weighedMax &&
          checkRetainedMemory(keeps, input)
        )
          this.#weighed++;
      }
      if (this.cases % BATCH === 0) checkPrototypes();
      return null;
    } catch (error) {
      return describe(error, input);
    }
  }

  #keep(input: Uint8Array): void {
    if (input.length > MUTATED_BYTES_MAX) return;
    this.#pool.push(input);
    this.#poolBytes += input.length;
    while (
      this.#pool.length > this.#seeds + 1 &&
      (this.#pool.length > this.#seeds + POOL_MAX || this.#poolBytes > POOL_BYTES_MAX)
    ) {
      const at = this.#random.between(this.#seeds, this.#pool.length - 1);
      this.#poolBytes -= this.#pool[at]?.length ?? 0;
      this.#pool.splice(at, 1);
    }
  }
}
