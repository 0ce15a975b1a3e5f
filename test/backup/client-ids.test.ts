/** B3: what a custom state machine knows of its clients, before and after a restore. */
import { expect, test } from 'vitest';
import { openClient, readCluster, restore, type Machine } from '../../src/library/index.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { BackupFixture } from './backup-fixture.ts';

const machine: Machine = {
  name: 'who-1',
  apply: (_, { client }) => JSON.stringify([client.name, client]),
};
/** Every object has a property of this name, also `addresses`. */
const NODE = 'constructor';

test('B3: a client keeps its name, and a restore lists its old and new id', async () => {
  await using stage = new BackupFixture();
  const [old, backup] = [stage.path('old'), stage.path('backup')];
  const [port] = await findFreePorts('127.0.0.1', 1);
  await stage.do('init', old, `--address=${NODE}=127.0.0.1:${port}`);
  await stage.start('old', [NODE], { machine });
  await stage.do('client', 'add', '--role=writer', 'ben', '--key=admin');
  const idIn = async (cluster: string): Promise<string> => {
    await using ben = await stage.client(cluster, 'ben');
    const [name, client] = (await ben.propose('')).json<[string, { id: string }]>();
    // A1: stored logs may depend on exactly these fields.
    expect([name, Object.keys(client)]).toEqual(['ben', ['id', 'role']]);
    return client.id;
  };
  const oldId = await idIn('old');
  await stage.do('backup', backup, '--key=admin');
  await stage.stop('old', [NODE]);
  const genesis = await restore([backup], { to: stage.path('new'), cluster: old });
  const { clientIds } = genesis;
  await openClient({ ...(await readCluster(stage.path('new'))), genesis }).close();
  await stage.start('new', [NODE], { machine });
  const newId = await idIn('new');
  expect(clientIds).toEqual([{ name: 'ben', oldId, newId }]);

  for (const flags of [['--dry-run'], []]) {
    const { err } = await stage.run('restore', backup, '--to', stage.path('text'), ...flags);
    expect(err).toContain(`ben: ${oldId} becomes ${newId}`);
    const json = await stage.do('restore', backup, '--to', stage.path('json'), '--json', ...flags);
    expect(JSON.parse(json)).toMatchObject({ clientIds });
  }
});
