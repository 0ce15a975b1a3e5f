/**
 * Follows "Changing a state machine" in docs/embedding.md on real nodes, with the programs of that page.
 *
 * @module-tag long
 */
import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { TangaroaError } from '../../src/client/errors.ts';
import { openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { freeAddressFlags, NODE_NAMES } from '../backup/backup-fixture.ts';
import { Folder } from '../examples/folder.ts';
import { until } from '../support/wait.ts';
import { BLOCKS } from './blocks.ts';

const programOf = (name: string): string =>
  BLOCKS.find(({ text }) => text.startsWith(`// ${name}\n`))!.text;

const BOOK = '{"seat":"12A","name":"Ada"}';
const cancel = (seat: string): string => JSON.stringify({ seat, cancel: true });

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code, rejection }: TangaroaError) => rejection?.code ?? code,
  );

/** Four processes. `second` is the source of the new version. */
async function startCluster(second: string) {
  const folder = new Folder();
  onTestFinished(() => folder[Symbol.dispose]());
  for (const name of ['bookings.js', 'node.js']) folder.write(name, programOf(name));
  folder.write('bookings-2.js', second);
  folder.write('node-2.js', programOf('node.js').replace('bookings.js', 'bookings-2.js'));
  await folder.tangaroa('init', 'cluster', ...(await freeAddressFlags()));
  const open = async (name: string): Promise<TangaroaClient> => {
    const options = await readCluster(folder.of('cluster'), name);
    const client = openClient({ ...options, timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    return client;
  };
  const admin = await open('admin');
  const stops = new Map<string, () => Promise<void>>();
  const start = async (id: string, program: string): Promise<void> =>
    void stops.set(id, await folder.start(/listens on/u, [program, `cluster/${id}`]));
  /** Waits until all nodes have applied the same entry, and counts their different states. */
  const countStates = async (): Promise<number> => {
    let digests: readonly unknown[] = [];
    await until(
      async () => {
        const reports = (await admin.statusAll()).flatMap((each) =>
          each.ok ? [each.status.report] : [],
        );
        digests = reports.map(({ stateDigest }) => stateDigest);
        const indexes = new Set(reports.map(({ applied }) => applied?.index));
        return reports.length === NODE_NAMES.length && indexes.size === 1;
      },
      { intervalMs: 100 },
    );
    return new Set(digests).size;
  };
  const upgrade = async (id: string): Promise<void> => {
    await stops.get(id)!();
    await start(id, 'node-2.js');
    await countStates();
  };
  await Promise.all(NODE_NAMES.map((id) => start(id, 'node.js')));
  return { folder, open, admin, start, upgrade, countStates };
}

test('a rolling upgrade keeps one state, while a reader sends the new commands early', async () => {
  const { open, admin, upgrade, countStates } = await startCluster(programOf('bookings-2.js'));
  const [reader, writer] = [await open('reader'), await open('writer')];
  await writer.propose(BOOK);
  for (const id of NODE_NAMES) {
    await upgrade(id);
    expect(await outcomeOf(reader.propose(cancel('12A')))).toBe('invalid');
    for (const client of [reader, writer])
      expect(await outcomeOf(client.propose('enable 2'))).toBe('command-failed');
    // A new client orders its first read in the log (C5).
    expect((await (await open('writer')).read('12')).text()).toBe('{"12A":"Ada"}');
    expect(await countStates()).toBe(1);
  }
  await admin.propose('enable 2');
  await writer.propose('{"seat":"12B","name":"Ben"}');
  expect(await outcomeOf(admin.propose(cancel('12B')))).toBe('not-yours');
  await writer.propose(cancel('12B'));
  expect((await reader.read('12')).text()).toBe('{"12A":"Ada"}');
  expect(await countStates()).toBe(1);
});

test('without the record, the same reader splits the nodes, and deleting their states heals that', async () => {
  const unguarded = programOf('bookings-2.js').replace("state.get('version') === null", 'false');
  const { folder, open, start, upgrade, countStates } = await startCluster(unguarded);
  const [reader, writer] = [await open('reader'), await open('writer')];
  await writer.propose(BOOK);
  for (const id of NODE_NAMES.slice(0, 2)) await upgrade(id);
  await outcomeOf(reader.propose(cancel('12A')));
  expect(await countStates()).toBe(2);
  const backup = () =>
    folder.tangaroa('backup', 'kv', '--cluster=cluster', '--key=admin', '--timeout=1m');
  await expect(backup()).rejects.toThrow('no quorum has the same state');

  await folder.stop();
  for (const id of NODE_NAMES) rmSync(folder.of(`cluster/${id}/state`), { recursive: true });
  await Promise.all(NODE_NAMES.map((id) => start(id, 'node.js')));
  expect(await outcomeOf(writer.propose(BOOK))).toBe('taken');
  expect(await countStates()).toBe(1);
  await backup();
});
