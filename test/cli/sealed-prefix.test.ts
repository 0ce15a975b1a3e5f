/**
 * Q4: `seal new` and `seal values` make the nodes refuse plain values.
 * @module-tag long
 */
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createSealingKeyFile } from '../../src/storage/sealing-files.ts';
import { BackupFixture, COUNTER_MACHINE } from '../backup/backup-fixture.ts';

let stage: BackupFixture;
/** Another machine, with the key of `writer` alone. */
let far: string;

beforeEach(async () => {
  stage = await BackupFixture.make(1);
  mkdirSync(stage.path('far/clients'), { recursive: true });
  for (const file of ['genesis.json', 'clients/writer.key'])
    cpSync(stage.path('old', file), stage.path('far', file));
  far = `--cluster=${stage.path('far')}`;
});
afterEach(() => stage[Symbol.asyncDispose]());

test('Q4: an empty prefix is sealed at once, and one with values by seal values', async () => {
  await stage.start('old', ['node1']);
  await stage.do('put', 'used/a', 'plain');
  expect((await stage.run('seal', 'new', 'empty/')).err).toContain(
    'nodes accept only sealed values',
  );
  expect(await stage.fail(7, 'put', 'empty/a', 'plain', far)).toContain('not-sealed');
  await stage.do('change', 'set', '--sealed=empty/');
  const output = `--output=${stage.path('change.json')}`;
  expect(await stage.fail(3, 'change', 'set', '--sealed=empty/', output)).toContain(
    'nothing to change',
  );
  expect((await stage.run('seal', 'new', 'used/')).err).toContain('this only makes the key');
  await stage.do('put', 'used/b', 'plain', far);
  expect(await stage.fail(0, 'seal', 'values', 'used/a')).toMatch(
    /nodes now accept only sealed values below used\/\n.*may still be plain.*seal values .*used\/\n/u,
  );
  expect(await stage.fail(0, 'seal', 'values', 'used/')).not.toMatch(/now accept|still be plain/u);
  expect(await stage.fail(7, 'put', 'used/c', 'plain', far)).toContain('not-sealed');
});

test('Q4: seal new takes a key that may read the prefix, and makes no sealing key with another', async () => {
  await stage.start('old', ['node1']);
  const roles = { 'a-signer': 'signer', 'b-other': 'writer:b/', 'c-own': 'writer:c/' };
  for (const [name, role] of Object.entries(roles))
    await stage.do('client', 'add', name, `--role=${role}`);
  for (const name of ['admin', 'reader', 'writer']) rmSync(stage.path(`old/clients/${name}.key`));
  for (const words of [['c/', '--key=a-signer'], ['c/', '--key=b-other'], ['d/']])
    expect(await stage.fail(7, 'seal', 'new', ...words)).toContain('no sealing key was made');
  expect(existsSync(stage.path('old/sealing'))).toBe(false);
  await stage.do('seal', 'new', 'c/');
  expect(await stage.fail(7, 'put', 'c/a', 'plain', far)).toContain('not-sealed');
  await stage.do('seal', 'values', 'c/');
});

test('Q4: without an administrator, both commands do the rest, and name the change', async () => {
  await stage.start('old', ['node1']);
  expect(await stage.fail(7, 'seal', 'new', 'a/', far)).toMatch(/change set .*--sealed a\//u);
  await stage.do('put', 'a/1', 'plain');
  expect(await stage.fail(7, 'seal', 'values', 'a/', far)).toMatch(/change set .*--sealed a\//u);
  expect((await stage.run('get', 'a/1')).out).not.toContain('plain');
  expect(await stage.do('get', 'a/1', far)).toBe('plain\n');
});

test('Q4: inside a sealed prefix, no command claims that nodes accept plain values', async () => {
  await stage.start('old', ['node1']);
  await stage.do('seal', 'new', '--all');
  await stage.do('put', 'b/1', 'secret');
  await createSealingKeyFile(stage.path('far'), 'a/');
  const [values, made] = [
    await stage.fail(7, 'seal', 'values', 'a/', far),
    (await stage.run('seal', 'new', 'b/')).err,
  ];
  expect(values).toContain('may still use the key of a shorter prefix below a/');
  expect(made).toContain('may still use the key of a shorter prefix below b/');
  expect(values + made).not.toContain('plain');
});

test('a second key needs --lost, even if the sealed value follows pages of plain ones', async () => {
  await stage.start('old', ['node1']);
  const client = await stage.client('old');
  await Promise.all(Array.from({ length: 1_200 }, (_, at) => client.put(`a/${at}`, '')));
  await stage.do('seal', 'new', 'a/');
  await stage.do('put', 'a/z', 'secret');
  expect(await stage.fail(8, 'seal', 'new', 'a/', far)).toMatch(/another sealing key.*--lost/su);
  expect(existsSync(stage.path('far/sealing'))).toBe(false);
  await stage.do('seal', 'new', 'a/', '--lost', far);
});

test('Q4: nothing seals a prefix of your own state machine, or calls it sealed', async () => {
  await stage.start('old', ['node1'], { machine: COUNTER_MACHINE });
  await stage.do('client', 'add', 'signer', '--role=signer');
  const reason = 'your own state machine';
  for (const words of [
    ['seal', 'new', '--all'],
    ['change', 'set', '--sealed=a/', '--key=signer'],
  ]) {
    const { code, err } = await stage.run(...words);
    expect([code > 0, err]).toEqual([true, expect.stringContaining(reason)]);
  }
  const admin = await stage.client('old', 'admin');
  await expect(admin.prepareChange({ type: 'set', sealed: [''] })).rejects.toThrow(reason);
  await createSealingKeyFile(stage.path('old'), '');
  const { err } = await stage.run('status');
  expect(err).toContain(reason);
  expect(err).not.toContain('values are sealed');
});
