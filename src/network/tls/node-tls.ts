/** Finds a node's TLS settings: from its options, or from the certificates in its data directory. */
import { existsSync } from 'node:fs';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { EpochHistory } from '../../crypto/epochs.ts';
import { certificateAnswerPath, installPendingCertificate } from '../certificates/answers.ts';
import { nodeTlsFiles, renewNodeCertificates } from '../certificates/files.ts';
import type { TlsFiles } from './credentials.ts';
import type { NodeTls } from './demultiplexer.ts';
import { ReloadingCredentials } from './reloading-credentials.ts';
import type { ReloadingCredentialsDeps } from './reloading-credentials.ts';
import { nodeCertificateOwner } from './owner.ts';

export interface NodeTlsOptions {
  /** Certificates from another authority than the cluster's own. */
  readonly files?: TlsFiles | undefined;
  /** See `NodeTls`; default: false. */
  readonly plain?: boolean | undefined;
  readonly wantsCertificates?: boolean | undefined;
}

interface TlsOwner {
  /** The data directory. */
  readonly path: string;
  readonly self: NodeId;
  /** The newest epochs, which contain the node's address. */
  readonly known: EpochHistory;
}

/** Returns null if the node has no certificates. @throws TlsError */
export async function openNodeTls(
  { path, self, known }: TlsOwner,
  { files, plain = false, wantsCertificates = false }: NodeTlsOptions,
  { log, clock }: Omit<ReloadingCredentialsDeps, 'renew'>,
): Promise<NodeTls | null> {
  const own = nodeTlsFiles(path);
  const renew =
    files === undefined ? () => renewNodeCertificates(path, self) : () => Promise.resolve();
  if (files === undefined)
    await installPendingCertificate(path, self, { ca: own.ca, own: own.issuer });
  await renew();
  // If only one of the files exists, the other one is missing, and `open` reports that.
  if (files === undefined && !existsSync(own.node) && !existsSync(own.ca)) return null;
  const credentials = await ReloadingCredentials.open(
    files ?? { ca: own.ca, own: { cert: own.node, key: own.node } },
    () => nodeCertificateOwner(known, self),
    { log, clock, renew },
  );
  return { credentials, plain, wantsCertificates };
}

/**
 * Opens the TLS settings of a node that was started before it had a certificate. The certificate comes as the answer to
 * the request of `join`. Returns null until then. @throws TlsError
 */
export async function openNodeTlsIfIssued(
  ...args: Parameters<typeof openNodeTls>
): ReturnType<typeof openNodeTls> {
  const [{ path, self }, , { log }] = args;
  if (!existsSync(certificateAnswerPath(path, self))) return null;
  const tls = await openNodeTls(...args);
  log('info', 'certificate-loaded', 'links use TLS from now on');
  return tls;
}
