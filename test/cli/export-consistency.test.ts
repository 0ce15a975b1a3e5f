/**
 * Tests that the last line of an export says whether the export is a consistent snapshot.
 *
 * @module-tag long
 */
import { writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { ExportConsistency } from '../../src/cli/output/export-consistency.ts';
import type { ScanPage } from '../../src/client/api.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { FileSnapshotPartStore } from '../../src/storage/part-files.ts';
import { freeAddressFlags, BackupFixture } from '../backup/backup-fixture.ts';
import { fakeEnvironment } from './fake-world.ts';

/** Enough for two pages. */
const RECORDS = 1_001;

async function clusterWithRecords(protocol: string): Promise<BackupFixture> {
  const stage = await BackupFixture.make(1);
  const directory = stage.path('c');
  await stage.do('init', directory, '--protocol', protocol, ...(await freeAddressFlags(1)));
  await stage.start('c', ['node1']);
  const lines = Array.from({ length: RECORDS }, (_, at) =>
    JSON.stringify({ key: `k${at}`, value: '' }),
  );
  writeFileSync(stage.path('records'), lines.join('\n'));
  await stage.do('import', stage.path('records'), '--cluster', directory, '--key', 'writer');
  return stage;
}

/** Exports all records, calls `disturb` between the two pages, and returns the last line. */
async function exportDuring(
  stage: BackupFixture,
  disturb: () => Promise<unknown>,
): Promise<string> {
  const { world, err } = fakeEnvironment({ env: { TANGAROA_TIMEOUT: '1m' } });
  let pages = 0;
  const write = async (page: Uint8Array | string): Promise<void> => {
    await world.out.write(page);
    if (++pages === 1) await disturb();
  };
  const program = await buildCliParser(
    { ...world, out: { ...world.out, write } },
    '1.2.3',
    'export',
  );
  const args = ['export', '--cluster', stage.path('c'), '--key', 'writer'];
  await program.parseAsync(args, { from: 'user' });
  return err.text();
}

const CONSISTENT = 'exported 1,001 records\n';

test.each([
  ['tangaroa', 'use tangaroa backup instead'],
  ['raft', 'export again while no client writes'],
])(
  '%s: an export is not a consistent snapshot only if other clients write to its range meanwhile',
  async (protocol, advice) => {
    await using stage = await clusterWithRecords(protocol);
    const client = await stage.client('c', 'admin');
    const warning = `while clients were writing, so they may not be a consistent snapshot; ${advice}`;
    expect(await exportDuring(stage, () => Promise.resolve())).toBe(CONSISTENT);
    // A read with a receipt goes through the log, like the export's own reads if nodes answer slowly.
    const read = () => client.get('k0', { receipt: protocol === 'tangaroa' });
    expect(await exportDuring(stage, read)).toBe(CONSISTENT);
    expect(await exportDuring(stage, () => client.put('k0', ''))).toContain(warning);
    expect(await exportDuring(stage, () => client.delete('k0'))).toContain(warning);
  },
);

test('K3: a checkpoint entry, which follows the last write by seconds, does not count as a write', async () => {
  await using stage = await clusterWithRecords('tangaroa');
  const client = await stage.client('c', 'admin');
  const index = async (): Promise<bigint> => (await client.get('k0')).index;
  // The snapshot after the backup order stays unfinished until the export has begun.
  let begin = (): void => undefined;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const { write } = FileSnapshotPartStore.prototype;
  vi.spyOn(FileSnapshotPartStore.prototype, 'write').mockImplementation(async function (
    this: FileSnapshotPartStore,
    ...part
  ) {
    await begun;
    return write.apply(this, part);
  });
  const ordered = await index();
  const backup = stage.do(
    'backup',
    stage.path('b'),
    '--cluster',
    stage.path('c'),
    '--key',
    'admin',
  );
  await expect.poll(index).not.toBe(ordered);
  const written = (await client.put('k0', 'last')).index;
  const text = await exportDuring(stage, async () => {
    begin();
    await backup;
    await expect.poll(index).not.toBe(written);
  });
  expect(text).toBe(CONSISTENT);
});

test.for([
  { indexes: [7n, 7n], revision: 8n, later: 8n, warns: true, pagesRead: 2 },
  { indexes: [7n, 7n], revision: 7n, later: 7n, warns: false, pagesRead: 1 },
  { indexes: [7n], revision: 8n, later: 8n, warns: false, pagesRead: 0 },
])(
  'C5: only a later read shows that the log stood still, because a voter can lower an index: %o',
  async (row) => {
    const pageOf = (index: bigint, revision: bigint) =>
      ({ index, items: [{ key: Uint8Array.of(1), revision }] }) as unknown as ScanPage;
    const consistency = new ExportConsistency({ isRaft: false, isLinearizable: true });
    for (const index of row.indexes) consistency.add(pageOf(index, 7n));
    let pagesRead = 0;
    const warning = await consistency.warning(async function* () {
      while (pagesRead < 2) {
        pagesRead++;
        yield await Promise.resolve(pageOf(row.later, row.revision));
      }
    });
    expect(row).toMatchObject({ warns: warning !== '', pagesRead });
  },
);
