/** Programs that race for one key with compare-and-set. No value is written twice, so each has at most one successor. */
import { toHex, utf8 } from '../../../../src/base/bytes.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import type { TransactionCompare } from '../../../../src/key-value/command.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { PATIENT_MS } from './burst-workload.ts';
import type { SimClientEnvironment } from './environment.ts';

const KEY = 'raced';
const OPTIONS = { timeoutMs: PATIENT_MS } as const;

/** All programs of a run share one of these. */
export class RaceWorkload {
  readonly #world: SimClientEnvironment;
  /** The values that a successful call has replaced, in hexadecimal. */
  readonly #replaced = new Set<string>();
  #values = 0;

  constructor(world: SimClientEnvironment) {
    this.#world = world;
  }

  /** Reads the key, and replaces that value in two concurrent calls. So even a single program has a loser. */
  async call(id: ClientId, library: TangaroaClient): Promise<void> {
    const { requests, outcomes } = this.#world.checkers;
    const check = requests.shown.reads(KEY);
    const read = await outcomes.trackRead(id, library.get(KEY, OPTIONS));
    check(read);
    const expected = read.value as Uint8Array | null;
    await Promise.all([this.#replace(id, library, expected), this.#replace(id, library, expected)]);
  }

  async #replace(
    id: ClientId,
    library: TangaroaClient,
    expected: Uint8Array | null,
  ): Promise<void> {
    const key = utf8(KEY);
    const compare = (
      expected === null
        ? { type: 'exists', key, exists: false }
        : { type: 'value', key, relation: 'equal', value: expected }
    ) satisfies TransactionCompare;
    const put = { type: 'put', key, value: utf8(`value ${++this.#values}`) } as const;
    const transaction = { compares: [compare], then: [put], else: [] };
    const { succeeded } = await this.#world.checkers.outcomes.track(
      id,
      { type: 'transaction', ...transaction },
      library.transaction(transaction, OPTIONS),
    );
    if (!succeeded) return;
    const replaced = expected === null ? 'nothing' : toHex(expected);
    if (this.#replaced.has(replaced))
      throw new InvariantViolation(
        'linearizable',
        `two calls of compare-and-set have replaced ${KEY} = ${replaced}`,
      );
    this.#replaced.add(replaced);
  }
}
