/** W14: tests that the owner of a certificate does not depend on how often its socket was asked for it. */
import { X509Certificate } from 'node:crypto';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import {
  issueCertFromRootCa,
  issueCertFromNodeCa,
  createRootCa,
} from '../../../src/network/certificates/authority.ts';
import { generateTlsKeyPair } from '../../../src/network/certificates/x509.ts';
import { peerCertificateOf } from '../../../src/network/tls/channel.ts';
import { findClientNameInCert } from '../../../src/network/tls/owner.ts';
import { once } from '../../support/wait.ts';

const FAMILY = 'spiffe://test';

test.each([1, 2])('W14: the authority of a node certifies no client: lookup %i', async (looks) => {
  const root = await createRootCa('test');
  const { key, publicKey } = generateTlsKeyPair();
  const node = { kind: 'node', name: 'n4', hosts: ['127.0.0.1'], publicKey } as const;
  const authority = { certificate: await issueCertFromRootCa(node, root), key };
  const [own, forged] = [
    await issueCertFromNodeCa('n4', authority),
    await issueCertFromNodeCa('app', authority, 'client'),
  ];
  const ca = root.certificate;
  await using server = createServer({ ca, cert: own.certificate, key: own.key, requestCert: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const program = connect({
    host: '127.0.0.1',
    port,
    ca,
    cert: forged.certificate,
    key: forged.key,
  });
  const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
  const shown = Array.from({ length: looks }, () => peerCertificateOf(socket)).at(-1);
  for (const end of [program, socket]) end.destroy();
  expect(shown).toBeInstanceOf(X509Certificate);
  expect(shown && findClientNameInCert(shown, FAMILY)).toBeNull();
});
