/** An etcd API server over TLS on a node in memory, and clients with certificates. */
import { mkdir, writeFile } from 'node:fs/promises';
import type { SecureClientSessionOptions } from 'node:http2';
import { dirname } from 'node:path';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { KeyChange } from '../../../src/crypto/epochs.ts';
import { nodeTlsFiles } from '../../../src/network/certificates/files.ts';
import type { Holder } from '../../../src/network/certificates/x509.ts';
import { openApiTls } from '../../../src/server/etcd/tls.ts';
import { Certificates } from '../../network/certificates.ts';
import { Stage } from './stage.ts';

/** Opens a server over TLS. `clients` has the clients' names and roles, which a test may change. */
export async function openOverTls(
  clients: { name: string; role: string }[],
  keyChanges = new Map<string, KeyChange>(),
) {
  const certificates = await Certificates.make();
  const ca = certificates.root.certificate;
  const files = nodeTlsFiles(certificates.directory);
  const { certificate: own, key: secret } = await certificates.holder('node/n2');
  await mkdir(dirname(files.node));
  await writeFile(files.ca, ca);
  await writeFile(files.node, own + secret);
  const members = [{ id: 'n2', address: '127.0.0.1:7101' }];
  const known = { members, clients } as unknown as Configuration;
  const stage = await Stage.open(
    await openApiTls(
      { directory: certificates.directory, name: 'n2', tls: {} },
      { known, keyChanges },
    ),
  );
  const showing = (holder: Holder | null): SecureClientSessionOptions => ({
    ca,
    checkServerIdentity: () => undefined,
    ...(holder && { key: holder.key, cert: holder.certificate }),
  });
  const as = async (
    owner: string,
    from: Pick<Certificates, 'holder'> = certificates,
  ): Promise<Stage> => stage.as(showing(await from.holder(owner)));
  return { certificates, stage, as, nobody: stage.as(showing(null)) };
}
