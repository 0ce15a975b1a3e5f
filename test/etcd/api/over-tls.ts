/** An etcd API server over TLS on a node in memory, and clients with certificates. */
import { mkdir, writeFile } from 'node:fs/promises';
import type { SecureClientSessionOptions } from 'node:http2';
import { dirname } from 'node:path';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { ClientKeyRotation } from '../../../src/crypto/listings.ts';
import { nodeTlsFiles } from '../../../src/network/certificates/files.ts';
import type { CertificateAndKey } from '../../../src/network/certificates/x509.ts';
import { openEtcdTls } from '../../../src/server/etcd/tls.ts';
import { TestCertificates } from '../../network/certificates.ts';
import { EtcdApiFixture } from './api-fixture.ts';

/** Opens a server over TLS. `clients` has the clients' names and roles, which a test may change. */
export async function openOverTls(
  clients: { name: string; role: string }[],
  keyChanges = new Map<string, ClientKeyRotation>(),
  company?: { readonly root: CertificateAndKey; readonly node: CertificateAndKey },
) {
  const certificates = await TestCertificates.make(company?.root);
  const log: string[] = [];
  const ca = certificates.root.certificate;
  const files = nodeTlsFiles(certificates.directory);
  const { certificate: own, key: secret } = company?.node ?? (await certificates.holder('node/n2'));
  await mkdir(dirname(files.node));
  await writeFile(files.ca, ca);
  await writeFile(files.node, own + secret);
  const members = [{ id: 'n2', address: '127.0.0.1:7101' }];
  const known = { members, clients } as unknown as Configuration;
  const stage = await EtcdApiFixture.open(
    await openEtcdTls(
      { directory: certificates.directory, name: 'n2', tls: {} },
      { known, keyChanges },
      (_, code, text) => void log.push(`${code}: ${text}`),
    ),
  );
  const showing = (holder: CertificateAndKey | null): SecureClientSessionOptions => ({
    ca,
    checkServerIdentity: () => undefined,
    ...(holder && { key: holder.key, cert: holder.certificate }),
  });
  const as = async (
    owner: string,
    from: Pick<TestCertificates, 'holder'> = certificates,
  ): Promise<EtcdApiFixture> => stage.as(showing(await from.holder(owner)));
  return { certificates, stage, as, log, nobody: stage.as(showing(null)) };
}
