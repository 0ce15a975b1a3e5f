import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import { decodeQueryResult, encodeQuery } from '../../scripts/lib/protocol/queries.ts';
import {
  ALICE,
  applyNext,
  queryMachine,
  get,
  memoryDatabase,
  open,
  put,
  request,
  scan,
} from '../../scripts/lib/fixtures/machine.ts';

describe('C5: a local read', () => {
  test('a scan sees the state at its index, although entries are applied meanwhile', async () => {
    const machine = await open(memoryDatabase());
    const all = Array.from({ length: 200 }, (_, i) => put(`k${String(i).padStart(3, '0')}`, 'old'));
    await applyNext(machine, request({ first: 1n, commands: all }));
    const question = encodeQuery(scan('', null, 1_000));
    const asked = machine.query(question, { id: ALICE, role: 'reader' });
    const changed = all.map((_, i) => put(`k${String(i).padStart(3, '0')}`, 'new'));
    await applyNext(machine, request({ first: 201n, commands: changed, acknowledged: 200n }));
    const { applied, result } = await asked;
    const decoded = decodeQueryResult(result);
    const items = decoded.ok && decoded.value.type === 'scan' ? decoded.value.items : [];
    expect(applied).toBe(1);
    expect(items).toHaveLength(200);
    expect(new Set(items.map(({ revision }) => revision.index))).toEqual(new Set([1]));
  });

  test('shares no buffer with earlier answers, so gets without writes retain nothing', async () => {
    const machine = await open(memoryDatabase());
    await applyNext(machine, request({ first: 1n, commands: [put('a', 'v'.repeat(10_000))] }));
    for (let count = 0; count < 100; count++) {
      const { result } = await machine.query(encodeQuery(get('a')), { id: ALICE, role: 'reader' });
      expect(result.length).toBeGreaterThan(10_000);
      expect(result.buffer.byteLength).toBe(result.length);
    }
  });

  test('by an unknown client is forbidden, an invalid query is refused, and neither throws', async () => {
    const machine = await open(memoryDatabase());
    expect(await queryMachine(machine, get('a'), { role: 'stranger' })).toMatchObject({
      code: 'forbidden',
    });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), async (bytes) => {
        const { result } = await machine.query(bytes, { id: ALICE, role: 'reader' });
        expect(decodeQueryResult(result).ok).toBe(true);
      }),
    );
  });

  test('returns index, hash and digest if it asks for the state', async () => {
    const machine = await open(memoryDatabase());
    await applyNext(machine, request({ first: 1n }));
    const { index, hash } = machine.applied;
    const digest = machine.stateDigest;
    expect(await queryMachine(machine, { type: 'state' })).toEqual({
      type: 'state',
      index,
      hash,
      digest,
    });
  });
});

test.each<[string, number, (machine: ReplicatedStateMachine) => Promise<unknown>]>([
  ['applied position', 0, () => Promise.resolve()],
  ['session', 1, (machine) => machine.lookup({ ...request({ first: 1n }), count: 1 })],
  ['item 61', 2, (machine) => queryMachine(machine, get('a'))],
])('the error names a damaged record: %s', async (name, prefix, read) => {
  const database = memoryDatabase();
  const machine = await open(database);
  await applyNext(machine, request({ first: 1n, commands: [put('a', '1')] }));
  for (const each of await database.keys().all())
    if (each[0] === prefix) await database.put(each, Uint8Array.of(1, 2, 3));
  const reading = open(database).then(read);
  await expect(reading).rejects.toMatchObject({ code: 'damaged-state' });
  await expect(reading).rejects.toThrow(name);
});

test('close waits for the present entry, and afterwards nothing works', async () => {
  const machine = await open(memoryDatabase());
  const applying = applyNext(machine, request({ first: 1n }));
  const closed = machine.close();
  expect(await applying).toHaveLength(1);
  await closed;
  await expect(applyNext(machine)).rejects.toThrow('closed');
});
