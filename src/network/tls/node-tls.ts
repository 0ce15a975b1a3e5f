/** Finds a node's TLS settings: from its options, or from the certificates in its data directory. */
import type { NodeId } from '../../consensus/model/ids.ts';
import type { EpochHistory } from '../../crypto/epochs.ts';
import { csrResponsePath, installPendingCertificate } from '../certificates/install.ts';
import {
  nodeTlsFiles,
  renewNodeCertificates,
  type ValidityPeriods,
} from '../certificates/files.ts';
import { exists } from '../../platform/exists.ts';
import type { TlsFiles } from './credentials.ts';
import { asksForCertificates, type NodeTlsSettings } from './demultiplexer.ts';
import { ReloadingCredentials, type ReloadingCredentialsDeps } from './reloading-credentials.ts';
import { nodeCertificateOwner } from './owner.ts';

export interface NodeTlsOptions {
  /** Certificate files from an external authority, used instead of the certificates in the data directory. */
  readonly files?: TlsFiles | undefined;
  /** For a migration to TLS: the node dials without TLS, and accepts links with and without it. Default: false. */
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

/** L2: the limit of a node that asks for certificates; null for any other node. */
export function findCertificateChainLimit(
  tls: NodeTlsSettings | null,
  isEncrypted: boolean,
): { readonly text: string; readonly advice: string } | null {
  if (!asksForCertificates(tls, isEncrypted)) return null;
  const steps = [
    ...(isEncrypted ? [] : ['run change set --encrypted yes']),
    ...(tls?.wantsCertificates === true ? ['start this node without --client-certificates'] : []),
  ];
  return {
    text: 'this node asks for certificates, so anybody who reaches its port can block it with costly certificate chains',
    advice: `restrict the port with a firewall, or ${steps.join(' and ')}. First read what that gives up (docs/tls.md, "Costly certificate chains")`,
  };
}

/** The fault of a node that is to require certificates of clients, but has none itself. */
export const CLIENTS_UNCHECKED = {
  text: 'this node has no certificates, so --client-certificates has no effect, and clients need none',
  advice: 'give it certificates (docs/tls.md)',
} as const;

/** Returns null if the node has no certificates. @throws TlsError */
export async function openNodeTls(
  { path, self, known }: TlsOwner,
  { files, plain = false, wantsCertificates = false }: NodeTlsOptions,
  { log, clock }: Omit<ReloadingCredentialsDeps, 'renew'>,
): Promise<NodeTlsSettings | null> {
  const own = nodeTlsFiles(path);
  const periods: ValidityPeriods = new Map();
  const renew =
    files === undefined
      ? () => renewNodeCertificates(path, self, periods)
      : () => Promise.resolve();
  if (files === undefined)
    await installPendingCertificate(path, self, { ca: own.ca, own: own.issuer });
  await renew();
  // The node has no certificates only if both files are missing. If just one is missing, `open` reports the error.
  if (files === undefined && !(await exists(own.node)) && !(await exists(own.ca))) {
    if (wantsCertificates)
      log(
        'warn',
        'certificates-unchecked',
        `${CLIENTS_UNCHECKED.text}: ${CLIENTS_UNCHECKED.advice}`,
      );
    return null;
  }
  const credentials = await ReloadingCredentials.open(
    files ?? { ca: own.ca, own: { cert: own.node, key: own.node } },
    () => nodeCertificateOwner(known, self),
    { log, clock, renew },
  );
  return { credentials, plain, wantsCertificates };
}

/**
 * Opens the TLS settings of a node that started without a certificate. Returns null until the certificate that `join`
 * requested has arrived. @throws TlsError
 */
export async function openNodeTlsIfIssued(
  ...args: Parameters<typeof openNodeTls>
): ReturnType<typeof openNodeTls> {
  const [{ path, self }, , { log }] = args;
  if (!(await exists(csrResponsePath(path, self)))) return null;
  const tls = await openNodeTls(...args);
  log('info', 'certificate-loaded', 'links use TLS from now on');
  return tls;
}
