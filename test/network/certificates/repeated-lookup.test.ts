/** W14: tests that the owner of a certificate does not depend on how often its socket was asked for it. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import {
  issueFromRoot,
  issueFromNodeAuthority,
  createRootAuthority,
} from '../../../src/network/certificates/authority.ts';
import { generateTlsKeyPair } from '../../../src/network/certificates/x509.ts';
import { findCertifiedClient } from '../../../src/network/tls/owner.ts';

const FAMILY = 'spiffe://test';

test.each([1, 2])('W14: the authority of a node certifies no client: lookup %i', async (looks) => {
  const root = await createRootAuthority('test');
  const { key, publicKey } = generateTlsKeyPair();
  const node = { kind: 'node', name: 'n4', hosts: ['127.0.0.1'], publicKey } as const;
  const authority = { certificate: await issueFromRoot(node, root), key };
  const [own, forged] = [
    await issueFromNodeAuthority('n4', authority),
    await issueFromNodeAuthority('app', authority, 'client'),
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
  const shown = Array.from({ length: looks }, () => socket.getPeerX509Certificate()).at(-1);
  for (const end of [program, socket]) end.destroy();
  expect(shown && findCertifiedClient(shown, FAMILY, [new X509Certificate(ca)])).toBeNull();
});
