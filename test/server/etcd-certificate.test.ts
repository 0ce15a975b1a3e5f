/** W14: the certificate that a node of an encrypted cluster makes for its etcd API. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openEtcdTls } from '../../src/server/etcd/tls.ts';

const known = { encrypted: true, members: [{ id: 'n1', address: '10.0.0.1:7101' }] } as never;

test('W14: a new certificate names each address of --etcd, and a pinned one stays', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-etcd-certificate-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const start = async (...hosts: string[]) => {
    const logged: string[] = [];
    const options = {
      directory,
      name: 'n1',
      tls: {},
      listen: hosts.map((host) => ({ host, port: 2379 })),
    };
    await openEtcdTls(options, { known }, (_level, _code, text) => void logged.push(String(text)));
    const pem = readFileSync(join(directory, 'tls/etcd.crt'), 'utf8');
    return { pem, logged, names: new X509Certificate(pem).subjectAltName };
  };

  const first = await start('10.0.1.1', 'kv.example.', 'fe80::1%eth0', '0.0.0.0');
  for (const name of ['10.0.0.1', '10.0.1.1', 'kv.example', 'FE80:'])
    expect(first.names).toContain(name);
  expect(first.names).not.toContain('0.0.0.0');
  expect(first.logged).toEqual([]);

  const second = await start('10.0.2.1', '127.0.0.1');
  expect(second.pem).toBe(first.pem);
  const [, file = ''] =
    /dial 10\.0\.2\.1 cannot .* delete (.+), restart/u.exec(second.logged.join()) ?? [];
  rmSync(file);
  expect((await start('10.0.2.1')).names).toContain('10.0.2.1');
});
