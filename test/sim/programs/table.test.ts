/**
 * After the time of a failover, an ordinary program is served as well as before. The check runs the fixed rows and
 * the pairwise ones. A check of full size runs every combination.
 *
 * @module-tag long
 */
import { expect, test, vi } from 'vitest';
import { InFlightRequests } from '../../../src/client/writes/in-flight.ts';
import { notSentError } from '../../../src/client/errors.ts';
import { sized } from '../../support/size.ts';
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

test.for(titled([...FIXED_ROWS, ...sized(PAIRWISE_ROWS, ALL_ROWS)]))('%s', expectNoHarm);

test('the table reports a program whose calls cannot fit their timeout', async () => {
  const row = { ...FIXED_ROWS[0]!, event: 'no event', path: '150 ms', timeoutMs: 100 } as const;
  const harms = findHarms(row, await runProgram(row));
  expect(harms).toContainEqual(expect.stringMatching(/^failed calls before/u));
});

test('the table reports a client that fails the calls which wait for a failover', async () => {
  const row = { ...FIXED_ROWS[0]!, event: 'a hung leader', timeoutMs: 30_000 } as const;
  expect(findHarms(row, await runProgram(row))).toEqual([]);

  const onAnswer = Reflect.get(InFlightRequests.prototype, 'onAnswer');
  vi.spyOn(InFlightRequests.prototype, 'onAnswer').mockImplementation(function (
    this: InFlightRequests,
    request,
    ...rest
  ) {
    if (request.isRepeated)
      for (const command of request.commands)
        command?.caller.reject(notSentError('timeout', 'lost'));
    onAnswer.call(this, request, ...rest);
  });
  expect(findHarms(row, await runProgram(row))).toEqual([
    expect.stringMatching(/^failed calls overall/u),
  ]);
});
