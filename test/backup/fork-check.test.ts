/**
 * E5, B4: follows "A node reports a fork" in docs/operations.md.
 *
 * @module-tag long
 */
import { cpSync, renameSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { encodeLogRecord } from '../../src/storage/log-records.ts';
import { classicLevel } from '../storage/fixtures.ts';
import { BackupFixture, NODE_NAMES } from './backup-fixture.ts';

const OTHERS = NODE_NAMES.slice(0, 3);
const UNDECIDED = 'node4 cannot be checked for a fork';

/** Lets all nodes of `cluster` commit a write, and stores a halt in the log of node4. */
async function writeAndHalt(stage: BackupFixture, cluster: string): Promise<void> {
  await stage.start(cluster);
  await stage.do('put', 'written in', cluster);
  // D4: a node stores its commit certificate after an idle second.
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  await stage.stop(cluster);
  const halt = { type: 'halt', code: 'forked', text: 'Forked.', proof: [] } as const;
  const [key, value] = encodeLogRecord(halt, nativeDigest);
  const log = classicLevel(stage.path(cluster, 'node4/log'));
  await log.put(key, value!);
  await log.close();
}

async function enterNextEpoch(stage: BackupFixture): Promise<void> {
  await stage.start('old', OTHERS);
  await stage.do('client', 'add', '--role=writer', 'shop');
  await stage.do('put', 'after', 'the halt');
}

async function compare(stage: BackupFixture, halted: string) {
  await stage.stop('old');
  return stage.restore(...OTHERS.map((id) => `old/${id}`), halted, '--dry-run');
}

test('after a false alarm, the logs agree, and the node returns with a new key', async () => {
  await using stage = await BackupFixture.make();
  await writeAndHalt(stage, 'old');
  await expect(stage.start('old', ['node4'])).rejects.toThrow('A node reports a fork');
  await enterNextEpoch(stage);
  const { code, out, err } = await compare(stage, 'old/node4');
  expect(code).toBe(0);
  expect(out + err).toContain('node4: the node halted (forked)');
  expect(out + err).not.toContain(UNDECIDED);

  await stage.start('old', OTHERS);
  const [home, request] = [stage.path('old/node4'), stage.path('node4.json')];
  const { members } = (await readGenesis(stage.path('old/genesis.json'))).configuration;
  renameSync(home, stage.path('halted'));
  writeFileSync(
    request,
    await stage.do('join', home, '--name=node4', `--address=${members[3]!.address}`),
  );
  await stage.do('member', 'replace', 'node4', request, '--wait=0');
  const shown = await stage.run('change', 'show');
  const [from] = /[\d.:]+\/[\da-f]{64}/u.exec(shown.out + shown.err)!;
  await stage.do('join', home, '--from', from);
  await stage.start('old', ['node4']);
  await stage.do('change', 'show', '--wait=1m');
  await stage.stop('old', ['node3']);
  await stage.do('put', 'the quorum', 'needs node4');

  for (const backup of ['first', 'second'])
    await stage.checkpoint(stage.path(backup), () => stage.do('put', 'after', backup));
  const late = await compare(stage, 'halted');
  expect(late.out + late.err).toContain(UNDECIDED);
  expect([late.code, late.err]).toEqual([13, expect.stringContaining('fork that node4 reports')]);
  // node3 is as far behind, but has reported no fork.
  const lagging = await stage.restore(...NODE_NAMES.map((id) => `old/${id}`), '--dry-run');
  expect([lagging.code, lagging.out]).toEqual([
    0,
    expect.stringContaining('node3 cannot be checked'),
  ]);
});

test('a real fork shows, although the other nodes are in a later epoch', async () => {
  await using stage = await BackupFixture.make();
  cpSync(stage.path('old'), stage.path('twin'), { recursive: true });
  await writeAndHalt(stage, 'twin');
  await enterNextEpoch(stage);
  const { code, err } = await compare(stage, 'twin/node4');
  expect([code, err]).toEqual([9, expect.stringContaining('more nodes have lied')]);
});
