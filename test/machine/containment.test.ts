/** A2: an unexpected exception fails only its query, unless it comes from the log, the disk or a damaged record. */
import { expect, test, vi } from 'vitest';
import type { BugLogger } from '../../src/base/bug.ts';
import { encodeCommand } from '../../src/key-value/command.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { encodeBuiltInQuery, encodeBuiltInQueryResult } from '../../src/machine/built-in-query.ts';
import { encodeError } from '../../src/machine/error-result.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import { toItemDbKey } from '../../src/machine/layout.ts';
import { DamagedState } from '../../src/machine/raw.ts';
import {
  ALICE,
  get,
  key,
  memoryDatabase,
  put,
  runCommands,
  scan,
  sha256,
} from '../../scripts/lib/fixtures/machine.ts';
import { takeBugs } from '../support/bugs.ts';

const ERROR = new TypeError('x is undefined');
const [GET, SCAN] = [encodeCommand(get('a')), encodeCommand(scan('', null, 1))];
const throws = (): never => {
  throw ERROR;
};
const rejects = (): Promise<never> => Promise.reject(ERROR);

async function setUp() {
  const [database, machine, log] = [memoryDatabase(), keyValueMachine(), vi.fn<BugLogger>()];
  const executor = await openExecutor({
    database,
    digest: sha256,
    machine,
    log,
    queryLimit: undefined,
  });
  await runCommands(executor, put('a', '1'));
  const ask = async (query: Uint8Array): Promise<Uint8Array> =>
    (await executor.query(query, { id: ALICE, role: 'reader' })).result;
  return { database, machine, log, executor, ask };
}

test.for([throws, rejects])(
  'A2: a bug fails one query of a batch, and is logged (%#)',
  async (bug) => {
    const { machine, log, ask } = await setUp();
    const results = [encodeError('command-failed'), await ask(GET)];
    vi.spyOn(machine, 'query').mockImplementationOnce(bug);
    expect(await ask(encodeBuiltInQuery({ type: 'all', queries: [GET, GET] }))).toEqual(
      encodeBuiltInQueryResult({ type: 'all', results }),
    );
    const text = `a bug made a query of client ${ALICE} fail: x is undefined`;
    expect(log.mock.calls).toEqual([['error', 'bug', text, { stack: ERROR.stack }]]);
    expect(takeBugs()).toHaveLength(1);
  },
);

test('A2: a bug in the execution of the log is not contained', async () => {
  const { machine, executor } = await setUp();
  vi.spyOn(machine, 'apply').mockImplementationOnce(throws);
  await expect(runCommands(executor, get('a'))).rejects.toBe(ERROR);
});

test('A2: a damaged record is not contained', async () => {
  const { database, ask } = await setUp();
  await database.put(toItemDbKey(key('a')), Uint8Array.of(0xff));
  await expect(ask(GET)).rejects.toBeInstanceOf(DamagedState);
});

test.for(['getSync', 'iterator', 'snapshot'] as const)(
  "A2: an error of the database's %s is not contained",
  async (method) => {
    const { database, ask } = await setUp();
    vi.spyOn(database, method).mockImplementationOnce(throws);
    await expect(ask(method === 'getSync' ? GET : SCAN)).rejects.toBe(ERROR);
  },
);

test.for(['nextv', 'close'] as const)(
  "A2: an error of an iterator's %s is not contained",
  async (method) => {
    const { database, ask } = await setUp();
    const iterator = Object.assign(database.iterator({ limit: 0 }), { [method]: rejects });
    vi.spyOn(database, 'iterator').mockReturnValueOnce(iterator);
    await expect(ask(SCAN)).rejects.toBe(ERROR);
  },
);
