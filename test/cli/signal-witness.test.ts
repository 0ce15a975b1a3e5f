/** Whether a signal has reached other processes, too. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { skipWithout } from '../support/capabilities.ts';

const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import { SignalWitness } from '${new URL('signal-witness.js', pathToFileURL(CLI_MAIN_PATH)).href}';
  const { pid } = process;
  const witness = new SignalWitness();
  const children = readFileSync('/proc/self/task/' + pid + '/children', 'utf8').trim().split(' ');
  // The shells answer once their traps are set.
  await witness.reachOf('SIGHUP');
  for (const name of ['SIGTERM', 'SIGQUIT']) process.on(name, () => {});
  const send = async (name, targets, asked = name) => {
    for (const target of targets) process.kill(target, name);
    console.log(await witness.reachOf(asked));
  };
  await send('SIGTERM', [-pid]);
  await send('SIGTERM', [pid]);
  await send('SIGTERM', [pid, ...children.map(Number)]);
  await send('SIGQUIT', [-pid], 'SIGTERM');
  await send('SIGKILL', children.map(Number), 'SIGTERM');`;

test('the witness distinguishes one process, its group and a whole service', async ({ skip }) => {
  skipWithout(skip, 'the lists of child processes in /proc');
  // The program leads a process group of its own.
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], { detached: true });
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr)]);
  expect(out + err).toBe('group\nprocess\nservice\nprocess\nprocess\n');
});
