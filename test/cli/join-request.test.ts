/** Tests the commands that read join requests with the files that lie beside a request. */
import { existsSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { signJoinRequest } from '../../src/cli/cluster/join-request.ts';
import { AdminCommandFixture } from './fake-cluster.ts';

test.each([
  ['a signing key', `tangaroa-key 1 client ana\n${'ab'.repeat(32)} ${'cd'.repeat(8)}\n`],
  ['a sealing key', `\ufeff\r\ntangaroa-sealing-key 1 "acme/"\r\n${'ab'.repeat(32)}\r\n`],
  ['a TLS key', '-----BEGIN PRIVATE KEY-----\nabab\n-----END PRIVATE KEY-----\n'],
])('nobody is told to send %s that was given as a request', async (_, secret) => {
  using stage = await AdminCommandFixture.make();
  const file = stage.path('ana.key');
  writeFileSync(file, secret);
  for (const command of [
    ['member', 'add'],
    ['client', 'add', '--role=reader'],
    ['init', stage.path('new')],
  ]) {
    const { code, err } = await stage.run(...command, file);
    expect(err).toContain('ana.key holds a secret key, not a join request; never send it');
    expect(err).not.toMatch(/attachment|abab/u);
    expect(code).toBe(3);
  }
});

test('a signed request whose host is invalid Punycode is refused, unless Node.js can dial it', async () => {
  using stage = await AdminCommandFixture.make();
  const file = stage.path('n5.json');
  const certificateRequest = 'Key made: 2020-01-01T00:00:00Z\n';
  const fields = { join: 'node', name: 'n5', address: 'xn--a:7101', certificateRequest } as const;
  writeFileSync(file, JSON.stringify(signJoinRequest(fields, new Uint8Array(32).fill(5))));
  // The versions of Node differ in whether they accept such a URL.
  const isDialable = URL.canParse(`ws://${fields.address}/`);
  for (const command of [
    ['init', stage.path('new')],
    ['member', 'add', '--wait', '0'],
  ]) {
    const { code, err } = await stage.run(...command, file);
    expect(code, err).toBe(isDialable ? 0 : 3);
    expect(err.includes('the address is not host:port')).toBe(!isDialable);
  }
  expect(existsSync(stage.path('new'))).toBe(isDialable);
});
