import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { createJsonLog } from '../../src/platform/log.ts';
import { until } from '../support/wait.ts';

const { O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
let directory: string;
let pipe: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tangaroa-log-'));
  pipe = join(directory, 'pipe');
  execFileSync('sh', ['-c', 'mkfifo "$0"', pipe]);
});
afterEach(() => rm(directory, { recursive: true }));

interface Line {
  readonly code: string;
  readonly text: string;
}

/** Reads until a line with `code` is there. */
async function linesUntil(code: string, fd: number): Promise<readonly Line[]> {
  const bytes = Buffer.alloc(65_536);
  let text = '';
  const hasArrived = (): boolean => {
    try {
      text += bytes.toString('utf8', 0, readSync(fd, bytes));
    } catch {
      // The pipe is still empty.
    }
    return text.endsWith('\n') && text.includes(`"code":"${code}"`);
  };
  await until(hasArrived, { what: `a line with the code ${code}` });
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
}

test('a reader that stalls loses lines and gets their count, but never blocks the node', async () => {
  const reader = openSync(pipe, O_RDONLY | O_NONBLOCK);
  const writer = openSync(pipe, O_WRONLY | O_NONBLOCK);
  const log = createJsonLog({ level: 'info' }, writer);
  const written = 1_500;
  const long = { long: 'x'.repeat(1_000) };
  for (let i = 0; i < written; i++) log('info', 'listening', `line ${i}`, long);
  const lines = await linesUntil('log-lost', reader);
  const kept = lines.filter(({ code }) => code === 'listening');
  expect(kept.map(({ text }) => text)).toEqual(kept.map((_, i) => `line ${i}`));
  expect(kept.length).toBeLessThan(written);
  expect(lines.at(-1)?.text).toMatch(new RegExp(`^${written - kept.length} lines .* lost`, 'u'));

  closeSync(reader);
  log('info', 'stopped', 'for the next reader');
  const next = openSync(pipe, O_RDONLY | O_NONBLOCK);
  expect(await linesUntil('stopped', next)).toHaveLength(1);
  for (const fd of [next, writer]) closeSync(fd);
});

test('a stalled pipe does not block the node after another process has made it blocking', () => {
  const reader = openSync(pipe, O_RDONLY | O_NONBLOCK);
  const shared = openSync(pipe, O_WRONLY);
  const program = `
    import { spawnSync } from 'node:child_process';
    import { createJsonLog } from '${pathToFileURL(join(REPO_ROOT, 'dist/platform/log.js')).href}';
    const log = createJsonLog({ level: 'info' });
    process.stderr.write('started\\n');
    spawnSync(process.execPath, ['--eval', 'process.stderr'], { stdio: 'inherit' });
    for (let i = 0; i < 200; i++) log('info', 'listening', 'x'.repeat(1000));
    process.exit(0);`;
  const { status } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    stdio: ['ignore', 'ignore', shared],
    timeout: 60_000,
    killSignal: 'SIGKILL',
  });
  for (const fd of [reader, shared]) closeSync(fd);
  expect(status).toBe(0);
});
