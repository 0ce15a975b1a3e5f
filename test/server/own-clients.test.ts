/** Q4: tests that `node.client()` uses the sealing keys of the node's directory. */
import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isSealed } from '../../src/base/sealed-value.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';

test('Q4: the client of a node seals its values, and still reads those that it stored plain', async () => {
  await using stage = new BackupFixture();
  const clients = ['--client=node1:writer', '--client=admin:admin'];
  await stage.do('init', stage.path('old'), ...clients, ...(await freeAddressFlags(1)));
  cpSync(stage.path('old/clients/node1.key'), stage.path('old/node1/clients/node1.key'));
  const [node] = await stage.start('old', ['node1']);
  {
    await using keyless = await node!.client();
    await keyless.put('acme/old', 'plain');
    await keyless.increment('acme/count');
  }
  await stage.do('seal', 'new', 'acme/', '--cluster', stage.path('old/node1'));

  await using client = await node!.client();
  await client.put('acme/new', 'secret');
  const stored = await (await stage.client('old', 'admin')).get('acme/new');
  expect(isSealed(stored.value as Uint8Array)).toBe(true);
  expect((await client.get('acme/new')).text()).toBe('secret');
  expect((await client.get('acme/old')).text()).toBe('plain');
  expect((await client.get('acme/count')).value).toBe(1n);
  await expect(client.increment('acme/count')).rejects.toMatchObject({ code: 'invalid-argument' });
});
