import { request } from 'node:https';
import { connect, type ConnectionOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { encodeEtcdCommand } from '../../../src/etcd/machine/command.ts';
import type { ClientKeyRotation } from '../../../src/crypto/listings.ts';
import {
  issueCertFromRootCa,
  issueCertFromNodeCa,
} from '../../../src/network/certificates/authority.ts';
import {
  generateTlsKeyPair,
  type CertificateAndKey,
} from '../../../src/network/certificates/x509.ts';
import { TestCertificates } from '../../network/certificates.ts';
import { once } from '../../support/wait.ts';
import { openOverTls } from './over-tls.ts';

const DENIED = { code: 7, details: 'etcdserver: permission denied' };
const UNAVAILABLE = 14;
const PUT = { request_put: { key: 'a', value: '2' } };
/** The same write, as it would come through another node. */
const PUT_COMMAND = encodeEtcdCommand({
  type: 'transaction',
  compares: [],
  then: [{ type: 'put', key: utf8('a'), value: utf8('4'), lease: 0n }],
  else: [],
});
const GET = { request_range: { key: 'a' } };

const clientsOf = () => [
  { name: 'app', role: 'writer' },
  { name: 'dashboard', role: 'reader' },
  { name: 'tenant', role: 'reader:acme/' },
];

test('W14: etcd clients may use TLS 1.2, with the ciphers of etcd', async () => {
  const { certificates, stage } = await openOverTls(clientsOf());
  await using _ = certificates;
  await using __ = stage;
  const { certificate: cert, key } = await certificates.holder('client/app');
  const port = Number(stage.server.address.split(':').at(-1));
  const dial = async (options: ConnectionOptions): Promise<string | null> => {
    const ca = certificates.root.certificate;
    const own = { host: '127.0.0.1', port, ca, cert, key, checkServerIdentity: () => undefined };
    const socket = connect({ ...own, ...options });
    try {
      await once(socket, 'secureConnect');
      return socket.getProtocol();
    } catch (error) {
      return (error as { readonly reason: string }).reason;
    } finally {
      socket.destroy();
    }
  };
  expect(await dial({})).toBe('TLSv1.3');
  const old = { maxVersion: 'TLSv1.2' } as const;
  for (const cipher of ['AES128-GCM-SHA256', 'CHACHA20-POLY1305', 'AES256-SHA'])
    expect(await dial({ ...old, ciphers: `ECDHE-ECDSA-${cipher}` })).toBe('TLSv1.2');
  expect(await dial({ ...old, ciphers: 'ECDHE-ECDSA-AES128-SHA256' })).toMatch(
    /handshake.failure/iu,
  );
  const oldest = {
    minVersion: 'TLSv1.1',
    maxVersion: 'TLSv1.1',
    ciphers: 'ALL@SECLEVEL=0',
  } as const;
  expect(await dial(oldest)).toMatch(/protocol.version/iu);
});

test('W14: the authority of a node certifies no client, also after the node has left', async () => {
  const { certificates, stage, as } = await openOverTls(clientsOf());
  await using _ = certificates;
  await using __ = stage;
  const { key, publicKey } = generateTlsKeyPair();
  const node = { kind: 'node', name: 'n4', hosts: ['127.0.0.1'], publicKey } as const;
  const authority = { certificate: await issueCertFromRootCa(node, certificates.root), key };
  await using forged = await TestCertificates.make(authority);
  const holder = async (owner: string): Promise<CertificateAndKey> => {
    const own = await forged.holder(owner);
    return { ...own, certificate: own.certificate + authority.certificate };
  };
  const program = await as('client/app', { holder });
  expect(await program.put('a', '1')).toEqual(DENIED);
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'W14: %s: no session is resumed, because TLS would not verify its certificate again',
  async (version) => {
    const { certificates, stage } = await openOverTls(clientsOf());
    await using _ = certificates;
    await using __ = stage;
    const { certificate: cert, key } = await certificates.holder('client/app');
    const options: ConnectionOptions = {
      host: '127.0.0.1',
      port: Number(stage.server.address.split(':').at(-1)),
      ca: certificates.root.certificate,
      cert,
      key,
      checkServerIdentity: () => undefined,
      minVersion: version,
      maxVersion: version,
      ALPNProtocols: ['http/1.1'],
    };
    const answered = async (session?: Buffer): Promise<{ session?: Buffer; isReused: boolean }> => {
      const socket = connect({ ...options, ...(session && { session }) });
      let given = session;
      socket.on('session', (each: Buffer) => (given = each));
      await once(socket, 'secureConnect');
      const isReused = socket.isSessionReused();
      socket.end('GET /version HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n');
      socket.resume();
      await once(socket, 'close');
      return { ...(given && { session: given }), isReused };
    };
    const { session } = await answered();
    expect(session).toBeDefined();
    expect((await answered(session)).isReused).toBe(false);
  },
);

test('W14: over TLS, an etcd client has the rights of the client that its certificate names', async () => {
  const clients = clientsOf();
  const { certificates, stage, as, nobody } = await openOverTls(clients);
  await using _ = certificates;
  await using __ = stage;
  const app = await as('client/app');
  expect(await app.put('a', '1')).toEqual({ header: { revision: '2' } });
  const dashboard = await as('client/dashboard');
  expect(await dashboard.call('Range', { key: 'a' })).toMatchObject({ count: '1' });
  expect(await dashboard.call('Txn', { success: [GET] })).toMatchObject({ succeeded: true });
  expect(await dashboard.call('Txn', { success: [PUT] })).toEqual(DENIED);
  expect(await dashboard.put('a', '2')).toEqual(DENIED);
  expect(await dashboard.call('LeaseGrant', { TTL: 9 })).toEqual(DENIED);
  const others = ['client/stranger', 'node/app', 'client/tenant'];
  for (const stranger of await Promise.all(others.map((owner) => as(owner))))
    expect(await stranger.call('Range', { key: 'a' })).toEqual(DENIED);
  expect(await nobody.call('Range', { key: 'a' })).toMatchObject({ code: UNAVAILABLE });
  const watch = app.stream('Watch');
  watch.send({ create_request: { key: 'a' } });
  expect(await watch.next()).toMatchObject({ created: true });
  const other = dashboard.stream('Watch');
  other.send({ create_request: { key: 'a' } });
  expect(await other.next()).toMatchObject({ created: true });
  // The client is removed from the configuration.
  clients.shift();
  expect(await app.put('a', '3')).toEqual(DENIED);
  stage.server.checkRoles();
  expect(await watch.next()).toMatchObject({ code: UNAVAILABLE });
  await stage.node.client.propose(PUT_COMMAND);
  expect(await other.next()).toMatchObject({ events: [{ kv: { key: 'a' } }] });
});

test('W14: the same holds for the JSON gateway', async () => {
  const { certificates, stage } = await openOverTls(clientsOf());
  await using _ = certificates;
  await using __ = stage;
  const ca = certificates.root.certificate;
  const { key, certificate: cert } = await certificates.holder('client/dashboard');
  const statusOf = (path: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', ca, key, cert, agent: false };
      request(`https://${stage.server.address}${path}`, options, (response) => {
        response.resume();
        resolve(response.statusCode);
      })
        .on('error', reject)
        .end('{"key":"YQ=="}');
    });
  expect(await statusOf('/v3/kv/range')).toBe(200);
  expect(await statusOf('/v3/kv/put')).toBe(403);
});

test('a certificate of another authority gives no access', async () => {
  const { certificates, stage, as } = await openOverTls(clientsOf());
  await using _ = certificates;
  await using __ = stage;
  await using others = await TestCertificates.make();
  const impostor = await as('client/app', others);
  expect(await impostor.call('Range', { key: 'a' })).toMatchObject({ code: UNAVAILABLE });
});

test('W14: an authority that release 0.3.0 made for a node without hosts certifies no client', async () => {
  const { certificates, stage, as } = await openOverTls(clientsOf());
  await using _ = certificates;
  await using __ = stage;
  const { key, publicKey } = generateTlsKeyPair();
  const node = { kind: 'node', name: 'n4', hosts: [], publicKey } as const;
  const authority = { certificate: await issueCertFromRootCa(node, certificates.root), key };
  const holder = (): Promise<CertificateAndKey> => issueCertFromNodeCa('app', authority, 'client');
  expect(await (await as('client/app', { holder })).put('a', '1')).toEqual(DENIED);
});

test('W14: a certificate becomes invalid when its client gets another key, also if it names no key', async () => {
  const app = { name: 'app', role: 'writer', publicKey: new Uint8Array(32).fill(0xaa) };
  const keyChanges = new Map<string, ClientKeyRotation>();
  const { certificates, stage, as } = await openOverTls([app], keyChanges);
  await using _ = certificates;
  await using __ = stage;
  const certified = async (clientKey?: string) => {
    const { key, publicKey } = generateTlsKeyPair();
    const client = { kind: 'client', name: 'app', hosts: [], publicKey, clientKey } as const;
    const certificate = await issueCertFromRootCa(client, certificates.root);
    return as('client/app', { holder: () => Promise.resolve({ certificate, key }) });
  };
  const programs = [
    await certified('aa'.repeat(32)),
    await certified('bb'.repeat(32)),
    // These certificates come from release 0.3.0, and from another authority.
    await certified(),
    await as('client/app'),
  ];
  const mayWrite = (): Promise<readonly boolean[]> =>
    Promise.all(programs.map(async (each) => !isDeepStrictEqual(await each.put('a', '1'), DENIED)));
  expect(await mayWrite()).toEqual([true, false, true, true]);
  const nowMs = Date.now();
  app.publicKey.fill(0xbb);
  keyChanges.set('app', { formerMs: nowMs, sinceMs: nowMs + 10_000 });
  expect(await mayWrite()).toEqual([false, true, false, false]);
  // Release 0.3.0 has issued its certificate a moment before the change.
  keyChanges.set('app', { formerMs: nowMs - 86_400_000, sinceMs: nowMs + 1_000 });
  expect(await mayWrite()).toEqual([false, true, true, false]);
});
