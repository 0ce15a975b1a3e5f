/**
 * A1: results, charges and digests do not depend on when the database answers, or with how many rows.
 *
 * @module-tag long
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import { ALICE, BOB, entryAt, request, sha256 } from '../../../scripts/lib/fixtures/machine.ts';
import { encode, MACHINES, type Command, type Program } from './programs.ts';
import { randomDisk, randomLog, replay, type Disk, type Log } from './replay.ts';
import { sized } from '../../support/size.ts';

async function expectAgreement(log: Log, machine: RawMachine, seed: number): Promise<void> {
  const expected = await replay(log, machine, (inner) => inner);
  for (const [n, mode] of (['applying', 'speculating', 'restarting'] as const).entries())
    expect(await replay(log, machine, randomDisk(seed + n), mode)).toEqual(expected);
}

function checkRandomLogs(machine: RawMachine, numRuns: number): Promise<void> {
  const seeds = fc.noBias(fc.noShrink(fc.nat()));
  const agree = (seed: number) => expectAgreement(randomLog(seed), machine, seed);
  return fc.assert(fc.property(seeds, agree), { numRuns });
}

function logOf(...commands: Command[]): Log {
  const requests = [request({ first: 1n, raw: commands.map((each) => encode(each)) })];
  return { entries: [{ ...entryAt(1, requests), isMetered: true }], queries: [] };
}

const NOTHING: Program = ['wait', 0];
const list = (prefix: string, body: Program = NOTHING): Program => ['scan', prefix, 999, body];
const BOTH = [list('large/'), list('small/')];
/** Leaves enough to open two scans, and to read a few rows. */
const MOST_STEPS = limits.commandStepsMax - 140;

const EXAMPLES = Object.entries<Command>({
  'two scans that exceed the steps': { steps: MOST_STEPS, program: ['allSettled', BOTH] },
  'two limits that are reached together': {
    steps: MOST_STEPS,
    mebibytes: 397,
    program: ['allSettled', BOTH],
  },
  'a race of scans': { program: ['race', BOTH] },
  'a race of a scan and a promise': { program: ['race', [list('few/'), ['wait', 40]]] },
  'a scan that fails beside another': {
    program: ['all', [list('small/'), list('large/', ['throw'])]],
  },
  'an abandoned scan': { program: ['sequence', [['abandon', 'large/', 4], list('few/')]] },
});

for (const [name, machine] of Object.entries(MACHINES)) {
  test(`A1: nodes with different disks agree on random commands of a ${name} state machine`, () =>
    checkRandomLogs(machine, 16));

  test(`A1: they agree on many logs of a ${name} state machine`, () =>
    checkRandomLogs(machine, sized(40, 200)));

  test.for(EXAMPLES)(`A1: they agree on %s in a ${name} state machine`, async ([, command]) => {
    const log = logOf(command, { program: list('medium/') });
    const check = async (checked: RawMachine) => {
      for (const seed of [0, 3, 6]) await expectAgreement(log, checked, seed);
    };
    await check(machine);
    // The negative control: the executor leaves the scans of a sequential machine to the disk.
    await expect(check({ ...machine, isSequential: true })).rejects.toThrow('to deeply equal');
  });

  test.for(['nextv', 'close'] as const)(
    `A2, D9: a ${name} state machine stops if %s fails in a scan that its command has abandoned`,
    async (method) => {
      const failing: Disk = (inner) => {
        let hasRows = false;
        const failIn = (call: string) => {
          if (hasRows && call === method) throw new Error('disk gone');
        };
        return {
          nextv: (size) =>
            inner
              .nextv(size)
              .then((rows) => ((hasRows ||= rows.length > 0), failIn('nextv'), rows)),
          close: () => inner.close().then(() => failIn('close')),
        };
      };
      const log = logOf({ program: ['abandon', 'small/', 1] });
      await expect(replay(log, machine, failing)).rejects.toThrow('disk gone');
    },
  );
}

test('A1: nodes agree on writes that a raw state machine has not awaited', async () => {
  for (let microtasks = 0; microtasks < 100; microtasks += 9) {
    const late: Program = [
      'sequence',
      [
        ['wait', microtasks],
        ['put', 'late'],
      ],
    ];
    const raw = [encode({ program: ['race', [['get', 'late'], late]] })];
    const requests = [ALICE, BOB].map((client) => request({ client, first: 1n, raw }));
    const entry = { ...entryAt(1, requests), limits: [{ prefix: '', bytes: 2 ** 40 }] };
    await expectAgreement({ entries: [entry], queries: [] }, MACHINES.raw, microtasks);
  }
});

test('A1: logs of 0.6.0 replay as on a node of that release whose LevelDB answered in the order of the calls', async () => {
  const lines = [];
  for (let seed = 0; seed < 100; seed++)
    lines.push(await replay(randomLog(seed), MACHINES.custom, randomDisk(seed)));
  // 627cba8d computes this digest on LevelDB. If it changes, nodes of different releases diverge.
  // The charges are left out, because each node uses them only for its own rate limits (L2).
  expect(sha256(utf8(lines.join().replaceAll(/work [\d.]+/gu, '')))).toBe(
    '5b6db3b2cd222975c7df0e04da16d4284d784ce925ef29fbe28a4af5bfb0e997',
  );
});
