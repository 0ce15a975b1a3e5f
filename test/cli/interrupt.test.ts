/** How a command ends after SIGINT. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { skipWithout } from '../support/capabilities.ts';

const STOP_URL = new URL('stop.js', pathToFileURL(CLI_MAIN_PATH));
/** Ignores the first SIGINT, as a command does whose clean-up hangs. */
const STUBBORN = `
  const { stop } = (await import('${STOP_URL.href}')).stopOnSignals();
  process.on('exit', () => console.log('cleaned up'));
  stop.onabort = () => process.kill(process.pid, 'SIGINT');
  setTimeout(() => {}, 60_000);
  process.kill(process.pid, 'SIGINT');`;

test('a second SIGINT kills a command after its clean-up, and leaves its pipes blocking', async ({
  skip,
}) => {
  skipWithout(skip, "Linux's /proc");
  const parent = `
    const { signal } = child_process.spawnSync(process.execPath, process.argv.slice(1), { stdio: 'inherit' });
    const flags = (fd) => /flags:\\s*(\\d+)/.exec(fs.readFileSync('/proc/self/fdinfo/' + fd, 'utf8'))[1];
    fs.writeSync(1, [signal, ...[0, 1, 2].map((fd) => parseInt(flags(fd), 8) & fs.constants.O_NONBLOCK)].join());`;
  const args = ['-e', parent, '--', '--input-type=module', '-e', STUBBORN];
  // Under npm, a quick second signal would count as a duplicate.
  const child = spawn(process.execPath, args, { env: {} });
  expect(await text(child.stdout)).toBe('cleaned up\nSIGINT,0,0,0');
});

test('an interrupted import reports that, and dies of the signal', { tags: 'long' }, async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  const child = spawn(process.execPath, [CLI_MAIN_PATH, 'import', '-', '--cluster=c'], {
    cwd: cluster.cwd,
  });
  const [exited, err] = [once(child, 'exit'), text(child.stderr)];
  child.stdin.write('{"key":"a","value":"1"}\n');
  await expect
    .poll(async () => (await cluster.run(['get', 'a'])).code, { timeout: 30_000 })
    .toBe(0);
  child.kill('SIGINT');
  expect([await exited, await err]).toEqual([[null, 'SIGINT'], expect.stringContaining('SIGINT')]);
});
