/**
 * D6, D8: a damaged or full disk never gets worse by what the node does. Each seed damages files of a real node, and
 * ends its next starts by a kill or a full disk. The start after that must end like one without these faults, and lose
 * nothing that the damage has spared. `TEST_DISK_SEEDS=300` runs more seeds.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { startNode } from '../../src/server/node.ts';
import { entryKeyRange } from '../../src/storage/log-records.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { classicLevel } from './fixtures.ts';
import { databaseFiles } from '../../scripts/lib/fixtures/records.ts';
import { awkwardValue, randomBytes } from '../support/awkward-values.ts';
import { PRIVATE_MOUNTS, skipWithout, type Skip } from '../support/capabilities.ts';
import { sized } from '../support/size.ts';

const SEEDS = Number(process.env['TEST_DISK_SEEDS'] ?? sized(12, 30));
const FAULTY_START = fileURLToPath(
  new URL('../fixtures/storage/faulty-start.mjs', import.meta.url),
);
/** Runs a command on a small file system of its own, on which `state` is a mount point. */
const ON_SMALL_DISK = `disk=$1; shift; mv "$disk" "$disk.saved" && mkdir "$disk" &&
  mount -t tmpfs -o size=48m none "$disk" && cp -a "$disk.saved/." "$disk" && rm -r "$disk.saved" &&
  mount --bind "$disk/node/state" "$disk/node/state" && "$@"
  status=$?; rm -f "$disk/ballast"; cp -a "$disk" "$disk.saved"; umount -l "$disk"
  rmdir "$disk"; mv "$disk.saved" "$disk"; exit $status`;
/** Damage may also cost the rest of the journal's blocks at both of its ends, with the writes that reach into them. */
const COLLATERAL_BYTES = 80_000;

interface Original {
  readonly stage: BackupFixture;
  readonly values: Readonly<Record<string, string>>;
  readonly entries: ReadonlyMap<string, Buffer>;
  readonly term: number;
}

const originals = new Map<string, Original>();

/** A node whose log and state have several tables, and whose log has a journal of several blocks. */
async function makeOriginal(protocol: string): Promise<Original> {
  const stage = new BackupFixture();
  const [port] = await findFreePorts('127.0.0.1', 1);
  const flags = ['--nodes', '1', '--port', `${port}`, '--protocol', protocol];
  await stage.do(
    'init',
    stage.path('old'),
    ...flags,
    '--heartbeat',
    '20ms',
    '--election-timeout',
    '100ms',
  );
  const random = new Random(1);
  const values: Record<string, string> = {};
  let term = 0;
  for (let life = 0; life < 3; life++) {
    const [node] = await stage.start('old', ['node1']);
    const client = await stage.client('old');
    const write = async (): Promise<void> => {
      const key = `key ${random.below(60)}`;
      // Half of each value is noise, which limits how far Snappy shrinks it.
      const half = random.chance(1, 3) ? 500 : 2_000;
      const value = Buffer.concat([awkwardValue(random, half), randomBytes(random, half)]);
      values[key] = value.toString('base64');
      await client.put(key, value);
    };
    for (let n = 0; n < 40; n++) await write();
    const [deleted = ''] = Object.keys(values);
    await client.delete(deleted);
    delete values[deleted];
    if (protocol === 'tangaroa' && life < 2) await stage.checkpoint(stage.path('backup'), write);
    ({ term } = node!.progress);
    await client.close();
    await stage.stop('old');
  }
  const entries = await entriesIn(stage.path('old/node1'), stage);
  return { stage, values, entries, term };
}

async function entriesIn(node: string, stage: BackupFixture): Promise<ReadonlyMap<string, Buffer>> {
  const copy = fs.mkdtempSync(stage.path('log-'));
  fs.cpSync(fs.realpathSync(join(node, 'log')), copy, { recursive: true });
  await using log = classicLevel(copy);
  const rows = await log.iterator(entryKeyRange(0)).all();
  return new Map(
    rows.map(([key, value]) => [Buffer.from(key).toString('hex'), Buffer.from(value)]),
  );
}

async function originalOf(protocol: string): Promise<Original> {
  const original = originals.get(protocol) ?? (await makeOriginal(protocol));
  originals.set(protocol, original);
  return original;
}

afterAll(() =>
  Promise.all([...originals.values()].map(({ stage }) => stage[Symbol.asyncDispose]())),
);

/** Changes a file, and returns how many of its bytes that has hit. */
function damageFile(file: string, random: Random): number {
  const bytes = fs.readFileSync(file);
  // The ends of files hold their indexes and newest writes, so they are hit more often.
  const reach = random.chance(1, 3) ? Math.min(bytes.length, 200) : bytes.length;
  const at = Math.max(0, bytes.length - 1 - random.below(reach + 1));
  const count = Math.min(bytes.length - at, 1 + random.below(random.pick([8, 512, 8_192])));
  const save = (content: Uint8Array, hit: number): number => (fs.writeFileSync(file, content), hit);
  const flip = (): number =>
    save(bytes.fill((bytes[at] ?? 0) ^ (1 << random.below(8)), at, at + Math.min(1, count)), 1);
  return random.pick([
    flip,
    flip,
    () => save(bytes.fill(random.pick([0, 0xff]), at, at + count), count),
    () =>
      save(
        Buffer.concat([
          bytes.subarray(0, at),
          randomBytes(random, count),
          bytes.subarray(at + count),
        ]),
        count,
      ),
    () => save(bytes.subarray(0, at), bytes.length - at),
    () => save(Buffer.concat([bytes, randomBytes(random, count)]), 0),
    () => (fs.rmSync(file), bytes.length),
  ])();
}

/** Returns the damaged files, and how many bytes of the log's records were hit; null if the damage spares them all. */
function damageNode(node: string, random: Random): { files: string[]; hit: number | null } {
  // A single node can replace its state or its snapshot, but not both.
  const other = random.pick(['state', 'state', 'snapshots']);
  const folders = random.pick([
    [],
    [''],
    ['log'],
    ['log'],
    ['log'],
    [other],
    ['log', 'log'],
    ['log', other],
  ]);
  const damage = { files: [] as string[], hit: null as number | null };
  for (const folder of folders
    .map((name) => join(node, name))
    .filter((path) => fs.existsSync(path))) {
    const names = fs
      .readdirSync(folder)
      .filter((name) => !name.startsWith('LO') && fs.statSync(join(folder, name)).isFile());
    const file = join(folder, random.pick(names.sort()));
    const hit = damageFile(file, random);
    damage.files.push(relative(node, file));
    if (/log\/\d+\.\w+$/u.test(file)) damage.hit = (damage.hit ?? 0) + hit;
  }
  return damage;
}

/** Returns how the start of a copy has ended without the fault, and how the faulty start has ended. */
function startWithFault(disk: string, fault: string, random: Random): Promise<readonly string[]> {
  fs.rmSync(`${disk}.trial`, { recursive: true, force: true });
  const shares = [0, 0].map(() => `${random.below(1_000) / 1_000}`);
  const start = [
    process.execPath,
    FAULTY_START,
    join(disk, 'node'),
    `${disk}.trial`,
    fault,
    ...shares,
  ];
  const [command = '', ...args] =
    fault === 'kill'
      ? start
      : ['unshare', ...PRIVATE_MOUNTS, 'sh', '-c', ON_SMALL_DISK, 'sh', disk, ...start];
  return new Promise((resolve) =>
    execFile(command, args, (error, out, err) => {
      const outcomes = out
        .split('\n')
        .filter(Boolean)
        .map((line) => JSON.parse(line) as string);
      resolve([...outcomes, error?.signal ?? err].slice(0, 2));
    }),
  );
}

/** Starts the node. If it runs, it must have all values, and take a write in a later term. */
async function startAndRead(store: string, { stage, values, term }: Original): Promise<string> {
  const stop = new AbortController();
  const log = (_: string, code: string): void => void (code === 'repairing' && stop.abort());
  const node = await startNode({ store }, { log, stop: stop.signal }).catch(
    (error: Error & { code?: string }) => error.code ?? `${error.stack}`,
  );
  if (typeof node === 'string') return node === 'ABORT_ERR' ? 'waits' : node;
  await using _ = node;
  await using client = await stage.client('old');
  const found: Record<string, string> = {};
  await client.delete('nothing');
  for await (const { key, value } of client.scan({}))
    found[Buffer.from(key).toString()] = Buffer.from(value as Uint8Array).toString('base64');
  expect(found).toEqual(values);
  expect(node.progress.term).toBeGreaterThanOrEqual(term);
  return 'runs';
}

async function runSeed(seed: number, skip: Skip): Promise<void> {
  const random = new Random(seed);
  const faults = random.pick([
    ['kill'],
    ['full'],
    ['kill'],
    ['full'],
    ['kill', 'full'],
    ['full', 'kill'],
  ]);
  if (faults.includes('full')) skipWithout(skip, 'the right to mount in a user namespace');
  const original = await originalOf(random.chance(1, 4) ? 'raft' : 'tangaroa');
  const { stage, entries } = original;
  const disk = stage.path(`disk-${seed}`);
  const node = join(disk, 'node');
  fs.cpSync(stage.path('old/node1'), node, { recursive: true });
  const linked = ['log', 'state'].filter(() => random.chance(1, 3));
  for (const part of linked) {
    fs.renameSync(join(node, part), join(disk, part));
    fs.symlinkSync(join('..', part), join(node, part));
  }
  const { files, hit } = damageNode(node, random);
  const isOutdated = files.length === 0 || random.chance(1, 3);
  if (isOutdated) fs.rmSync(join(node, 'state/GUARDED'), { force: true });
  const before = databaseFiles(join(node, 'log'));

  let expected: string | undefined;
  let story = `damaged: ${files.join(', ')}; outdated: ${isOutdated}`;
  for (const fault of faults) {
    const [faultless = '', ended] = await startWithFault(disk, fault, random);
    expected ??= faultless;
    story += `; ${fault}: ${ended}`;
    expect([expected, fault === 'kill' ? 'SIGKILL' : 'disk-full'], story).toContain(ended);
  }
  const outcome = await startAndRead(node, original);
  expect(outcome, story).toBe(expected);
  for (const part of linked) expect(fs.lstatSync(join(node, part)).isSymbolicLink()).toBe(true);

  if (files.some((file) => !file.includes('/')) && outcome !== 'runs') {
    // The operator puts the key or the genesis document back.
    for (const file of files) fs.cpSync(stage.path('old/node1', file), join(node, file));
    expect(await startAndRead(node, original), story).toBe('runs');
  } else if (hit === null || outcome === 'runs') {
    expect(outcome, story).toBe('runs');
    for (const part of ['log', 'state'])
      expect(fs.readdirSync(join(node, part)).join(), story).not.toMatch(/new\.|damaged|REPAIRED/u);
  } else if (outcome === 'waits') {
    const left = await entriesIn(node, stage);
    const lost = [...entries].filter(([key, value]) => left.get(key)?.equals(value) !== true);
    const lostBytes = lost.reduce((sum, [, value]) => sum + value.length, 0);
    // Snappy has shrunk the records by less than half.
    expect(lostBytes, story).toBeLessThanOrEqual(2 * hit + COLLATERAL_BYTES);
  } else {
    expect(outcome, story).toBe('damaged-log');
    expect(databaseFiles(join(node, 'log')), story).toEqual(before);
  }
  fs.rmSync(disk, { recursive: true });
}

for (let seed = 1; seed <= SEEDS; seed++) test(`seed ${seed}`, ({ skip }) => runSeed(seed, skip));
