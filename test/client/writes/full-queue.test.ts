/**
 * Tests a client with a full queue. It runs in a separate process, because a client in a busy loop would block this
 * one, and the test could not fail.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { run } from '../../cli/fake-world.ts';
import { REPO_ROOT } from '../../../scripts/lib/repository.ts';

const LIBRARY = pathToFileURL(path.join(REPO_ROOT, 'dist/library/index.js')).href;
const SCRIPT = `
  import { readFileSync } from 'node:fs';
  import { openClient, parseGenesis, portableDigest, readKeyFile } from '${LIBRARY}';
  const { genesis } = parseGenesis(readFileSync('c/genesis.json', 'utf8'), portableDigest);
  const { secretKey } = await readKeyFile('c/clients/writer.key', 'client');
  const client = openClient({ genesis, secretKey, timeoutMs: 1_000 });
  const local = { consistency: 'local' };
  const reads = Array.from({ length: 5_000 }, () => client.get('k', local).catch(({ code }) => code));
  const write = await client.put('k', 'v').catch(({ code }) => code);
  const codes = await Promise.all(reads);
  console.log(write, codes.at(0), codes.at(-1));
  await client.close();
`;

test('reads that wait for the network do not delay the answer of a write', async () => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-queue-'));
  const nobody = ['1', '2', '3', '4'].flatMap((port) => ['--address', `127.0.0.1:${port}`]);
  expect(await run(['init', 'c', ...nobody], { cwd })).toMatchObject({ code: 0 });
  const args = ['--input-type=module', '--eval', SCRIPT];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd, timeout: 30_000 });
  rmSync(cwd, { recursive: true });
  expect(stdout).toBe('no-quorum no-quorum overloaded\n');
});
