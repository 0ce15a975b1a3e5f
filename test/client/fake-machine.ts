/** Computes the answers of an honest cluster, with the simple model that checks the real state machine. */
import { toHex, utf8 } from '../../src/base/bytes.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import { decodeCommand, type KeyValueCommand } from '../../src/key-value/command.ts';
import { encodeResult, type KeyValueResult } from '../../src/key-value/result.ts';
import type { Value } from '../../src/key-value/value.ts';
import { errorResult } from '../../src/machine/error-result.ts';
import {
  KeyValueModel,
  type KeyValueModelOutcome,
} from '../../scripts/sim/simulator/checkers/model.ts';
import { FakeRecentChanges } from './fake-recent-changes.ts';

export interface FakeExecutionResult {
  readonly index: number;
  readonly results: readonly Uint8Array[];
}

export class FakeMachine extends KeyValueModel {
  index = 1;
  readonly recentChanges = new FakeRecentChanges();
  /** The number of commands in each executed request. */
  readonly bundles: number[] = [];
  /** The size limit for the results of a batched request. Further commands get no answer. */
  resultBytesMax = Infinity;

  /** The answer to a repeated request; null if the request must be ordered. */
  known({
    statement,
    digest,
  }: Pick<ClientRequest, 'statement' | 'digest'>): FakeExecutionResult | null {
    const { client, session = '', first } = statement;
    const used = this.clients.get(client)?.sessions.get(session)?.used.get(first);
    return used?.digest === digest ? this.#encoded(used.outcome) : null;
  }

  apply({ statement, digest, commands }: ClientRequest): FakeExecutionResult {
    const plain = commands.map((bytes) => {
      const decoded = decodeCommand(bytes);
      return decoded.ok ? decoded.value : null;
    });
    const request = { ...statement, role: 'writer', digest, commands: plain };
    const [outcome] = this.applyEntry([request], [], this.index + 1) as [KeyValueModelOutcome];
    if (outcome.index === this.index + 1) {
      this.index++;
      this.recentChanges.add(this.index, this.written);
      this.bundles.push(commands.length);
    }
    return this.#encoded(outcome);
  }

  #encoded({ index, results }: KeyValueModelOutcome): FakeExecutionResult {
    let bytes = 0;
    const encoded = results.map(encodeResult).map((result) => {
      if (bytes > 0 && bytes + result.length > this.resultBytesMax)
        return encodeResult(errorResult('result-too-large'));
      bytes += result.length;
      return result;
    });
    return { index, results: encoded };
  }

  /** The client's acknowledged number, and the highest number of its executed requests. */
  numbersOf(client: string): { readonly acknowledged: bigint; readonly executed: bigint } {
    return this.clients.get(client)?.numbers ?? { acknowledged: 0n, executed: 0n };
  }

  /** Uses numbers like other processes with the same key, with and without a session of their own. */
  useUpTo(number: bigint, client: string): void {
    const used = { client, role: 'writer', first: number, acknowledged: number - 1n };
    for (const session of [undefined, 'another process'])
      this.applyEntry([{ ...used, session, digest: `${session}`, commands: [null] }]);
  }

  valueAt(key: string): Value | null {
    return this.cells.get(toHex(utf8(key)))?.value ?? null;
  }

  read(query: Extract<KeyValueCommand, { type: 'get' | 'scan' }>): KeyValueResult {
    if (query.type === 'scan') return this.scan(query.start, query.end, query.limit);
    return { type: 'get', found: this.cells.get(toHex(query.key)) ?? null };
  }
}
