/** Tests that deleted and overwritten records do not slow down scans permanently. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { equalBytes } from '../../src/base/bytes.ts';
import { itemDbKeyRange } from '../../src/machine/layout.ts';
import type { MachineDatabase } from '../../src/machine/database.ts';
import type { StateDatabase } from '../../src/storage/restore-state.ts';
import { withAutoCompaction } from '../../src/storage/state-database.ts';
import { decodeQueryResult, encodeQuery } from '../../scripts/lib/protocol/queries.ts';
import { ALICE, applyNext, key, open, put, request } from '../../scripts/lib/fixtures/machine.ts';

const ALL = itemDbKeyRange(new Uint8Array(), null);
const ROWS = 2_000;
const SCAN = encodeQuery({ type: 'scan', start: new Uint8Array(), end: null, limit: 10 });

let directory = '';
let level: ClassicLevel<Uint8Array, Uint8Array>;
let merged: (readonly [Uint8Array, Uint8Array])[] = [];
beforeEach(() => {
  merged = [];
  directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-state-'));
  const bytes = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  level = new ClassicLevel(directory, { ...bytes, writeBufferSize: 65_536 });
});
afterEach(async () => {
  await level.close();
  rmSync(directory, { recursive: true });
});

/** A database in which a round of a scan, and a probe, take these times. */
function slowed(ms: { readonly round: number; readonly probe: number }): MachineDatabase {
  let nowMs = 0;
  const database: StateDatabase = {
    open: () => level.open(),
    close: () => level.close(),
    clear: (range) => level.clear(range),
    getSync: (at) => level.getSync(at),
    snapshot: () => level.snapshot(),
    batch: () => level.batch(),
    compactRange: (start, end) => {
      // An empty range compacts nothing, but writes the range to a table.
      if (!equalBytes(start, end)) merged.push([start, end]);
      return level.compactRange(start, end);
    },
    iterator: (options) => {
      const iterator = (level as StateDatabase).iterator(options);
      return {
        nextv: (size) => {
          // An empty range has no deleted records in the way.
          if (options.gte[0] === ALL.gte[0])
            nowMs += options.values === false ? ms.probe : ms.round;
          return iterator.nextv(size);
        },
        seek: (at) => iterator.seek(at),
        close: () => iterator.close(),
      };
    },
  };
  return withAutoCompaction(database, () => nowMs);
}

/** Scans, in two rounds, a state machine in which all items but the last were deleted. */
async function scan(ms: Parameters<typeof slowed>[0]): Promise<void> {
  const machine = await open(slowed(ms));
  const name = (at: number): string => `key ${String(at).padStart(4, '0')}`;
  let first = 1n;
  for (const deletes of [false, true])
    for (let at = 0; at < ROWS; at += 250) {
      const commands = Array.from({ length: 250 }, (_, i) =>
        deletes
          ? ({ type: 'delete', key: key(name(at + i)) } as const)
          : put(name(at + i), 'x'.repeat(50)),
      );
      await applyNext(machine, request({ first, acknowledged: first - 1n, commands }));
      first += 250n;
    }
  await applyNext(
    machine,
    request({ first, acknowledged: first - 1n, commands: [put('last', '1')] }),
  );
  const { result } = await machine.query(SCAN, { id: ALICE, role: 'reader' });
  expect(decodeQueryResult(result)).toMatchObject({ value: { items: [{ key: key('last') }] } });
  // Closing waits for a compaction.
  await machine.close();
}

test('L2: a range in which scans are slow is compacted', async () => {
  await scan({ round: 60, probe: 60 });
  expect(merged).toContainEqual([ALL.gte, ALL.lt]);
});

test('L2: a range is not compacted if its scans only waited for a thread or the disk', async () => {
  await scan({ round: 60, probe: 0 });
  expect(merged).toEqual([]);
});
