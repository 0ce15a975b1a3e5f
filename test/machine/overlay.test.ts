import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import { batchesOf } from '../../src/machine/database.ts';
import { WriteOverlay } from '../../src/machine/overlay.ts';
import { memoryDatabase, sha256 } from '../../scripts/lib/fixtures/machine.ts';

const key = fc.constantFrom(
  ...[[], [0], [0, 0], [1], [255]].map((bytes) => Uint8Array.from(bytes)),
);
const steps = fc.array(
  fc.oneof(
    fc.record({ do: fc.constant('put' as const), key, value: fc.uint8Array({ maxLength: 2 }) }),
    fc.record({ do: fc.constantFrom('delete' as const, 'get' as const), key }),
    fc.record({ do: fc.constantFrom('scan' as const, 'begin' as const, 'undo' as const) }),
  ),
  { maxLength: 40 },
);

test('A2: undone writes leave no trace, whatever was read meanwhile', async () => {
  await fc.assert(
    fc.property(steps, async (all) => {
      const database = memoryDatabase();
      await database.open();
      const overlay = new WriteOverlay(database, 7, new ByteWriter());
      /** Contains only the writes that were kept. */
      let kept: [Uint8Array, Uint8Array | null][] = [];
      let begin = 0;
      const newest = (): Map<string, Uint8Array | null> =>
        new Map(kept.map(([at, value]) => [toHex(at), value]));
      for (const step of all)
        if (step.do === 'put') {
          overlay.put(step.key, step.value);
          kept.push([step.key, step.value]);
        } else if (step.do === 'delete') {
          overlay.delete(step.key);
          kept.push([step.key, null]);
        } else if (step.do === 'get') {
          expect(overlay.getSync(step.key)).toEqual(newest().get(toHex(step.key)) ?? undefined);
        } else if (step.do === 'begin') begin = kept.length;
        else if (step.do === 'undo') {
          overlay.undo(begin);
          kept = kept.slice(0, begin);
        } else {
          const range = { gte: Uint8Array.of(0), lt: Uint8Array.of(255) };
          const found = overlay.range(range).map((write) => [toHex(write.key), write.value]);
          const wanted = [...newest()].filter(([hex]) => hex !== '' && hex !== 'ff');
          expect(found).toEqual(wanted.sort(([a], [b]) => (a < b ? 1 : -1)));
        }
      const plain = new WriteOverlay(database, 7, new ByteWriter());
      for (const [at, value] of kept)
        if (value === null) plain.delete(at);
        else plain.put(at, value);
      expect(overlay.digest('00'.repeat(32), sha256)).toBe(plain.digest('00'.repeat(32), sha256));
      await overlay.write(database);
      const stored = await database.iterator().all();
      const wanted = [...newest()].filter(([, value]) => value !== null);
      expect(stored.map(([at]) => toHex(at)).sort()).toEqual(wanted.map(([hex]) => hex).sort());
    }),
    { numRuns: 150 },
  );
});

async function overlayWith(stored: readonly number[]): Promise<WriteOverlay> {
  const database = memoryDatabase();
  await database.open();
  for (const byte of stored) await database.put(Uint8Array.of(byte), Uint8Array.of(0));
  return new WriteOverlay(database, 7, new ByteWriter());
}

const ALL = { gte: Uint8Array.of(0), lt: Uint8Array.of(255) };

test('C7: an iterator merges the writes with the stored rows, and returns no more rows than requested', async () => {
  const bytes = fc.array(fc.nat(12));
  await fc.assert(
    fc.property(
      bytes,
      bytes,
      bytes,
      fc.integer({ min: 1, max: 3 }),
      async (stored, puts, deleted, size) => {
        const overlay = await overlayWith(stored);
        for (const byte of puts) overlay.put(Uint8Array.of(byte), Uint8Array.of(1));
        for (const byte of deleted) overlay.delete(Uint8Array.of(byte));
        const found: unknown[] = [];
        for await (const rows of batchesOf(overlay.iterator(ALL), size)) {
          expect(rows.length).toBeLessThanOrEqual(size);
          for (const [at, value] of rows) found.push([at[0], value[0]]);
        }
        const present = [...new Set([...stored, ...puts])].filter(
          (byte) => !deleted.includes(byte),
        );
        expect(found).toEqual(
          present.sort((a, b) => a - b).map((byte) => [byte, Number(puts.includes(byte))]),
        );
      },
    ),
  );
});

test('A7: an iterator gives up over many deleted rows, however small they are', async () => {
  const overlay = await overlayWith([]);
  for (let byte = 0; byte < 10; byte++) overlay.delete(Uint8Array.of(byte));
  overlay.hiddenBytesLeft = 1_000;
  await expect(overlay.iterator(ALL).nextv(1)).rejects.toMatchObject({ code: 'busy' });
});
