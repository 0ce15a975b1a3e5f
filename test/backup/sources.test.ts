/** B4: tests what `audit` and `restore` say about a source, and about a replay that differs from the nodes' execution. */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { entryOn } from '../../scripts/lib/fixtures/crypto.ts';
import { readLogEntries } from '../../src/backup/offline-log.ts';
import { backupVerifyContextFor } from '../../src/backup/proven-snapshot.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import { restore } from '../../src/library/on-demand.ts';
import { Rejected, type Machine } from '../../src/machine/api.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { openRestoreSource } from '../../src/server/restore/restore-source.ts';
import {
  decodeLogMetadata,
  encodeLogMetadata,
  encodeLogRecord,
  LOG_METADATA_RECORD,
  LOG_START_RECORD,
  type LogMetadata,
} from '../../src/storage/log-records.ts';
import { classicLevel } from '../storage/fixtures.ts';
import { BackupFixture, COUNTER_MACHINE } from './backup-fixture.ts';

const machine = COUNTER_MACHINE;
let stage: BackupFixture;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1'], { machine });
  const client = await stage.client('old');
  await client.propose('7');
  await stage.checkpoint(stage.path('backup'), () => client.propose('visits'));
  await stage.stop('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

function copyOfNode(): string {
  const copy = mkdtempSync(stage.path('copy-'));
  cpSync(stage.path('old/node1'), copy, { recursive: true });
  return copy;
}

async function changeMetadata(directory: string, fields: Partial<LogMetadata>): Promise<void> {
  await using log = classicLevel(path.join(directory, 'log'));
  const meta = decodeLogMetadata((await log.get(LOG_METADATA_RECORD.key))!, { digest });
  if (!meta.ok) throw new Error(meta.reason);
  await log.put(LOG_METADATA_RECORD.key, encodeLogMetadata({ ...meta.value, ...fields }, digest));
  if (fields.isCut === false) await log.del(LOG_START_RECORD.key);
}

const dryRun = (source: string) => ['restore', source, '--to', stage.path('new'), '--dry-run'];
const timeOf = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/u, '');

async function warningsOf(
  source: string,
  used: Machine,
  allowLoss = false,
): Promise<readonly string[]> {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await restore([source], {
    machine: used,
    to: `${source}.new`,
    cluster: stage.path('old'),
    allowLoss,
  });
  return warn.mock.calls.map(([text]) => String(text));
}

async function expectRefusal(source: string, used: Machine, cause: RegExp): Promise<void> {
  await expect(warningsOf(source, used)).rejects.toMatchObject({
    code: 'possible-loss',
    message: expect.stringMatching(cause) as string,
  });
  expect([`${source}/node.key`, `${source}.new`].map(existsSync)).toEqual([true, false]);
}

test('a backup is called a backup, with its time', async () => {
  const command = dryRun(stage.path('backup'));
  expect(await stage.do(...command)).toMatch(/^\S+ is a backup: it ends with entry \d+, of 20/u);
  for (const words of [command, ['audit', stage.path('backup')]])
    expect(JSON.parse(await stage.do(...words, '--json'))).toMatchObject({
      source: 'backup',
      unsigned: 0,
    });
});

/** Appends an uncertified entry whose time is `aheadMs` ahead of the clock. */
async function copyWithEntry(aheadMs: number) {
  const copy = copyOfNode();
  await using source = await openRestoreSource([stage.path('old/node1')], stage.path('scratch'));
  const { last, signed, log } = source.recovery!.choice;
  const timestamp = Date.now() + aheadMs;
  const { context } = backupVerifyContextFor([{ ...source, path: copy, machine: '' }]);
  const entries = await readLogEntries(log, 2 as never, log.recovered.committed, context);
  const { content } = entries.find((each) => each.content.kind === 'batch') as Entry;
  const entry = entryOn(last, content as never, { timestamp });
  {
    await using level = classicLevel(path.join(copy, 'log'));
    const [key, value] = encodeLogRecord({ type: 'entry', entry }, digest);
    await level.put(key, value!);
  }
  return { copy, signed, timestamp, unsigned: entry.header.index - signed.index };
}

test('an entry ahead of this clock may be acknowledged, so only allowLoss leaves it out', async () => {
  const { copy } = await copyWithEntry(3_600_000);
  const AHEAD = /entries from \d+ on are left out.* ahead of this clock/u;
  expect(await stage.fail(0, ...dryRun(copy))).toMatch(AHEAD);
  expect(await stage.fail(3, 'restore', copy, '--to', `${copy}.new`)).toMatch(
    /ahead of this clock.*correct it.*--allow-loss/u,
  );
  await expectRefusal(copy, machine, AHEAD);
  expect(await warningsOf(copy, machine, true)).toEqual([expect.stringMatching(AHEAD)]);
});

test('a log is called a log, and the time of entries that its holder has added is not shown', async () => {
  const { copy, signed, timestamp, unsigned } = await copyWithEntry(1_500);
  for (const command of [dryRun(copy), ['audit', copy]]) {
    const out = await stage.do(...command);
    const [first, second] = out.split('\n');
    expect(first).toContain('the log of node1, not a backup');
    expect(second).toContain(`of ${timeOf(signed.timestamp)}; only this log vouches for the`);
    expect(out).not.toContain(timeOf(timestamp));
    const json: unknown = JSON.parse(await stage.do(...command, '--json'));
    expect(json).toMatchObject({ source: 'log', signed: { index: `${signed.index}` }, unsigned });
  }
});

test("a log's name for its node cannot forge the output", async () => {
  const copy = copyOfNode();
  const owner = { id: 'x\rkv is a backup', publicKey: new Uint8Array(32) } as never;
  await changeMetadata(copy, { owner });
  expect(await stage.fail(3, ...dryRun(copy))).toContain('contains no node log');
});

test('a directory that is both a backup and a log is refused by every reader', async () => {
  const both = copyOfNode();
  cpSync(stage.path('backup'), both, { recursive: true });
  for (const command of [dryRun(both), ['audit', both], ['export', '--backup', both]])
    expect(await stage.fail(7, ...command)).toContain('has both');
  await expect(warningsOf(both, machine)).rejects.toThrow('has both');
});

test('a backup is not written into the copy of a log', async () => {
  const copy = copyOfNode();
  rmSync(path.join(copy, 'node.key'));
  await stage.start('old', ['node1'], { machine });
  const { err } = await stage.run('backup', copy, '--key', 'admin');
  await stage.stop('old', ['node1']);
  expect(err).toContain('files that are not a backup');
  expect(existsSync(path.join(copy, 'backup'))).toBe(false);
});

test('a log without its write counter may be incomplete', async () => {
  const copy = copyOfNode();
  rmSync(path.join(copy, 'promised'));
  for (const command of [dryRun(copy), ['audit', copy]]) {
    const { code, out, err } = await stage.run(...command);
    expect([code, out + err]).toEqual([0, expect.stringContaining("the file 'promised'")]);
  }
  await expectRefusal(copy, machine, /may be incomplete/u);
  expect(await warningsOf(copy, machine, true)).toContain(
    'the new cluster may lack acknowledged writes: the log of node1 may be incomplete',
  );
});

/** As if the node had stopped before its log named the snapshot (K4). A replay then passes the checkpoint. */
async function copyWithoutSnapshot(): Promise<string> {
  const copy = copyOfNode();
  await changeMetadata(copy, { isCut: false });
  // With this file, another state would fail the restore (A1). A copy may lack it.
  rmSync(path.join(copy, 'executed'));
  return copy;
}

test('K3: restore() refuses if its version of the state machine contradicts a signed checkpoint', async () => {
  const stricter: Machine = {
    ...machine,
    apply: (command, context) => {
      if (/\d/u.test(Buffer.from(command).toString())) throw new Rejected('invalid');
      return machine.apply(command, context);
    },
  };
  expect(await warningsOf(await copyWithoutSnapshot(), machine)).toEqual([]);
  const copy = await copyWithoutSnapshot();
  await expectRefusal(copy, stricter, /differs from the checkpoint.*allowLoss/u);
  expect(await warningsOf(copy, stricter, true)).toEqual([
    expect.stringContaining('differs from the checkpoint that node1 signed'),
  ]);
});

test("a log of a custom state machine without the file 'machine' is not replayed silently", async () => {
  const copy = await copyWithoutSnapshot();
  rmSync(path.join(copy, 'machine'));
  await expect(warningsOf(copy, machine)).rejects.toThrow("the file 'machine' is missing");
  const command = ['restore', copy, '--to', `${copy}.new`];
  expect(await stage.fail(3, ...command)).toContain('differs from the checkpoint');
  const err = await stage.fail(0, ...command, '--allow-loss');
  expect(err).toMatch(/^warning: entry \d+ has a command for a custom state machine/mu);
});
