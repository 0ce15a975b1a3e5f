/**
 * A3, A7: any read can fail. The budget ends at each read of a query in turn, on a disk that answers late. The query
 * gets an error, nothing is unhandled or left open, and every answer fits its receiver's limit.
 */
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { equalBytes, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Random } from '../../../src/base/random.ts';
import type { RequestBudget } from '../../../src/machine/budget.ts';
import { decodeBuiltInQueryResult } from '../../../src/machine/built-in-query.ts';
import type { DatabaseIterator, MachineDatabase } from '../../../src/machine/database.ts';
import { readErrorCode } from '../../../src/machine/error-result.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import type { RawMachine, RequestingClient } from '../../../src/machine/raw.ts';
import { ALICE, memoryDatabase, open, timeOf } from '../../lib/fixtures/machine.ts';
import { FuzzInvariantError } from '../target.ts';
import type { Draw } from './draw.ts';
import {
  ADMIN,
  applyCommands,
  batchOf,
  showFields,
  type DrawnMessage,
  type FuzzedService,
} from './service.ts';

const WRITES_MAX = 100;
const QUERIES = 16;
const LATE_TURNS_MAX = 4;
/** The log's time stands still, so that a repeated query has the same result. */
const ENTRY = { timestamp: timeOf(0) };
const BUDGET_ERRORS: readonly unknown[] = ['busy', 'too-many-operations', 'result-too-large'];

/** A database whose iterators answer late and out of order, and with fewer rows than they were asked for. */
function lateDatabase(random: Random, iterators: Set<DatabaseIterator>): MachineDatabase {
  const database: MachineDatabase = memoryDatabase();
  const openIterator = database.iterator.bind(database);
  const delay = async <T>(answer: T): Promise<T> => {
    for (let turns = random.between(0, LATE_TURNS_MAX); turns > 0; turns--) await nextTurn();
    return answer;
  };
  database.iterator = (range) => {
    const iterator = openIterator(range);
    iterators.add(iterator);
    return {
      nextv: (size) => iterator.nextv(random.pick([1, size])).then(delay),
      close: () =>
        iterator
          .close()
          .then(delay)
          .then(() => void iterators.delete(iterator)),
    };
  };
  return database;
}

/** Uses up a resource of the real budget just before a chosen charge, as other queries of a batch or entry can. */
class BudgetFault {
  resource: 'reads' | 'bytes' = 'reads';
  /** Negative once the budget has ended. */
  chargesLeft = Infinity;
  readonly #budgets = new WeakSet<RequestBudget>();

  injectInto(machine: RawMachine): RawMachine {
    const [apply, query] = [machine.apply.bind(machine), machine.query.bind(machine)];
    machine.apply = (bytes, context) => {
      this.#watch(context.budget as RequestBudget);
      return apply(bytes, context);
    };
    machine.query = (bytes, context) => {
      this.#watch(context.budget as RequestBudget);
      return query(bytes, context);
    };
    return machine;
  }

  #watch(budget: RequestBudget): void {
    if (this.#budgets.has(budget)) return;
    this.#budgets.add(budget);
    const begin = budget.begin.bind(budget);
    const readOne = budget.readOne.bind(budget);
    const countBytes = budget.countBytes.bind(budget);
    const isDue = (resource: BudgetFault['resource']): boolean =>
      this.resource === resource && this.chargesLeft-- === 0;
    budget.begin = (operations, reads) => {
      if (isDue('reads')) begin(0, budget.reads);
      return begin(operations, reads);
    };
    budget.readOne = () => {
      if (isDue('reads')) begin(0, budget.reads);
      return readOne();
    };
    budget.countBytes = (bytes) =>
      countBytes(bytes > 0 && isDue('bytes') ? limits.commandReadBytesMax : bytes);
  }
}

interface Trial {
  readonly draw: Draw;
  readonly service: FuzzedService;
  readonly machine: ReplicatedStateMachine;
  readonly client: RequestingClient;
  readonly fault: BudgetFault;
  readonly iterators: ReadonlySet<DatabaseIterator>;
  readonly unhandled: readonly unknown[];
}

function fail({ service }: Trial, problem: string, queries: readonly DrawnMessage[]): never {
  const lines = [...new Set(queries)].map(({ fields }) => showFields(fields));
  throw new FuzzInvariantError(`${service.name}: ${problem}\n${lines.join('\n')}`);
}

/** Sends the queries as one batch, or orders them as one request. Returns a result for each. */
async function send(
  trial: Trial,
  queries: readonly DrawnMessage[],
  isOrdered: boolean,
): Promise<readonly Uint8Array[]> {
  const { machine, client, iterators, unhandled } = trial;
  const results = isOrdered
    ? await applyCommands(
        machine,
        client,
        queries.map(({ bytes }) => bytes),
        ENTRY,
      )
    : await poll(trial, queries);
  if (iterators.size > 0) fail(trial, 'a scan outlives its query', queries);
  // Node.js reports unhandled rejections at the end of a turn.
  await nextTurn();
  if (unhandled.length > 0) fail(trial, `unhandled rejection: ${String(unhandled[0])}`, queries);
  if (results.length !== queries.length) fail(trial, 'a query has no result', queries);
  const bytes = results.reduce((sum, { length }) => sum + length, 0);
  if (isOrdered && bytes > limits.resultBytesMax)
    fail(trial, `clients refuse results of ${bytes} bytes`, queries);
  return results;
}

async function poll(
  trial: Trial,
  queries: readonly DrawnMessage[],
): Promise<readonly Uint8Array[]> {
  const { result } = await trial.machine.query(batchOf(queries).bytes, trial.client);
  if (result.length > limits.answerBytesMax)
    fail(trial, `clients refuse an answer of ${result.length} bytes`, queries);
  const decoded = decodeBuiltInQueryResult(result);
  return decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
}

/** A query may also keep its result, if it did not need the failed read, or end its page early. */
async function failEachRead(trial: Trial): Promise<void> {
  const { draw, service, fault } = trial;
  const queries = [service.query(draw), ...draw.list(1, () => service.query(draw))];
  const isOrdered = draw.chance(1, 4);
  const whole = await send(trial, queries, isOrdered);
  const isTrue = (result: Uint8Array, at: number): boolean =>
    BUDGET_ERRORS.includes(readErrorCode(result)) ||
    equalBytes(result, whole[at] as Uint8Array) ||
    service.isShorterPage?.(result, whole[at] as Uint8Array) === true;
  fault.resource = draw.pick(['reads', 'bytes'] as const);
  for (let charge = 0; charge === 0 || fault.chargesLeft < 0; charge++) {
    fault.chargesLeft = charge;
    if (!(await send(trial, queries, isOrdered)).every(isTrue))
      fail(trial, `a wrong result when the ${fault.resource} end at charge ${charge}`, queries);
  }
  fault.chargesLeft = Infinity;
}

/** Writes a value of which a whole number nearly fills an answer, and repeats the query with the largest result. */
async function fillAnswer(trial: Trial): Promise<void> {
  const { draw, service, machine } = trial;
  const share = Math.floor(limits.resultBytesMax / draw.between(1, 2 ** draw.between(1, 8)));
  const value = new Uint8Array(Math.min(share - draw.below(128), limits.valueBytesMax));
  await applyCommands(
    machine,
    ADMIN,
    service.write(draw)({ key: utf8(draw.usualKey()), value }),
    ENTRY,
  );
  const candidates = Array.from({ length: QUERIES }, () => service.query(draw));
  const sizes = (await send(trial, candidates, false)).map(({ length }) => length);
  const largest = candidates[sizes.indexOf(Math.max(...sizes))] as DrawnMessage;
  const count = draw.between(1, limits.commandsPerRequestMax);
  await send(trial, Array<DrawnMessage>(count).fill(largest), draw.chance(1, 4));
}

/** @throws FuzzInvariantError */
export async function checkFailingReads(draw: Draw, service: FuzzedService): Promise<void> {
  const [fault, iterators] = [new BudgetFault(), new Set<DatabaseIterator>()];
  const machine = await open(
    lateDatabase(draw.fork(), iterators),
    fault.injectInto(service.machines(draw)()),
  );
  const writes = [draw.usualKey(), ...draw.list(WRITES_MAX, () => draw.usualKey())].map((key) =>
    service.write(draw)({ key: utf8(key), value: draw.value() }),
  );
  await applyCommands(machine, ADMIN, writes.flat(), ENTRY);
  draw.writes = writes.length;
  const client = { id: ALICE, role: draw.pick(['writer', 'reader:p/,reader:s/']) };
  const unhandled: unknown[] = [];
  const onUnhandled = (error: unknown): void => void unhandled.push(error);
  const trial = { draw, service, machine, client, fault, iterators, unhandled };
  process.on('unhandledRejection', onUnhandled);
  try {
    for (let count = 0; count < QUERIES; count++) await failEachRead(trial);
    await fillAnswer(trial);
  } finally {
    process.off('unhandledRejection', onUnhandled);
  }
}
