/** The playground runs the state machines in a browser, which lacks the globals of Node.js. */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { expect, test } from 'vitest';

test('the executor loads without setImmediate', () => {
  const executor = new URL('../../dist/machine/executor.js', import.meta.url);
  const program = `delete globalThis.setImmediate; await import(${JSON.stringify(executor)});`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});
