/** Tests the commands that read join requests with the files that lie beside a request. */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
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
    ['client', 'add'],
    ['init', stage.path('new')],
  ]) {
    const { code, err } = await stage.run(...command, file);
    expect(err).toContain('ana.key holds a secret key, not a join request; never send it');
    expect(err).not.toMatch(/attachment|abab/u);
    expect(code).toBe(3);
  }
});
