/**
 * After the time of a failover, an ordinary program is served as well as before. `npm test` runs the fixed rows and a sample
 * of the pairwise ones. A check of full size runs every combination.
 */
import { expect, test } from 'vitest';
import { sampled, sized } from '../../support/size.ts';
import { runProgram, type ProgramRow } from './program.ts';
import { ALL_ROWS, findHarms, FIXED_ROWS, PAIRWISE_ROWS } from './table.ts';

function titled(rows: readonly ProgramRow[]): [string, ProgramRow][] {
  return rows.map((row) => {
    const { calls, activity, timeoutMs, path, event } = row;
    return [`${calls}, ${activity}, timeout ${timeoutMs} ms, ${path}, ${event}`, row];
  });
}

async function expectNoHarm([, row]: [string, ProgramRow]): Promise<void> {
  expect(findHarms(row, await runProgram(row))).toEqual([]);
}

const rows = titled(sized(PAIRWISE_ROWS, ALL_ROWS));
const sample = sampled(2, rows);

test.for([...titled(FIXED_ROWS), ...sample])('%s', expectNoHarm);
test.for(rows.filter((row) => !sample.includes(row)))('%s', { tags: 'long' }, expectNoHarm);

test('the table reports a program whose calls cannot fit their timeout', async () => {
  const row = { ...FIXED_ROWS[0]!, event: 'no event', path: '150 ms', timeoutMs: 100 } as const;
  const harms = findHarms(row, await runProgram(row));
  expect(harms).toContainEqual(expect.stringMatching(/^failed calls before/u));
});
