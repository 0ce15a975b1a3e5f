/** L1, W14: no reader of certificates throws an undeclared error, whichever value another party alters. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { ClientRecord } from '../../../src/consensus/model/configuration.ts';
import { createRootCa } from '../../../src/network/certificates/authority.ts';
import { installCertificate } from '../../../src/network/certificates/install.ts';
import {
  ensureEtcdClientCert,
  findClientThatSignedCert,
} from '../../../src/network/certificates/self-signed.ts';
import { generateTlsKeyPair, issueCertificate } from '../../../src/network/certificates/x509.ts';
import {
  ALPN_WITH_CERTIFICATES,
  channelBindingOf,
  peerCertificateOf,
  secureContext,
  startTls,
} from '../../../src/network/tls/channel.ts';
import {
  certificateEndMs,
  readCredentials,
  TlsError,
} from '../../../src/network/tls/credentials.ts';
import * as owner from '../../../src/network/tls/owner.ts';
import { parseCertificates } from '../../../src/network/tls/pem.ts';
import { deriveKeyPair } from '../../../src/platform/native-crypto.ts';
import { sampled, TEST_SEED } from '../../support/size.ts';
import { alterationsOf } from './alterations.ts';

const PREFIX = 'spiffe://test';
const TIMEOUT_MS = 60_000;
const BETA = { kind: 'node', name: 'beta', host: 'beta.test' } as const;
const CLIENT = { name: 'beta', publicKey: new Uint8Array(32) } as unknown as ClientRecord;
const root = await createRootCa('test');
const credentials = { context: secureContext({ ca: root.certificate }), uriPrefix: PREFIX };
const { key, publicKey } = generateTlsKeyPair();
const directory = mkdtempSync(join(tmpdir(), 'tangaroa-altered-'));
const [ca, own] = [join(directory, 'ca.pem'), join(directory, 'own.pem')];
afterAll(() => rmSync(directory, { recursive: true }));

function issue(uri: string): Promise<string> {
  return issueCertificate(
    { type: 'end', subject: 'beta', uri, hosts: [], publicKey, days: 1 },
    root,
  );
}

function altered(pem: string): readonly X509Certificate[] {
  return parseCertificates(
    Buffer.from(alterationsOf(pem, root.key, new Random(TEST_SEED)).join('')),
  );
}

const honest = await issue(`${PREFIX}/node/beta`);
const [leaves, roots] = [altered(honest), altered(root.certificate)];

/** Reports each distinct error with one certificate that causes it. */
async function expectNoCrash(
  certificates: readonly X509Certificate[],
  read: (certificate: X509Certificate) => unknown,
): Promise<void> {
  expect(certificates.length).toBeGreaterThan(10);
  const errors = new Map<unknown, string>();
  for (const certificate of certificates)
    try {
      await read(certificate);
    } catch (error) {
      if (!(error instanceof TlsError))
        errors.set((error as Error).stack, certificate.raw.toString('base64'));
    }
  expect([...errors]).toEqual([]);
}

/** Dials a node in memory, which echoes. Null if OpenSSL refuses to present `cert`. */
async function dial(cert: string): Promise<TLSSocket | null> {
  let context;
  try {
    context = secureContext({ cert, key, ca: [] });
  } catch {
    return null;
  }
  const [near, far] = duplexPair();
  const options = {
    isServer: true,
    secureContext: context,
    ALPNProtocols: [ALPN_WITH_CERTIFICATES],
  };
  const node = new TLSSocket(far, options).on('error', () => near.destroy());
  node.pipe(node);
  const socket = startTls({ node: BETA, credentials }, near as Socket, BETA.host);
  await new Promise((resolve) =>
    socket.on('error', resolve).on('close', resolve).on('secureConnect', resolve),
  );
  return socket;
}

test(
  'W14: the checks of an owner judge every altered certificate',
  async () => {
    const nameless = leaves.find(({ subjectAltName }) => subjectAltName === undefined);
    const others = [
      String(nameless),
      await issue(`${PREFIX}/client/beta`),
      await issue(`tangaroa:client:${'0'.repeat(128)}`),
    ];
    const bystander = (await dial(honest)) as TLSSocket;
    const leaf = new X509Certificate(honest);
    await expectNoCrash([...leaves, ...roots, ...others.flatMap(altered)], async (certificate) => {
      owner.spiffePrefixOf(certificate);
      owner.findClientNameInCert(certificate, PREFIX);
      owner.whyCertNamesNoClient(certificate, PREFIX);
      owner.isCertificateIssuer(certificate, leaf);
      owner.isNodeIntermediateCa(certificate);
      owner.certMatchesClientKey(certificate, CLIENT, { formerMs: 0, sinceMs: 1 });
      for (const host of [BETA.host, '127.0.0.1'])
        owner.describeOwnerMismatch(certificate, { ...BETA, host }, PREFIX);
      expect(findClientThatSignedCert(certificate, [CLIENT])).toBeUndefined();
      // An error that stays in the queue of OpenSSL would end another connection.
      expect(bystander.write('x')).toBe(true);
      await once(bystander, 'data');
    });
    bystander.destroy();
  },
  TIMEOUT_MS,
);

test(
  'L1: a dialing end survives altered certificates and chains',
  async () => {
    await expectNoCrash(sampled(30, [...leaves, ...roots]), async (certificate) => {
      const socket = await dial((roots.includes(certificate) ? honest : '') + String(certificate));
      if (socket !== null) peerCertificateOf(socket);
      socket?.destroy();
    });
  },
  TIMEOUT_MS,
);

test(
  'L1: an altered file or answer is used, or refused with its path',
  async () => {
    const all = [...leaves, ...roots];
    const unnamed = all.filter(({ subject, issuer }) => !subject || !issuer);
    const keyless = roots.filter((each) => each.toLegacyObject().bits === undefined);
    await expectNoCrash(
      [...unnamed, ...sampled(3, keyless), ...sampled(10, all)],
      async (certificate) => {
        const cert = (roots.includes(certificate) ? honest : '') + String(certificate);
        writeFileSync(ca, root.certificate);
        writeFileSync(own, cert + key);
        certificateEndMs({ cert });
        await readCredentials({ ca, own: { cert: own, key: own } }, BETA).catch(
          (error: unknown) => {
            if (!(error instanceof TlsError)) throw error;
          },
        );
        await installCertificate(Buffer.from(cert), 'beta.answer', { ca, own });
      },
    );
  },
  TIMEOUT_MS,
);

test('L1: a closed socket has a channel binding that matches no other', async () => {
  const socket = (await dial(honest)) as TLSSocket;
  expect(socket.authorized).toBe(true);
  const open = channelBindingOf(socket);
  socket.destroy();
  expect(new Set([null, open, channelBindingOf(socket), channelBindingOf(socket)]).size).toBe(4);
});

test('W14: an unaltered certificate identifies the client that has signed it', async () => {
  const secret = new Uint8Array(32).fill(1);
  const client = { name: 'beta', publicKey: deriveKeyPair(secret).publicKey };
  mkdirSync(join(directory, 'clients'));
  const file = await ensureEtcdClientCert(directory, client.name, secret);
  expect(findClientThatSignedCert(new X509Certificate(readFileSync(file)), [client])).toBe(client);
});
