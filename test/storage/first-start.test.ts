/**
 * D1: tests that a power failure at any moment of a node's first start does no harm, and that the node never mistakes a
 * lost log for a new one.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import {
  createDataDirectory,
  openDataDirectory,
  type DataDirectory,
} from '../../src/storage/data-directory.ts';
import { clearDamageMarker } from '../../src/storage/databases.ts';
import {
  classicLevel,
  DIRECTORY_CONTENT,
  LOG_OPTIONS,
  termRecord,
  openWhole,
  type WholeLog,
} from './fixtures.ts';

let parent: string;
let path: string;
/** The files that LevelDB writes for a new database, by name. The second manifest replaces the first one. */
let manifests: readonly [Uint8Array, Uint8Array];

beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'tangaroa-first-'));
  path = join(parent, 'node');
  await createDataDirectory(path, DIRECTORY_CONTENT);
  const made = join(parent, 'made');
  // If the second manifest cannot be written, the first one stays.
  await mkdir(join(made, 'MANIFEST-000002'), { recursive: true });
  await classicLevel(made)
    .open()
    .catch(() => undefined);
  const first = await readFile(join(made, 'MANIFEST-000001'));
  await rm(made, { recursive: true });
  const database = classicLevel(made);
  await database.open();
  await database.close();
  manifests = [first, await readFile(join(made, 'MANIFEST-000002'))];
});
afterAll(() => rm(parent, { recursive: true }));
beforeEach(forget);

async function forget(): Promise<void> {
  for (const name of ['log', 'state', 'promised'])
    await rm(join(path, name), { recursive: true, force: true });
}

async function start(): Promise<{ readonly directory: DataDirectory; readonly log: WholeLog }> {
  const directory = await openDataDirectory(path);
  try {
    const { log: database, mark, damage } = directory;
    const log = await openWhole(database, { ...LOG_OPTIONS, mark, damage: damage.log });
    return { directory, log };
  } catch (error) {
    await directory.close();
    throw error;
  }
}

async function startAndStop(): Promise<void> {
  await (await start()).directory.close();
}

type Files = Readonly<Record<string, Uint8Array | null>>;

async function write(directory: string, files: Files): Promise<void> {
  await mkdir(directory, { recursive: true });
  for (const [name, bytes] of Object.entries(files))
    if (bytes !== null) await writeFile(join(directory, name), bytes);
}

/** The parts of an unsynced file that a power failure may leave: nothing, a part, or all of it. */
function remains(whole: Uint8Array): readonly (Uint8Array | null)[] {
  return [null, whole.subarray(0, whole.length / 2), whole];
}

/** Any files of a new database may exist while others do not, because its directory was not synced either. */
function unfinished(): readonly Files[] {
  const [first, second] = manifests;
  const names = [
    null,
    ...['', 'MANIFEST-000001\n', 'MANIFEST-000002\n'].map((s) => Buffer.from(s)),
  ];
  return names.flatMap((current) =>
    remains(first).flatMap((one) =>
      remains(second).flatMap((two) =>
        [null, new Uint8Array()].map((journal) => ({
          CURRENT: current,
          'MANIFEST-000001': one,
          'MANIFEST-000002': two,
          '000003.log': journal,
        })),
      ),
    ),
  );
}

test(
  'a power failure before the databases are complete: the next start creates them',
  { tags: 'long' },
  async () => {
    for (const files of unfinished()) {
      await forget();
      await write(join(path, 'log'), files);
      await startAndStop();
    }
    await forget();
    const [first] = manifests;
    const current = Buffer.from('MANIFEST-000001\n');
    await write(join(path, 'state'), { CURRENT: current, 'MANIFEST-000001': first.subarray(1) });
    await startAndStop();
  },
);

test('a power failure while the write counter and the first record are written', async () => {
  await startAndStop();
  const log = join(path, 'log');
  const journal = (await readdir(log)).find((name) => name.endsWith('.log')) ?? '';
  const [records, mark] = [
    await readFile(join(log, journal)),
    await readFile(join(path, 'promised')),
  ];
  expect(records.length).toBeGreaterThan(0);
  for (const promised of remains(mark).slice(1))
    for (const written of remains(records).slice(1)) {
      await forget();
      await startAndStop();
      await write(log, { [journal]: written });
      await write(path, { promised });
      await startAndStop();
    }
});

test("D6: a node's promises survive damage, or the node stays stopped", async () => {
  const { directory, log } = await start();
  await log.store.write([termRecord(1)]);
  await directory.close();
  const damage = (): Promise<void> => writeFile(join(path, 'log', 'CURRENT'), 'MANIFEST-000001\n');
  await damage();
  const again = await start();
  expect(again.log.recovered.term).toEqual(termRecord(1).record);
  await clearDamageMarker(join(path, 'log'));
  await again.directory.close();
  // Without the write counter, nothing shows that these are the last promises.
  await damage();
  await rm(join(path, 'promised'));
  for (let starts = 0; starts < 2; starts++)
    await expect(startAndStop()).rejects.toThrow(/voter records do not match the newest write/u);
});
