/** Runs the clients that compete for keys against a leader in memory, which may fail or lie. */
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'vitest';
import { auditRecords } from '../../../scripts/attack/load/audit.ts';
import { ClientHistory } from '../../../scripts/attack/load/history.ts';
import { SharedKeyLoad } from '../../../scripts/attack/load/shared-keys.ts';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { resultToAnswer } from '../../../src/client/answers.ts';
import type { ScanPage } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError, type TangaroaErrorCode } from '../../../src/client/errors.ts';
import type { KeyValueCommand } from '../../../src/key-value/command.ts';

const AUDIT = {
  node: 'n',
  isBehind: false,
  stolenPrefix: null,
  clockDriftMs: 0,
  requestTimeoutMs: 0,
};

/** Runs until the second increment has been executed. The first one fails with `error`, after its execution or instead. */
async function play(error?: { code: TangaroaErrorCode; outcome: 'unknown' | 'not-applied' }) {
  const [model, history] = [new KeyValueModel(), new ClientHistory()];
  let [index, increments] = [0, 0];
  const execute = async (command: KeyValueCommand) => {
    await sleep(1);
    const fails = command.type === 'increment' && ++increments === 1 ? error : undefined;
    if (increments === 4) load.end();
    if (fails?.outcome === 'not-applied') throw errorOf(fails);
    const result = model.execute(command, { index: ++index, order: 0, nowMs: 0 });
    if (fails) throw errorOf(fails);
    return resultToAnswer(command.type, result, {
      index: BigInt(index),
      verified: false,
      node: null,
    });
  };
  const scanPage = (range: { start: Uint8Array; end: Uint8Array | null }) =>
    execute({ type: 'scan', ...range, limit: 99 });
  const client = {
    put: (key: Uint8Array, value: Uint8Array) => execute({ type: 'put', key, value }),
    get: (key: Uint8Array) => execute({ type: 'get', key }),
    increment: (key: Uint8Array, by: bigint) => execute({ type: 'increment', key, by }),
    scanPage,
    transaction: ({ compares, ...branches }: Parameters<TangaroaClient['transaction']>[0]) =>
      execute({
        type: 'transaction',
        ...branches,
        compares: compares!.map((one) =>
          'revision' in one ? { ...one, revision: revisionOf(one.revision) } : one,
        ),
      } as KeyValueCommand),
    async *watch(what: Uint8Array | { prefix: string }, { signal }: { signal: AbortSignal }) {
      for (; !signal.aborted; await sleep(20))
        yield await ('prefix' in what
          ? scanPage(prefixRange(utf8(what.prefix)))
          : execute({ type: 'get', key: what }));
      throw errorOf({ code: 'aborted' });
    },
  } as unknown as TangaroaClient;
  const writers = ['ana', 'ben', 'cai'].map((name) => ({ name, client }));
  const load = new SharedKeyLoad(writers, { name: 'dan', client }, history);
  await load.run();
  const { items } = (await scanPage(prefixRange(utf8('shared/')))) as ScanPage;
  const audit = (records: typeof items) =>
    auditRecords(records, history, AUDIT, (key) => load.isUnknown(key));
  return { ...history.result, shared: load.checked, items, audit };
}

function errorOf(fields: Partial<TangaroaError>): TangaroaError {
  return Object.assign(Object.create(TangaroaError.prototype) as TangaroaError, fields);
}

function revisionOf(revision: bigint) {
  return { index: Number(revision >> 32n), order: Number(BigInt.asUintN(32, revision)) };
}

test.concurrent(
  'an honest leader gives no false answer, and the audit knows each shared record',
  async ({ expect }) => {
    const { shared, examples, misordered, items, audit } = await play();
    expect(shared).toBeGreaterThan(50);
    expect([examples, misordered, (await audit(items)).examples]).toEqual([[], null, []]);
    expect((await audit(items.slice(1))).examples).toEqual(['lost "shared/0/a"']);
  },
);

test.concurrent(
  'after a write with an unknown outcome, the clients move to other keys',
  async ({ expect }) => {
    const { examples, items, audit } = await play({ code: 'timeout', outcome: 'unknown' });
    const { found, ...audited } = await audit(items);
    expect([examples, audited.examples]).toEqual([[], []]);
    expect([found > 0, found < items.length]).toEqual([true, true]);
  },
);

test.concurrent('an error that the cluster gives as its answer is false', async ({ expect }) => {
  const { examples } = await play({ code: 'forbidden', outcome: 'not-applied' });
  expect(examples).toEqual([
    expect.stringMatching(/^increment "shared\/0\/count" of \w+: the error forbidden$/u),
  ]);
});
