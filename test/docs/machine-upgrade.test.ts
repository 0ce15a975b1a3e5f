/**
 * Follows "Changing a state machine" in docs/embedding.md and "Replace a machine" in docs/operations.md on real nodes,
 * with the programs and commands of these pages.
 *
 * @module-tag long
 */
import { exec } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { TangaroaError } from '../../src/client/errors.ts';
import { openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { freeAddressFlags, NODE_NAMES } from '../backup/backup-fixture.ts';
import { Folder } from '../examples/folder.ts';
import { BLOCKS } from './blocks.ts';
import { read } from './pages.ts';

const programOf = (name: string): string =>
  BLOCKS.find(({ text }) => text.startsWith(`// ${name}\n`))!.text;

/** The first version also books a carriage of 60 seats, which takes 120 steps. So 256 commands fill an entry. */
const FIRST = `${programOf('bookings.js')}
const { apply } = bookings;
bookings.apply = (command, context) => {
  const { carriage, name } = JSON.parse(text.decode(command));
  if (typeof carriage !== 'string') return apply(command, context);
  for (let at = 0; at < 60; at++) apply(Buffer.from(JSON.stringify({ seat: carriage + '-' + at, name })), context);
};`;
const SECOND = programOf('bookings-2.js');
/** Refuses every command that the earlier versions have acknowledged, so it cannot replay their log. */
const THIRD = `import { Rejected } from 'tangaroa';
import { bookings as old } from './bookings.js';
export const bookings = { ...old, apply() { throw new Rejected('closed'); } };`;

const PROGRAMS = {
  first: programOf('node.js'),
  both: programOf('node-2.js'),
  'second-in-place': programOf('node.js').replace('bookings.js', 'bookings-2.js'),
  'third-as-version-2': programOf('node-2.js').replace('bookings-2.js', 'bookings-3.js'),
};
type Program = keyof typeof PROGRAMS;

const BOOK = '{"seat":"12A","name":"Ada"}';
const CANCEL = '{"seat":"12A","cancel":true}';

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code, rejection }: TangaroaError) => rejection?.code ?? code,
  );

/** Waits until four nodes have applied the same entry, and counts their different states. */
const countStates = (client: TangaroaClient): Promise<number> =>
  vi.waitFor(
    async () => {
      const reports = (await client.statusAll()).flatMap((each) =>
        each.ok ? [each.status.report] : [],
      );
      const indexes = reports.map(({ applied }) => applied?.index);
      expect(indexes).toEqual(NODE_NAMES.map(() => indexes[0]));
      // A call can return before its entry is applied (C7).
      expect(reports).toMatchObject(indexes.map((index) => ({ core: { accepted: { index } } })));
      return new Set(reports.map(({ stateDigest }) => stateDigest)).size;
    },
    { timeout: 120_000, interval: 200 },
  );

/** Four processes with the first version. `second` is the source of the next one. */
async function startCluster(second: string, ...flags: string[]) {
  const folder = new Folder();
  onTestFinished(() => folder[Symbol.dispose]());
  const machines = { 'bookings.js': FIRST, 'bookings-2.js': second, 'bookings-3.js': THIRD };
  for (const [name, text] of Object.entries(machines)) folder.write(name, text);
  for (const [name, text] of Object.entries(PROGRAMS)) folder.write(`${name}.js`, text);
  const timeouts = ['--election-timeout=3s', '--request-timeout=10s'];
  await folder.tangaroa('init', 'cluster', ...timeouts, ...flags, ...(await freeAddressFlags()));
  const open = async (name: string, cluster = 'cluster'): Promise<TangaroaClient> => {
    const options = await readCluster(folder.of(cluster), name);
    const client = openClient({ ...options, timeoutMs: 120_000 });
    onTestFinished(() => client.close());
    return client;
  };
  const stops = new Map<string, () => Promise<void>>();
  const start = async (id: string, program: Program, cluster = 'cluster'): Promise<void> => {
    const args = [`${program}.js`, `${cluster}/${id}`];
    stops.set(id, await folder.start(/listens on/u, args));
  };
  const upgrade = async (id: string, program: Program): Promise<void> => {
    await stops.get(id)!();
    await start(id, program);
  };
  /** Types commands of the manual into a shell, and returns all that they print. */
  const type = async (commands: string): Promise<string> => {
    const script = commands.replaceAll(
      /^ *(?:npx )?tangaroa /gmu,
      `'${process.execPath}' '${CLI_MAIN_PATH}' `,
    );
    const env = { ...process.env, TANGAROA_CLUSTER: 'cluster', TANGAROA_TIMEOUT: '2m' };
    const { stdout, stderr } = await promisify(exec)(`set -e\n${script}`, {
      cwd: folder.path,
      env,
    });
    return stdout + stderr;
  };
  await Promise.all(NODE_NAMES.map((id) => start(id, 'first')));
  const [admin, writer] = [await open('admin'), await open('writer')];
  await writer.propose(BOOK);
  const booked: string[] = [];
  let carriages = 0;
  const fillEntries = (): Promise<readonly string[]> =>
    Promise.all(
      Array.from({ length: 256 }, async () => {
        const carriage = `c${carriages++}`;
        const outcome = await outcomeOf(writer.propose(JSON.stringify({ carriage, name: 'Ada' })));
        if (outcome === 'ok') booked.push(carriage);
        return outcome;
      }),
    );
  return { folder, open, admin, writer, booked, start, upgrade, type, fillEntries };
}

test(
  'a cluster with TLS gets a new node and two new versions, under a load that fills entries',
  { timeout: 900_000 },
  async () => {
    const cluster = await startCluster(SECOND, '--tls');
    const { folder, open, admin, writer, booked, start, upgrade, type, fillEntries } = cluster;
    const underLoad = async (step: () => Promise<unknown>): Promise<void> => {
      const [during] = await Promise.all([fillEntries(), step()]);
      expect(new Set([...during, ...(await fillEntries())])).toEqual(new Set(['ok']));
      expect(await countStates(admin)).toBe(1);
    };

    const [, address = ''] = await freeAddressFlags(1);
    const replacement = BLOCKS.find(({ text }) => text.includes('member replace n2 n5.json'))!
      .text.replaceAll(/^.*only with etcd\n/gmu, '')
      .replaceAll('/var/lib/tangaroa', 'cluster/n5')
      .replace('10.0.0.5:7101', address)
      .replace(/^scp (.*)root@10\.0\.0\.5:/mu, 'cp $1')
      .replace('n2', 'node2');
    await underLoad(async () => {
      const [listing = '', fetching = ''] = replacement.split(/(?=^.*FINGERPRINT)/mu);
      await type(listing);
      const { from } = JSON.parse(await type('tangaroa change show --json')) as { from: string };
      await type(fetching.replace('10.0.0.1:7101/FINGERPRINT', from));
      await expect(type('tangaroa start cluster/n5')).rejects.toThrow('Start it with the program');
      expect(existsSync(folder.of('cluster/node2/node.key'))).toBe(true);
      await start('n5', 'first');
      await type('tangaroa change show --wait 1h');
      await expect.poll(() => existsSync(folder.of('cluster/node2/node.key'))).toBe(false);
    });

    const voters = ['n5', 'node1', 'node3', 'node4'];
    for (const id of voters) await underLoad(() => upgrade(id, 'both'));
    expect(await outcomeOf(admin.propose(CANCEL))).toBe('invalid');
    await underLoad(() =>
      type(/npx tangaroa change set --machine-version.*/u.exec(read('docs/embedding.md'))![0]),
    );
    expect(await type('tangaroa status')).toContain('version 2 of the state machine is in force');
    expect(await outcomeOf(writer.propose(CANCEL))).toBe('invalid');
    await admin.propose(CANCEL);

    await type('tangaroa client role writer reader');
    expect(await outcomeOf(writer.propose(BOOK))).toBe('forbidden');
    await type(
      /```sh\n( +npx tangaroa backup last.*?) +```/su.exec(read('docs/embedding.md'))![1]!,
    );
    await folder.stop();
    await Promise.all(voters.map((id) => start(id, 'third-as-version-2', 'new')));
    await type('tangaroa client role writer writer --cluster new');
    expect((await readCluster(folder.of('new'))).tls).toBeDefined();
    const restored = await open('writer', 'new');
    expect(await outcomeOf(restored.propose(BOOK))).toBe('closed');
    expect((await restored.read('12')).text()).toBe('{}');
    const holders = await Promise.all(
      booked.map(async (each) => (await restored.read(`${each}-59`)).text()),
    );
    expect(holders).toEqual(booked.map((each) => `{"${each}-59":"Ada"}`));
    expect(await countStates(restored)).toBe(1);
  },
);

const READS_A_RECORD = SECOND.replace('const { seat', "context.state.get('version');\n$&");

test.for([
  ['one more read under that load', READS_A_RECORD, null],
  ['a new command that is sent early', SECOND, CANCEL],
] as const)(
  'with two codes under one number, %s splits the nodes, and deleting their states heals that',
  async ([, second, early]) => {
    const { folder, admin, writer, start, upgrade, type, fillEntries } = await startCluster(second);
    for (const id of NODE_NAMES.slice(0, 2)) await upgrade(id, 'second-in-place');
    expect(await countStates(admin)).toBe(1);
    await (early === null ? fillEntries() : outcomeOf(admin.propose(early)));
    expect(await countStates(admin)).toBe(2);
    const backup = () => type('tangaroa backup kv --key=admin');
    await expect(backup()).rejects.toThrow('no quorum has the same state');

    await folder.stop();
    for (const id of NODE_NAMES)
      for (const name of ['state', 'executed'])
        rmSync(folder.of(`cluster/${id}/${name}`), { recursive: true });
    await Promise.all(NODE_NAMES.map((id) => start(id, 'first')));
    expect(await outcomeOf(writer.propose(BOOK))).toBe('taken');
    expect(await countStates(admin)).toBe(1);
    await backup();
  },
);
