/** A2: an unhandled error of a machine does not end the process, but one of the surrounding program does. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const MODULE = new URL('../../../dist/server/machine/machine-errors.js', import.meta.url).href;

/** Output and exit code of a process in which a machine has run `work`, and the surrounding program `outside`. */
function run(work: string, outside = ''): { readonly out: string; readonly code: number | null } {
  const script = `
    import { setTimeout as delay } from 'node:timers/promises';
    import { catchUnawaitedErrors } from ${JSON.stringify(MODULE)};
    const fail = () => { throw new Error('a bug'); };
    const machine = catchUnawaitedErrors(
      { raw: true, name: 'test', apply() { ${work}; return 'ok'; } },
      (error) => console.log('machine:', error?.message ?? error),
    );
    console.log(await machine.apply());
    await delay(20);
    ${outside};
    await delay(20);
    console.log('goes on');`;
  const { stdout, status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
  });
  return { out: stdout, code: status };
}

test.each([
  ['an async function', '(async () => fail())()'],
  ['one that fails later', '(async () => { await delay(1); fail(); })()'],
  ['a promise rejected with nothing', 'Promise.reject()'],
  ['a timer', 'setTimeout(fail, 1)'],
  ['setImmediate', 'setImmediate(fail)'],
  ['nextTick', 'process.nextTick(fail)'],
  ['a microtask', 'queueMicrotask(fail)'],
])('%s that a machine does not await fails', (_, work) => {
  const { out, code } = run(work);
  expect(out).toMatch(/^(?:ok\n)?machine: (?:a bug|undefined)\n(?:ok\n)?goes on\n$/u);
  expect(code).toBe(0);
});

test('errors of the surrounding program end the process, or go to its listener', () => {
  expect(run('', 'Promise.reject(new Error())')).toEqual({ out: 'ok\n', code: 1 });
  expect(run('', 'queueMicrotask(fail)')).toEqual({ out: 'ok\n', code: 1 });
  const listens = `process.on('unhandledRejection', () => console.log('heard')); Promise.reject()`;
  expect(run('', listens)).toEqual({ out: 'ok\nheard\ngoes on\n', code: 0 });
});

test('an unawaited error that cannot be printed is logged, too', () => {
  const script = `
    import { startTestCluster } from ${JSON.stringify(new URL('../../library/index.js', MODULE).href)};
    const message = Object.create(null);
    const machine = { name: 'test', apply() { Promise.reject(Object.assign(new Error(), { message })); } };
    const log = (_, code, text) => code === 'unawaited-error' && console.log(text);
    const cluster = await startTestCluster({ nodes: 1, machine }, { log });
    await cluster.client().propose('');
    await cluster.stop();`;
  const { stdout, status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
  });
  expect([status, stdout]).toEqual([0, expect.stringContaining('an error that cannot be printed')]);
});
