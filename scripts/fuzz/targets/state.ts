/** The state on a node's disk, whose records have no checksums. */
import { concatBytes } from '../../../src/base/bytes.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import { DamagedState } from '../../../src/machine/raw.ts';
import { memoryDatabase, open } from '../../lib/fixtures/machine.ts';
import { decodeSteps, encodeSteps } from '../steps.ts';
import { normalizeReason, type FuzzTarget, type FuzzVerdict } from '../target.ts';

const CLIENT = 'ab'.repeat(32);
const PUT = Uint8Array.from([1, 0, 1, 97, 0, 0, 0, 0, 1, 120]);
const GET = Uint8Array.from([2, 0, 1, 97]);
const SCAN = Uint8Array.from([5, 0, 0, 0, 0, 0, 0, 9]);
const ADD = Uint8Array.from([4, 0, 1, 97, 0, 0, 0, 0, 0, 0, 0, 1]);

async function apply(
  machine: ReplicatedStateMachine,
  first: bigint,
  commands: readonly Uint8Array[],
): Promise<void> {
  const index = machine.applied.index + 1;
  if (!Number.isSafeInteger(index)) return;
  const request = { client: CLIENT, role: 'writer', first, acknowledged: 0n };
  const requests = [{ ...request, digest: 'cd'.repeat(32), commands }];
  const hash = 'ee'.repeat(32);
  await machine.apply({ index, hash, timestamp: 1, requests, forgotten: [], sealed: [] });
}

/**
 * Each step is a record, and `who` is the length of its key. Afterwards a client asks, and the node applies an entry.
 */
async function run(input: Uint8Array): Promise<FuzzVerdict> {
  const database = memoryDatabase();
  for (const { who, bytes } of decodeSteps(input))
    // A database does not accept an empty key.
    if (who > 0 && bytes.length > 0) await database.put(bytes.slice(0, who), bytes.slice(who));
  try {
    const machine = await open(database);
    const asked = { client: CLIENT, first: 1n, count: 2, digest: 'cd'.repeat(32) };
    const known = await machine.lookup(asked);
    if (known.type === 'known') known.results();
    const verdicts: (string | number | undefined)[] = [known.type];
    for (const query of [Uint8Array.of(16), Uint8Array.of(17), GET, SCAN])
      verdicts.push((await machine.query(query, { id: CLIENT, role: 'admin' })).result[0]);
    await apply(machine, 1n, [GET, ADD]);
    await machine.close();
    return verdicts.join(' ');
  } catch (error) {
    if (error instanceof DamagedState) return normalizeReason(error.message);
    throw error;
  }
}

export const stateRecordsTarget: FuzzTarget = {
  name: 'state-records',
  takes: 'the state machine’s records: it opens them, answers queries, and applies an entry',
  holds: 'it answers, or throws a DamagedState that names the record',
  shape: 'steps',
  seeds: async () => {
    const database = memoryDatabase();
    const machine = await open(database);
    for (const first of [1n, 3n, 5n, 7n]) await apply(machine, first, [PUT, ADD]);
    const records = await database.iterator().all();
    const steps = records.map(([key, value]) => ({
      kind: 0,
      who: key.length,
      bytes: concatBytes(key, value),
    }));
    return [encodeSteps(steps)];
  },
  run,
};
