/** Tests that prefetching changes only the timing of scans, and not their results. */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import {
  applyNext,
  memoryDatabase,
  open,
  put,
  remove,
  request,
  resultsOf,
  scan,
  resultKind,
} from '../../scripts/lib/fixtures/machine.ts';

const SCAN = scan('', null, 5);

test('a scan sees earlier writes of its entry, and no later ones', async () => {
  const machine = await open(memoryDatabase());
  await applyNext(machine, request({ first: 1n, commands: [put('a', '1')] }));
  const commands = [SCAN, put('b', '2'), SCAN, remove('a'), SCAN];
  const [outcome] = await applyNext(machine, request({ first: 2n, commands }));
  const found = resultsOf(outcome).map((result) =>
    result.type === 'scan' ? result.items.map((item) => String.fromCharCode(...item.key)) : null,
  );
  expect(found).toEqual([['a'], null, ['a', 'b'], null, ['b']]);
});

test('some scans are open at once, and none remain, even if they never ran', async () => {
  const database = memoryDatabase();
  const iterator = database.iterator.bind(database);
  let [now, most] = [0, 0];
  Object.assign(database, {
    iterator: (range: Parameters<typeof iterator>[0]) => {
      most = Math.max(most, ++now);
      const begun = iterator(range);
      const close = begun.close.bind(begun);
      return Object.assign(begun, {
        close: () => {
          now--;
          return close();
        },
      });
    },
  });
  const machine = await open(database);
  const scans = Array.from({ length: limits.commandsPerRequestMax }, () => SCAN);
  const of = (client: number, ...commands: readonly KeyValueCommand[]) =>
    request({ first: 1n, client: String(client).repeat(64), commands });
  const busy = [0, 1, 2, 3].map((client) => of(client, ...scans));
  // The numbers of this request were used before, so none of its scans runs.
  const reused = of(0, SCAN, SCAN, put('a', '1'));
  const last = of(9, put('a', '1'), SCAN);
  const outcomes = await applyNext(machine, busy[0]!, reused, ...busy.slice(1), last);
  const verdicts = outcomes.map((outcome) => resultKind(resultsOf(outcome).at(-1)));
  expect(verdicts).toEqual(['scan', 'sequence-reused', 'busy', 'busy', 'busy', 'busy']);
  expect(most).toBeGreaterThan(1);
  expect(most).toBeLessThanOrEqual(16);
  expect(now).toBe(0);
});
