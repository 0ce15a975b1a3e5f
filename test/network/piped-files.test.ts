import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readFileOrPipe } from '../../src/network/tls/piped-files.ts';
import { lowerLimit } from '../support/limits.ts';

function makePipe() {
  const folder = mkdtempSync(path.join(tmpdir(), 'tangaroa-pipe-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pipe = path.join(folder, 'key');
  execFileSync('mkfifo', [pipe]);
  return { pipe, read: async () => Buffer.from(await readFileOrPipe(pipe, 100)).toString() };
}

test('a pipe is read once, also if it is then deleted, until a file replaces it', async () => {
  const { pipe, read } = makePipe();
  const [first] = await Promise.all([read(), writeFile(pipe, 'piped')]);
  const second = await read();
  rmSync(pipe);
  const third = await read();
  writeFileSync(pipe, 'stored');
  expect([first, second, third, await read()]).toEqual(['piped', 'piped', 'piped', 'stored']);
});

test('a pipe without a writer fails, and is tried again', async () => {
  const { pipe, read } = makePipe();
  lowerLimit('pipeWriterWaitMs', 200);
  await expect(read()).rejects.toThrow('is an empty pipe');
  lowerLimit('pipeWriterWaitMs', 20_000);
  expect((await Promise.all([read(), writeFile(pipe, 'late')]))[0]).toBe('late');
});
