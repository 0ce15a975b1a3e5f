/** Runs queries of a state machine on its applied state. */
import { limits } from '../base/limits.ts';
import type { RequestBudget } from './budget.ts';
import { CommandContext } from './context.ts';
import type { MachineDatabase } from './database.ts';
import { encodeError } from './error-result.ts';
import { EntryExecutionState, QUERY_EXECUTION_OPTIONS } from './execution.ts';
import { QueryExpiryClock } from './expiry.ts';
import { encodeBuiltInQueryResult } from './built-in-query.ts';
import { QueryTimeout, type QueryTimeLimit } from './query-limit.ts';
import type { RequestingClient, RawMachine } from './raw.ts';
import { QuerySnapshot } from './snapshot.ts';

export interface QueryRunnerDeps {
  readonly database: MachineDatabase;
  readonly machine: RawMachine;
  readonly wallMs: () => number;
  readonly queryLimit: QueryTimeLimit | undefined;
}

/** An encoded result, and how the expiry of records affected it (X3). */
export interface QueryResult {
  readonly result: Uint8Array;
  readonly time: Pick<QueryExpiryClock, 'hasHidden' | 'holdsMs'>;
}

export class QueryRunner {
  readonly #deps: QueryRunnerDeps;

  constructor(deps: QueryRunnerDeps) {
    this.#deps = deps;
  }

  /**
   * Answers several queries under one size limit. The client must resend a query whose result does not fit.
   * X3: a result that omits a record as expired by this node's clock is replaced by the error `expiring`, because nodes
   * with different clocks might not agree on it.
   */
  async all(
    queries: readonly Uint8Array[],
    client: RequestingClient,
    budget: RequestBudget,
  ): Promise<Uint8Array> {
    const answers = await Promise.all(queries.map((query) => this.ask(query, client, budget)));
    // If skipping expired records may have used up the shared read budget, all queries of the batch get the error
    // `expiring`.
    const isStarved = budget.reads === 0 && answers.some(({ time }) => time.hasHidden);
    let bytes = 0;
    const results = answers.map(({ result: encoded, time }) => {
      const result = time.hasHidden || isStarved ? encodeError('expiring') : encoded;
      bytes += result.length + 4;
      return bytes > limits.resultBytesMax - 16 ? encodeError('result-too-large') : result;
    });
    return encodeBuiltInQueryResult({ type: 'all', results });
  }

  async ask(
    query: Uint8Array,
    client: RequestingClient,
    budget: RequestBudget,
  ): Promise<QueryResult> {
    const { database, machine, wallMs, queryLimit } = this.#deps;
    const snapshot = new QuerySnapshot(database);
    const time = new QueryExpiryClock(snapshot, wallMs());
    const execution = new EntryExecutionState(snapshot, {
      ...QUERY_EXECUTION_OPTIONS,
      isPast: time.isPast,
    });
    const context = new CommandContext(execution, client, budget, snapshot);
    const answer = machine.query(query, context);
    if ('then' in answer) snapshot.take();
    try {
      const result = await ('then' in answer ? snapshot.closeAfter(answer, queryLimit) : answer);
      const refusal = budget.refuses(result.length);
      return { result: refusal === null ? result : encodeError(refusal), time };
    } catch (error) {
      if (error instanceof QueryTimeout) return { result: encodeError('query-timeout'), time };
      throw error;
    }
  }
}
