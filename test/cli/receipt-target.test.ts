/** Tests where `--receipt` writes: it replaces a file as a whole, and nothing else. */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WarningQueue } from '../../src/cli/output/warnings.ts';
import { DEFAULT_INVOCATION } from '../../src/base/hint.ts';
import { prepareReceiptWriter } from '../../src/cli/output/receipt-target.ts';
import { fakeEnvironment } from './fake-world.ts';
import { skipWithout } from '../support/capabilities.ts';
import { writeNamedFile } from '../../src/cli/output/named-file.ts';

let cwd = '';
const at = (name: string): string => path.join(cwd, name);
const ANSWER = { index: 5n, verified: true, node: null, receipt: '{"tangaroa":"receipt"}' };
const LINE = `${ANSWER.receipt}\n`;

beforeEach(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-target-'));
});
afterEach(() => rmSync(cwd, { recursive: true }));

async function write(receipt: string): Promise<void> {
  const { world } = fakeEnvironment({ cwd });
  const writeReceipt = await prepareReceiptWriter({
    ...world,
    ...DEFAULT_INVOCATION,
    warnings: new WarningQueue(world.err, false),
    flags: { receipt },
  });
  await writeReceipt?.(ANSWER);
}

test('a file is created, or replaced as a whole', async () => {
  await write('r.json');
  writeFileSync(at('r.json'), 'an older one, which was longer than this');
  await write('r.json');
  expect(readFileSync(at('r.json'), 'utf8')).toBe(LINE);
  expect(readdirSync(cwd)).toEqual(['r.json']);
});

test('a link stays, and its target is written', async () => {
  writeFileSync(at('r.json'), '');
  symlinkSync('r.json', at('link'));
  symlinkSync('new.json', at('early'));
  for (const name of ['link', 'early']) {
    await write(name);
    expect(lstatSync(at(name)).isSymbolicLink()).toBe(true);
    expect(readFileSync(at(name), 'utf8')).toBe(LINE);
  }
});

// Like /dev/stdout if that is a pipe: a link to something without its own path.
test('a pipe stays, also behind a link', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  execFileSync('mkfifo', [at('pipe')]);
  const pipe = openSync(at('pipe'), constants.O_RDWR | constants.O_NONBLOCK);
  try {
    symlinkSync(`/proc/self/fd/${pipe}`, at('output'));
    const read = (): string => {
      const bytes = Buffer.alloc(100);
      return bytes.toString('utf8', 0, readSync(pipe, bytes));
    };
    await write('pipe');
    expect([lstatSync(at('pipe')).isFIFO(), read()]).toEqual([true, LINE]);
    unlinkSync(at('pipe'));
    await write('output');
    expect([lstatSync(at('output')).isSymbolicLink(), read()]).toEqual([true, LINE]);
  } finally {
    closeSync(pipe);
  }
});

test('a link to standard output continues what the command has printed', async () => {
  symlinkSync('/dev/fd/1', at('stdout'));
  const { out } = fakeEnvironment({});
  await writeNamedFile(at('stdout'), LINE, out);
  expect([lstatSync(at('stdout')).isSymbolicLink(), out.text()]).toEqual([true, LINE]);
});

test('if nothing can be written, the error comes before anything is sent', async () => {
  mkdirSync(at('folder'));
  await expect(write('folder')).rejects.toMatchObject({ exit: 'environment', code: 'eisdir' });
  await expect(write('nowhere/r.json')).rejects.toMatchObject({ code: 'enoent' });
  await expect(write('-')).rejects.toMatchObject({ exit: 'usage' });
});

test('a receipt is not lost if writing it fails later', async () => {
  mkdirSync(at('folder'));
  const { world, err } = fakeEnvironment({ cwd });
  const writeReceipt = await prepareReceiptWriter({
    ...world,
    ...DEFAULT_INVOCATION,
    warnings: new WarningQueue(world.err, false),
    flags: { receipt: 'folder/r.json' },
  });
  rmSync(at('folder'), { recursive: true });
  await expect(writeReceipt?.(ANSWER)).rejects.toMatchObject({
    code: 'enoent',
    hint: expect.stringContaining('keep it') as string,
  });
  expect(err.text()).toBe(LINE);
});
