/**
 * Tests what commands report about nodes that close connections before TLS begins.
 *
 * @module-tag long
 */
import { createServer, type Server } from 'node:net';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NODE_NAMES, BackupFixture } from '../backup/backup-fixture.ts';

/** Opens a port that drops every connection, like a node whose quota for this address is used up (L2). */
async function occupy(port: number): Promise<Server> {
  const server = createServer((socket) => socket.resetAndDestroy());
  await new Promise<void>((resolve) => void server.listen(port, '127.0.0.1', resolve));
  return server;
}

test('--plain is advised for nodes without certificates, and not for those that drop every connection', async () => {
  await using stage = await BackupFixture.make();
  await stage.start('old');
  await stage.do('cert', 'create');
  const { err } = await stage.run('status', '--timeout', '3s');
  expect(err).toContain('node1 cannot be reached: it has no certificates, and answers without TLS');
  expect(err).toContain('while the cluster moves to TLS, add --plain');
  const written = await stage.run('put', 'a', 'b', '--timeout', '3s');
  expect(written.err).toContain('add --plain');
  expect(await stage.run('put', 'a', 'b', '--plain')).toMatchObject({ code: 0 });

  await stage.stop('old');
  const { voters } = JSON.parse(readFileSync(stage.path('old/genesis.json'), 'utf8')) as {
    readonly voters: readonly { readonly address: string }[];
  };
  const ports = voters.map(({ address }) => Number(address.split(':').at(-1)));
  expect(ports).toHaveLength(NODE_NAMES.length);
  const servers = await Promise.all(ports.map(occupy));
  for (const command of [['status'], ['put', 'a', 'b']]) {
    const refused = await stage.run(...command, '--timeout', '3s');
    expect(refused.err).not.toContain('--plain');
    expect(refused.err).toMatch(/temporarily refusing this address|connection reset/u);
  }
  for (const server of servers) server.close();
});
