/**
 * The commands for sealed values, on a real node.
 *
 * @module-tag long
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { run } from '../cli/fake-world.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

async function started() {
  const cluster = await RealCluster.make(1);
  await cluster.start();
  const on =
    (folder: string) =>
    (line: string, options: object = {}) =>
      run([...line.split(' '), '-c', path.join(cluster.cwd, folder)], {
        cwd: REPO_ROOT,
        ...options,
      });
  let machines = 0;
  /** Another host, which has no epochs, and only the sealing keys of `from`. */
  const machine = (from?: string) => {
    const name = `m${++machines}`;
    for (const file of ['genesis.json', 'clients', ...(from === undefined ? [] : ['sealing'])])
      cpSync(path.join(cluster.directory, file), path.join(cluster.cwd, name, file), {
        recursive: true,
      });
    return on(name);
  };
  return { cluster, own: on('c'), machine };
}

test('a host with outdated epochs neither creates a second key nor sends a value that it cannot seal', async () => {
  const { cluster, own, machine } = await started();
  await using _ = cluster;
  await own('seal new acme/');
  await own('put acme/a secret');
  await own('change set --sealed acme/ --sealed acme/staff/');
  const second = machine();
  const refused = await second('seal new acme/');
  expect(refused.code).toBe(EXIT_CODES.environment);
  expect(refused.err).toContain('--lost');
  expect(await second('seal new acme/ --lost')).toMatchObject({ code: 0 });
  // The client refuses, so no log has the value.
  expect((await machine()('put acme/b secret')).err).toContain('acme/b would be unsealed');
  expect((await machine('c')('put acme/staff/b secret')).err).toContain(
    'needs the sealing key for acme/staff/',
  );
});

test('export and import work with and without the key, and a terminal gets no raw bytes', async () => {
  const { cluster, own, machine } = await started();
  await using _ = cluster;
  await own('seal new acme/');
  await own(`put acme/a ${'x'.repeat(500)}`);
  const keyless = machine();
  for (const from of [own, keyless]) {
    const { out: stdin } = await from('export');
    for (const to of from === own ? [own] : [own, keyless]) {
      expect(await to('import -', { stdin })).toMatchObject({ code: 0 });
      expect((await own('get acme/a --raw')).out).toBe('x'.repeat(500));
    }
  }
  expect((await keyless('get acme/a', { isTerminal: true })).out).not.toMatch(
    /(?![\t\n\r])\p{Cc}/u,
  );
});

test('seal values names the values that it skips, and exits with 0 only if none remains', async () => {
  const { cluster, own } = await started();
  await using _ = cluster;
  await own('change set --limit acme/=1KiB');
  for (const key of ['a', 'b']) await own(`put acme/${key} ${'x'.repeat(380)}`);
  await own('increment acme/n');
  await own('seal new acme/');
  const partly = await own('seal values acme/');
  expect(partly).toMatchObject({ code: EXIT_CODES.refused, out: 'sealed 0 of 3 values\n' });
  expect(partly.err).toContain('left acme/b: once sealed, it would exceed the space limit');
  expect(partly.err).toContain('left acme/n: a counter cannot be sealed');
  await own('delete acme/n');
  await own('change set --limit acme/=none');
  expect(await own('seal values acme/')).toMatchObject({ code: 0, out: 'sealed 2 of 2 values\n' });
  await own('seal rotate acme/');
  const early = await own('seal values acme/');
  expect(early.code).toBe(EXIT_CODES.refused);
  expect(early.err).toContain('a newer sealing key takes effect at');
});

test('Q4: seal values asks to be repeated until the cluster refuses plain values', async () => {
  const { cluster, own, machine } = await started();
  await using _ = cluster;
  const keyless = machine();
  const reminder = /change set .*--sealed acme\/\. Once that change is in force, run seal values/u;
  await own('client add second --role admin');
  await own('change set --administrators 2 --key admin');
  await own('seal new acme/');
  const file = path.join(cluster.cwd, 'seal.json');
  await own(`change set --sealed acme/ --output ${file} --key admin`);
  expect(await own('seal values acme/')).toMatchObject({
    code: EXIT_CODES.refused,
    err: expect.stringMatching(reminder) as string,
  });
  const { code, out, err } = await own('seal values acme/ --json');
  expect([code, out + err]).toEqual([EXIT_CODES.refused, expect.stringMatching(reminder)]);
  await keyless('put acme/a/1 secret');

  await own(`change sign ${file} --key second`);
  await own(`change submit ${file} --key admin`);
  expect((await keyless('get acme/a/1')).out).toBe('secret\n');
  for (const prefix of ['acme/', 'acme/a/']) {
    const again = await own(`seal values ${prefix}`);
    expect([again.code, again.err.includes('warning')]).toEqual([0, false]);
  }
  expect(await keyless('get acme/a/1')).toMatchObject({ code: 7, out: '' });
  expect((await keyless('scan --prefix acme/a/1')).out).toMatch(/\tsealed1:/u);
});

test('seal new waits for a cluster that is down, except with --lost', async () => {
  const { cluster, own } = await started();
  await using _ = cluster;
  await cluster.end('SIGKILL');
  const refused = await own('seal new acme/ --timeout 2s');
  expect(refused.code).toBe(EXIT_CODES.unavailable);
  expect(refused.err).toMatch(/no sealing key was made.*within 2000 ms/u);
  expect((await own('seal new acme/ --timeout 1h --lost')).err).toContain(
    'did not answer; this prefix may already',
  );
});
