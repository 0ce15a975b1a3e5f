/** D6: a single node, which has no peers to ask, loses an entry that its snapshot replaces. */
import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { openClient } from '../../../src/network/client-transport.ts';
import { readCluster } from '../../../src/network/cluster-directory.ts';
import { startNode } from '../../../src/server/node.ts';
import { BackupFixture, freeAddressFlags } from '../../backup/backup-fixture.ts';

/** Values that LevelDB cannot compress, in the entries below and above the snapshot. */
const [BELOW, ABOVE] = [randomBytes(5_000), randomBytes(5_000)];

let stage: BackupFixture;
let node: string;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  node = stage.path('damaged/node1');
  await stage.start('old', ['node1']);
  const client = await stage.client('old');
  await client.put('below', BELOW);
  await stage.checkpoint(stage.path('backup'), () => client.put('above', ABOVE));
  await client.close();
  await stage.stop('old');
  // A start moves the journal into a table.
  await stage.start('old', ['node1']);
  await stage.stop('old');
});
afterAll(() => stage[Symbol.asyncDispose]());

beforeEach(() => {
  for (const name of ['damaged', 'new']) rmSync(stage.path(name), { recursive: true, force: true });
  cpSync(stage.path('old/node1'), node, { recursive: true });
});

function flipBitIn(value: Buffer): void {
  const files = readdirSync(join(node, 'log')).map((name) => join(node, 'log', name));
  const part = value.subarray(2_000, 2_030);
  const file = files.find((each) => readFileSync(each).includes(part))!;
  const bytes = readFileSync(file);
  bytes[bytes.indexOf(part)]! ^= 1;
  writeFileSync(file, bytes);
}

async function expectAllData(cluster: string, store: string): Promise<readonly string[]> {
  const codes: string[] = [];
  const stop = AbortSignal.timeout(20_000);
  await using _ = await startNode(
    { store },
    { log: (_level, code) => void codes.push(code), stop },
  );
  await using client = openClient(await readCluster(stage.path(cluster)));
  const { items } = await client.scanPage({});
  expect(items.map(({ value }) => Buffer.from(value as Uint8Array))).toEqual([ABOVE, BELOW]);
  return codes;
}

test.each(['intact', 'lost'])('D6: the node serves all data if its state is %s', async (state) => {
  flipBitIn(BELOW);
  if (state === 'lost') rmSync(join(node, 'state'), { recursive: true });
  expect(await expectAllData('old', node)).toContain('log-damaged');
  expect(await expectAllData('old', node)).not.toContain('log-damaged');
  await stage.do('audit', node);
});

const restore = async (...flags: readonly string[]) =>
  stage.run(
    'restore',
    node,
    '--to',
    stage.path('new'),
    '--key',
    'admin',
    ...flags,
    ...(await freeAddressFlags(1)),
  );

test('B4: its directory can be restored, but fails an audit', async () => {
  flipBitIn(BELOW);
  expect((await stage.run('audit', node)).code).not.toBe(0);
  // B4: a damaged log is not complete.
  expect((await restore()).err).toMatch(/may be incomplete.*--allow-loss/u);
  const { code, out, err } = await restore('--allow-loss');
  expect([code, out + err]).toEqual([0, expect.stringContaining('its snapshot replaces')]);
  await expectAllData('new', stage.path('new/node1'));
});

test('a lost entry above the snapshot is not skipped, and the node says that nobody has it', async () => {
  flipBitIn(ABOVE);
  expect((await restore()).err).toContain('has lost entry');
  const stop = new AbortController();
  let text = '';
  const log = (_: string, code: string, line: string): void => {
    if (code !== 'entries-missing') return;
    text = line;
    stop.abort();
  };
  const started = await startNode({ store: node }, { log, stop: stop.signal }).catch(() => null);
  await started?.stop();
  expect(text).toMatch(/has no peers.*restore a backup/u);
});
