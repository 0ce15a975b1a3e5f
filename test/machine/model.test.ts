/** Compares random histories with a simple model, with restarts in between. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import type { ReplicatedStateMachine, RequestToExecute } from '../../src/machine/machine.ts';
import {
  KeyValueModel,
  type KeyValueModelRequest,
} from '../../scripts/sim/simulator/checkers/model.ts';
import { commands, fewKeys, fewValues } from './arbitraries.ts';
import {
  ALICE,
  applyNext,
  queryMachine,
  BOB,
  memoryDatabase,
  open,
  request,
  resultsOf,
  scan,
  sha256,
  timeOf,
  type MemoryDatabase,
} from '../../scripts/lib/fixtures/machine.ts';

type Sent = RequestToExecute & { readonly plain: readonly KeyValueCommand[] };
interface Step {
  readonly requests: readonly Sent[];
  readonly restart: boolean;
}

const someCommands = fc.array(commands(fewKeys, fewValues), { minLength: 1, maxLength: 4 });

const sent: fc.Arbitrary<Sent> = fc
  .record({
    client: fc.constantFrom(ALICE, BOB),
    session: fc.constantFrom(undefined, 'aa'.repeat(8), 'bb'.repeat(8)),
    role: fc.constantFrom('writer', 'writer', 'admin', 'reader'),
    // Most numbers are close to each other, so that they collide, and some are at the window's edge.
    first: fc.oneof({ weight: 9, arbitrary: fc.bigInt(0n, 40n) }, fc.bigInt(250n, 300n)),
    acknowledged: fc.oneof({ weight: 3, arbitrary: fc.constant(0n) }, fc.bigInt(0n, 45n)),
    plain: someCommands,
  })
  .map(({ plain, ...parts }) => ({ ...request({ ...parts, commands: plain }), plain }));

/** Entries with requests from a pool, so that some are repeated in the same entry or later. */
const histories: fc.Arbitrary<readonly Step[]> = fc
  .array(sent, { minLength: 1, maxLength: 25 })
  .chain((pool) =>
    fc.array(
      fc.record({
        requests: fc.array(fc.constantFrom(...pool), { maxLength: 5 }),
        restart: fc.boolean(),
      }),
      { minLength: 1, maxLength: 12 },
    ),
  );

function modelled(requests: readonly Sent[]): readonly KeyValueModelRequest[] {
  return requests.map(({ plain, ...rest }) => ({ ...rest, commands: plain }));
}

async function expectState(machine: ReplicatedStateMachine, model: KeyValueModel): Promise<void> {
  const all = scan('', null, 1_000);
  expect(await queryMachine(machine, all)).toEqual(model.scan(all.start, null, all.limit));
  const none = { acknowledged: 0n, executed: 0n };
  for (const client of [ALICE, BOB])
    expect(await queryMachine(machine, { type: 'session' }, { id: client })).toEqual({
      type: 'session',
      ...(model.clients.get(client)?.numbers ?? none),
    });
}

async function play(
  database: MemoryDatabase,
  steps: readonly Step[],
  restarts: boolean,
): Promise<ReplicatedStateMachine> {
  let machine = await open(database);
  for (const step of steps) {
    await applyNext(machine, ...step.requests);
    if (restarts && step.restart) machine = await open(database);
  }
  return machine;
}

describe('a random history', () => {
  test('has the same results as the model, with restarts at any time', async () => {
    await fc.assert(
      fc.property(histories, async (steps) => {
        const database = memoryDatabase();
        let machine = await open(database);
        const model = new KeyValueModel();
        for (const { requests, restart } of steps) {
          const index = machine.applied.index + 1;
          const expected = model.applyEntry(modelled(requests), [], index, timeOf(index));
          const outcomes = await applyNext(machine, ...requests);
          expect(outcomes.map((o) => ({ index: o.index, results: resultsOf(o) }))).toEqual(
            expected,
          );
          if (restart) machine = await open(database);
          await expectState(machine, model);
        }
      }),
      { numRuns: 150 },
    );
  }, 60_000);

  test('has equal digests for equal writes, with restarts at any time', async () => {
    await fc.assert(
      fc.property(histories, async (steps) => {
        const [one, other] = [
          await play(memoryDatabase(), steps, true),
          await play(memoryDatabase(), steps, false),
        ];
        expect(one.applied).toEqual(other.applied);
        expect(one.stateDigest).toBe(other.stateDigest);
      }),
      { numRuns: 100 },
    );
  }, 60_000);

  test('has a different digest from then on if one write differs', async () => {
    const value = fc.uint8Array({ maxLength: 20 });
    await fc.assert(
      fc.property(histories, fc.nat(), value, value, async (steps, at, a, b) => {
        fc.pre(sha256(a) !== sha256(b));
        const digests = [];
        for (const written of [a, b]) {
          const command: KeyValueCommand = { type: 'put', key: Uint8Array.of(9), value: written };
          // Uses a new client, so that the write is executed.
          const more = request({
            client: sha256(Uint8Array.of(1)),
            first: 1n,
            commands: [command],
          });
          const place = at % steps.length;
          const changed = steps.map((step, i) =>
            i === place
              ? { ...step, requests: [...step.requests, { ...more, plain: [command] }] }
              : step,
          );
          digests.push((await play(memoryDatabase(), changed, false)).stateDigest);
        }
        expect(digests[0]).not.toBe(digests[1]);
      }),
      { numRuns: 100 },
    );
  }, 60_000);

  test('sometimes repeats, collides, is too old, fails and commits transactions', async () => {
    const seen = new Set<string>();
    for (const steps of await fc.sample(histories, { numRuns: 200, seed: 7 })) {
      const model = new KeyValueModel();
      for (const { requests } of steps)
        for (const { results } of model.applyEntry(modelled(requests)))
          for (const result of results)
            seen.add(result.type === 'error' ? result.code : result.type);
    }
    for (const wanted of ['sequence-reused', 'too-old', 'invalid-request', 'superseded'])
      expect(seen).toContain(wanted);
    for (const wanted of ['counter-overflow', 'not-a-counter', 'forbidden', 'transaction', 'scan'])
      expect(seen).toContain(wanted);
  });
});
