/**
 * The etcd API names the flag of Node.js under which it cannot run.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { Folder } from '../examples/folder.ts';
import { run } from './fake-world.ts';

const FLAG = '--disallow-code-generation-from-strings';
const MAIN = path.join(REPO_ROOT, 'dist/cli/main.js');

test.each(['start c/n1', 'doctor c/n1', 'gateway --cluster=c'])('%s', async (command) => {
  using folder = new Folder();
  const cwd = folder.of('.');
  const [own, etcd] = await findFreePorts('127.0.0.1', 2);
  await run(['init', 'c', '--service=etcd', `--address=n1=127.0.0.1:${own}`], { cwd });
  const args = [FLAG, MAIN, ...command.split(' '), `--etcd=${etcd}`];
  const ended = spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 30_000 });
  expect(ended.stdout + ended.stderr).toContain(FLAG);
  expect(ended.status).toBe(EXIT_CODES.environment);
});
