/** A1: an executor compares its replay with the file `executed`. A new database stands for the state after a kill. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { entryAt, memoryDatabase, request } from '../../scripts/lib/fixtures/machine.ts';
import type { ClusterId } from '../../src/consensus/model/ids.ts';
import { toRawMachine } from '../../src/machine/custom-adapter.ts';
import { encodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { ExecutedFile } from '../../src/storage/executed-file.ts';

const OWNER = { genesis: { clusterId: 'a' as ClusterId }, machine: 'm' };
const DIFFERS = { code: 'replay-differs' };
let directory: string;
let path: string;

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'tangaroa-executed-'));
  path = join(directory, 'executed');
  return () => fs.rmSync(directory, { recursive: true });
});

function entry(index: number, branch = 0) {
  const raw = [encodeCustomMachineCommand('command', Uint8Array.of(index))];
  const plain = entryAt(index, [request({ first: BigInt(index), raw })]);
  return { ...plain, hash: digest(Uint8Array.of(index, branch)) };
}

/** Starts with an empty state. The code differs for the command of the entry `changedAt`. */
async function start(changedAt = 0, owner = OWNER) {
  const replays = await ExecutedFile.open(directory, owner);
  onTestFinished(() => replays.close());
  const machine = toRawMachine(
    { name: 'm', apply: (key, { state }) => state.put(key, `${key[0] === changedAt}`) },
    () => undefined,
  );
  const deps = { database: memoryDatabase(), digest, machine, queryLimit: undefined, replays };
  const executor = await openExecutor(deps);
  const applyTo = async (last: number): Promise<void> => {
    while (executor.applied.index < last) await executor.apply(entry(executor.applied.index + 1));
  };
  return { executor, replays, applyTo };
}

test.for([1, 3])(
  'A1: other code for entry %i stops the replay, and the right code passes',
  async (at) => {
    await (await start()).applyTo(3);
    const wrong = await start(at);
    await wrong.applyTo(2);
    const replies: unknown[] = [];
    await expect(
      wrong.executor.apply(entry(3), (each) => replies.push(each)),
    ).rejects.toMatchObject(DIFFERS);
    expect([replies, wrong.executor.applied.index]).toEqual([[], 2]);
    await (await start()).applyTo(4);
    await expect((await start(4)).applyTo(4)).rejects.toMatchObject(DIFFERS);
  },
);

test('A1: code that differs only for new entries passes', async () => {
  await (await start()).applyTo(3);
  await expect((await start(4)).applyTo(5)).resolves.toBeUndefined();
});

test('A1: an entry that was only executed speculatively (C7) is compared, too', async () => {
  const { executor } = await start();
  for (const index of [1, 2]) await executor.execute(entry(index));
  await executor.apply(entry(1));
  await expect((await start(2)).applyTo(2)).rejects.toMatchObject(DIFFERS);
});

test('A1: a replay gives no early reply until it is compared', async () => {
  await (await start()).applyTo(2);
  const { executor, applyTo } = await start();
  await applyTo(1);
  expect(await executor.execute(entry(2))).toBeNull();
  await applyTo(2);
  expect(await executor.execute(entry(3))).toHaveLength(1);
});

test('A1: a speculative entry that another has replaced stops nothing', async () => {
  await (await start(1)).executor.execute(entry(1, 1));
  const { applyTo, replays } = await start();
  await applyTo(1);
  expect(replays.isPending).toBe(false);
});

test('A1: a snapshot of a quorum (K7) overrules the file, and later entries are recorded again', async () => {
  const diverged = await start(1);
  await diverged.applyTo(2);
  await diverged.replays.clear();
  expect((await start()).replays.isPending).toBe(false);
  await diverged.applyTo(3);
  expect((await start()).replays.isPending).toBe(true);
});

test.for<[string, () => void, typeof OWNER?]>([
  ['is empty', () => fs.writeFileSync(path, '')],
  ['has zeros', () => fs.writeFileSync(path, Buffer.alloc(4_096))],
  ['has a flipped bit', () => fs.writeFileSync(path, fs.readFileSync(path).fill('3', 0, 1))],
  ['is a folder', () => (fs.rmSync(path), fs.mkdirSync(path))],
  ['is a link', () => (fs.renameSync(path, `${path}.2`), fs.symlinkSync(`${path}.2`, path))],
  ['is of another state machine', () => undefined, { ...OWNER, machine: 'n' }],
  [
    'is of another cluster',
    () => undefined,
    { ...OWNER, genesis: { clusterId: 'b' as ClusterId } },
  ],
])('A1: a file that %s stops nothing', async ([, change, owner]) => {
  await (await start()).applyTo(2);
  change();
  const { applyTo, replays } = await start(1, owner);
  expect(replays.isPending).toBe(false);
  await applyTo(4);
  await replays.clear();
});
