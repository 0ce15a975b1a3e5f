/**
 * D8: a node rebuilds a state that an earlier release has written.
 *
 * @module-tag long
 */
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { toItemDbKey } from '../../../src/machine/layout.ts';
import { findFreePorts } from '../../../src/network/free-ports.ts';
import { startNode } from '../../../src/server/node.ts';
import type { NodeOptions } from '../../../src/server/node-options.ts';
import { entryKeyRange } from '../../../src/storage/log-records.ts';
import { COUNTER_MACHINE, BackupFixture } from '../../backup/backup-fixture.ts';
import { classicLevel } from '../../storage/fixtures.ts';

let stage: BackupFixture;
const inNode = (...names: string[]): string => stage.path('old/node1', ...names);
const newStates = (): string[] =>
  readdirSync(inNode('state')).filter((name) => name.startsWith('new.'));
const MACHINE = {
  ...COUNTER_MACHINE,
  query: (key, state) => state.get(key) ?? '',
} satisfies typeof COUNTER_MACHINE;

async function start(options: Partial<NodeOptions> = {}) {
  const lines: string[] = [];
  const node = await startNode(
    { store: inNode(), machine: MACHINE, ...options },
    { log: (_, code, text) => lines.push(`${code}: ${text}`) },
  );
  const about = (): string => lines.filter((line) => line.startsWith('rebuil')).join('\n');
  return { node, about, [Symbol.asyncDispose]: () => node.stop() };
}

async function read(key: string): Promise<string | null> {
  return (await (await stage.client('old')).read(key)).text();
}

/** Opens the state as an earlier release does, and leaves a record in it that no entry has written. */
async function openAsEarlierRelease(): Promise<void> {
  await using state = classicLevel(inNode('state'));
  await state.put(toItemDbKey(utf8('deleted')), utf8('is back'));
  await state.compactRange(Uint8Array.of(0), Uint8Array.of(0xff));
}

/** Each test gets a copy of this fixture's cluster. */
let original: BackupFixture;
beforeAll(async () => {
  stage = original = await BackupFixture.make(1);
  await using _ = await start();
  const client = await stage.client('old');
  await client.propose('visits');
  // The second snapshot lets the node delete the entries up to the first.
  for (const backup of ['first', 'second'])
    await stage.checkpoint(stage.path(backup), () => client.propose('visits'));
  for (let n = 0; n < 2; n++) await client.propose('visits');
  await client.close();
});
afterAll(() => original[Symbol.asyncDispose]());
beforeEach(() => {
  stage = new BackupFixture();
  cpSync(original.path('old'), stage.path('old'), { recursive: true });
});
afterEach(() => stage[Symbol.asyncDispose]());

test('D8: the state is rebuilt once after each opening by an earlier release, and the old one is deleted', async () => {
  for (const isOpened of [false, true, false, true]) {
    if (isOpened) await openAsEarlierRelease();
    const { out } = await stage.run('doctor', inNode());
    const { node, about } = await start();
    expect([await read('visits'), await read('deleted')]).toEqual(['5', '']);
    await node.stop();
    expect(about()).toMatch(isOpened ? /0 of \d+ entries[^]*old one is deleted$/u : /^$/u);
    expect(out.includes('an earlier release wrote the state')).toBe(isOpened);
    expect(newStates()).toEqual([]);
  }
});

test('D8: /readyz shows the progress, and a rebuild starts again after a crash', async () => {
  await openAsEarlierRelease();
  const [port = 0] = await findFreePorts('127.0.0.1', 1);
  let resume = (): void => undefined;
  const paused = new Promise<void>((resolve) => (resume = resolve));
  const apply: typeof MACHINE.apply = async (...given) =>
    paused.then(() => MACHINE.apply(...given));
  const starting = start({ admin: `${port}`, machine: { ...MACHINE, apply } });
  const readyz = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/readyz`)).text();
  await expect
    .poll(readyz, { timeout: 60_000 })
    .toMatch(/^not ready\n[^]*rebuilding the state: [1-9]\d* of \d+ entries/u);
  expect(newStates()).toHaveLength(1);
  // The files of this moment are those that a crash would leave.
  cpSync(inNode(), stage.path('crashed'), { recursive: true });
  resume();
  await (await starting).node.stop();
  rmSync(inNode(), { recursive: true });
  cpSync(stage.path('crashed'), inNode(), { recursive: true });
  await using _ = await start();
  expect([await read('visits'), await read('deleted')]).toEqual(['5', '']);
  await expect.poll(newStates, { timeout: 60_000 }).toEqual([]);
});

test.for<[string, () => Promise<void> | void, RegExp]>([
  [
    'a part of the snapshot is damaged',
    () => {
      for (const name of readdirSync(inNode('snapshots')))
        writeFileSync(inNode('snapshots', name), 'damaged');
    },
    /its snapshot at entry \d+ is incomplete or damaged\. Restart the node after its next snapshot/u,
  ],
  [
    'the disk is nearly full',
    async () => {
      const space = { ...(await fs.statfs(inNode())), bavail: 0 };
      const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue(space);
      syncBuiltinESMExports();
      onTestFinished(() => {
        statfs.mockRestore();
        syncBuiltinESMExports();
      });
    },
    /needs about 33 MiB on the disk of .*, and 0 MiB are free\. Free some space/u,
  ],
])('D8: the node keeps its state if %s', async ([, prepare, reason]) => {
  await openAsEarlierRelease();
  await prepare();
  for (let starts = 0; starts < 2; starts++) {
    await using started = await start();
    expect(started.about()).toMatch(reason);
    expect([await read('visits'), newStates()]).toEqual(['5', []]);
  }
});

test('D8: the state is kept if the log lacks an entry', async () => {
  await openAsEarlierRelease();
  {
    await using log = classicLevel(inNode('log'));
    const [, key] = await log.keys({ ...entryKeyRange(0, 1_000), reverse: true }).all();
    await log.del(key as Uint8Array);
  }
  const stop = new AbortController();
  const lines: string[] = [];
  const log = (_: string, code: string, text: string): void => {
    lines.push(text);
    if (code === 'repairing') stop.abort();
  };
  const starting = startNode({ store: inNode(), machine: MACHINE }, { log, stop: stop.signal });
  await expect(starting).rejects.toMatchObject({ code: 'ABORT_ERR' });
  expect(lines.join()).toMatch(/cannot rebuild it: in its log, entry \d+ .*is missing/u);
  expect([newStates(), existsSync(inNode('state/CURRENT'))]).toEqual([[], true]);
});

test('D8: a state that release 0.4.0 had set aside is deleted once the node has a state', async () => {
  mkdirSync(inNode('state.old-7'));
  await using _ = await start();
  expect(existsSync(inNode('state.old-7'))).toBe(false);
});

test('D6: a damaged state stays on the disk while nothing can replace it', async () => {
  const tables = readdirSync(inNode('state')).filter((name) => name.endsWith('.ldb'));
  rmSync(inNode('state/CURRENT'));
  cpSync(inNode('snapshots'), stage.path('snapshots'), { recursive: true });
  rmSync(inNode('snapshots'), { recursive: true });
  const stop = new AbortController();
  const log = (_: string, code: string): void => void (code === 'restoring' && stop.abort());
  const starting = startNode({ store: inNode(), machine: MACHINE }, { log, stop: stop.signal });
  await expect(starting).rejects.toMatchObject({ code: 'ABORT_ERR' });
  expect(readdirSync(inNode('state/damaged'))).toEqual(expect.arrayContaining(tables));
  cpSync(stage.path('snapshots'), inNode('snapshots'), { recursive: true });
  await using _ = await start();
  expect([await read('visits'), existsSync(inNode('state/damaged'))]).toEqual(['5', false]);
});
