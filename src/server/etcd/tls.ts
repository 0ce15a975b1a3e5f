/**
 * TLS for the etcd API on addresses other than loopback (W14). The API uses the node's certificate. Each etcd client
 * presents the certificate of one of the cluster's clients, and gets that client's role. If the configuration sets
 * `encrypted`, the certificate must be signed by the client's listed key instead of an authority.
 */
import { constants, type X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SecureContextOptions } from 'node:tls';
import { quoteValue } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { ClientKeyRotation } from '../../crypto/listings.ts';
import type { EtcdServerTlsOptions } from '../../etcd/api/open.ts';
import { systemClock } from '../../platform/clock.ts';
import { parseAddress } from '../../network/address.ts';
import { nodeTlsFiles } from '../../network/certificates/files.ts';
import {
  ensureEtcdNodeCert,
  findClientThatSignedCert,
} from '../../network/certificates/self-signed.ts';
import { secureContext } from '../../network/tls/channel.ts';
import type { TlsCredentials } from '../../network/tls/credentials.ts';
import { ReloadingCredentials } from '../../network/tls/reloading-credentials.ts';
import {
  findClientNameInCert,
  certMatchesClientKey,
  subjectAltNamesOf,
  whyCertNamesNoClient,
  type CertificateOwner,
} from '../../network/tls/owner.ts';
import { isLoopback } from '../../wire/address.ts';
import type { Logger } from '../../replica/ports.ts';
import { setSecureContext } from '../../platform/internals.ts';
import { WILDCARD_HOSTS } from './members.ts';
import type { EtcdThreadOptions } from './messages.ts';

/** How often certificates are reloaded. The node uses the same interval. */
const CHECK_MS = 10_000;

/**
 * Allows the same versions as etcd (Go's defaults), because some etcd clients do not support TLS 1.3. Links between
 * nodes require TLS 1.3.
 */
const ETCD_TLS_OPTIONS: SecureContextOptions = {
  minVersion: 'TLSv1.2',
  // The cipher suites for TLS 1.2. TLS 1.3 has its own list.
  ciphers: ['ECDHE+AESGCM', 'ECDHE+CHACHA20', 'ECDHE+AES128+SHA1', 'ECDHE+AES256+SHA1'].join(':'),
  // Disables session tickets and renegotiation, as links between nodes do. So a client cannot present another
  // certificate later.
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
};

/** The newest configuration, and the key rotations of its clients. Both fields are replaced when the epoch changes. */
interface CurrentConfiguration {
  readonly known: Configuration;
  readonly keyChanges?: ReadonlyMap<string, ClientKeyRotation>;
}

function byListedKeys(current: CurrentConfiguration): Omit<EtcdServerTlsOptions, 'secure'> {
  // Caches the signer of each certificate, because every call needs its role, and finding the signer verifies a
  // signature.
  const signers = new WeakMap<X509Certificate, string | undefined>();
  return {
    hasAuthority: false,
    roleOf: (certificate) => {
      const { clients } = current.known;
      if (!signers.has(certificate))
        signers.set(certificate, findClientThatSignedCert(certificate, clients)?.id);
      const signer = signers.get(certificate);
      return clients.find(({ id }) => id === signer)?.role ?? null;
    },
  };
}

function byAuthority(
  current: CurrentConfiguration,
  credentials: ReloadingCredentials,
  log: Logger,
): Omit<EtcdServerTlsOptions, 'secure'> {
  // Caches the owner of each certificate, because every call needs its role.
  const owners = new WeakMap<X509Certificate, string | null>();
  // Each connection has its own certificate object, so a refusal is logged once per connection.
  const refused = new WeakSet<X509Certificate>();
  const refuse = (certificate: X509Certificate, reason: string): null => {
    if (refused.has(certificate)) return null;
    refused.add(certificate);
    const names = quoteValue(
      subjectAltNamesOf(certificate).uris.join(', ') || certificate.serialNumber,
    );
    log(
      'info',
      'etcd-program-refused',
      `refused an etcd client: its certificate, ${names}, ${reason}`,
    );
    return null;
  };
  return {
    // The listener then ends each connection whose chain TLS cannot verify.
    hasAuthority: true,
    roleOf: (certificate) => {
      const { uriPrefix } = credentials.current;
      if (uriPrefix === null)
        return refuse(certificate, "cannot be checked, because this node's own has no URI");
      if (!owners.has(certificate))
        owners.set(certificate, findClientNameInCert(certificate, uriPrefix));
      const shown = owners.get(certificate);
      if (shown === null) return refuse(certificate, whyCertNamesNoClient(certificate, uriPrefix));
      const client = current.known.clients.find((each) => each.name === shown);
      if (client === undefined) return refuse(certificate, 'names no client of this cluster');
      const change = current.keyChanges?.get(client.name);
      if (certMatchesClientKey(certificate, client, change)) return client.role;
      return refuse(certificate, 'is for a former key of that client');
    },
  };
}

/** @throws TlsError */
export async function openEtcdTls(
  {
    directory,
    name,
    tls,
    listen = [],
  }: Pick<EtcdThreadOptions, 'directory' | 'name' | 'tls'> &
    Partial<Pick<EtcdThreadOptions, 'listen'>>,
  current: CurrentConfiguration,
  log: Logger,
): Promise<EtcdServerTlsOptions> {
  const { ca, node } = nodeTlsFiles(directory);
  const owner = (): CertificateOwner => {
    const { address = '' } = current.known.members.find(({ id }) => id === name) ?? {};
    return { kind: 'node', name, host: parseAddress(address)?.host ?? null };
  };
  const { encrypted } = current.known;
  if (encrypted && tls.files === undefined && !existsSync(node)) {
    // A certificate names an IPv6 address without its zone.
    const hosts = listen
      .map(({ host }) => host.replace(/%.*/u, ''))
      .filter((host) => !isLoopback(host) && !WILDCARD_HOSTS.includes(host));
    const {
      certificate: cert,
      key,
      missingHosts,
    } = await ensureEtcdNodeCert(directory, name, owner().host ?? '', hosts);
    if (missingHosts.length > 0) {
      const text = `etcd clients that dial ${missingHosts.join(' or ')} cannot verify this node, because its certificate lacks that address. For a new one, delete ${join(directory, 'tls', 'etcd.pem')}, restart the node, and copy its etcd.crt to all programs`;
      log('warn', 'etcd-address-missing', text);
    }
    const context = secureContext({ cert, key, ca: [], ...ETCD_TLS_OPTIONS });
    return { secure: (server) => setSecureContext(server, context), ...byListedKeys(current) };
  }
  const credentials = await ReloadingCredentials.open(
    tls.files ?? { ca, own: { cert: node, key: node } },
    owner,
    // This thread neither renews certificates nor warns before they expire, because the node's main thread does both.
    { log: () => undefined, clock: systemClock, renew: () => Promise.resolve() },
  );
  // The next check waits for this one, which may hang with the disk.
  const timer = setTimeout(() => void credentials.check().then(() => timer.refresh()), CHECK_MS);
  timer.unref();
  const warnOfMissingUri = ({ uriPrefix }: TlsCredentials): void => {
    if (uriPrefix !== null || encrypted) return;
    const text = `etcd clients on other machines are denied, because ${credentials.path} names no trust domain. This node needs a certificate with the URI spiffe://<trust domain>/node/${name} (docs/tls.md)`;
    log('error', 'etcd-no-trust-domain', text);
  };
  warnOfMissingUri(credentials.current);
  credentials.onChange(warnOfMissingUri);
  return {
    secure: (server) => {
      const set = ({ pem }: TlsCredentials): void =>
        setSecureContext(
          server,
          secureContext({ ...pem, ...(encrypted && { ca: [] }), ...ETCD_TLS_OPTIONS }),
        );
      set(credentials.current);
      credentials.onChange(set);
    },
    ...(encrypted ? byListedKeys(current) : byAuthority(current, credentials, log)),
  };
}
