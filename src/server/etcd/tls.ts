/**
 * TLS for the etcd API on addresses other than loopback (W14). The API uses the node's certificate. Each etcd client
 * presents the certificate of one of the cluster's clients, and gets that client's role. In an encrypted cluster, the
 * client's listed key proves who owns a certificate, instead of an authority.
 */
import { constants } from 'node:crypto';
import type { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { SecureContextOptions } from 'node:tls';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { KeyChange } from '../../crypto/epochs.ts';
import type { ServerTls } from '../../etcd/api/open.ts';
import { systemClock } from '../../platform/clock.ts';
import { parseAddress } from '../../network/address.ts';
import { nodeTlsFiles } from '../../network/certificates/files.ts';
import { certifyEtcdNode, signerOf } from '../../network/certificates/self-signed.ts';
import { secureContext, setContext } from '../../network/tls/channel.ts';
import type { Credentials } from '../../network/tls/credentials.ts';
import { LiveCredentials } from '../../network/tls/live-credentials.ts';
import { clientIn, isOfPresentKey } from '../../network/tls/owner.ts';
import type { Owner } from '../../network/tls/owner.ts';
import type { ApiOptions } from './messages.ts';

/** How often certificates are reloaded. The node uses the same interval. */
const CHECK_MS = 10_000;

/**
 * Allows the same versions as etcd (Go's defaults), because some etcd clients do not support TLS 1.3. Links between
 * nodes require TLS 1.3.
 */
const FOR_PROGRAMS: SecureContextOptions = {
  minVersion: 'TLSv1.2',
  // These are for TLS 1.2. TLS 1.3 has its own list.
  ciphers: ['ECDHE+AESGCM', 'ECDHE+CHACHA20', 'ECDHE+AES128+SHA1', 'ECDHE+AES256+SHA1'].join(':'),
  // The same options as for links. Without renegotiation, a client cannot present another certificate later.
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
};

/** The newest configuration, and the clients in it that had another key before. The fields change with the epoch. */
interface Listing {
  readonly known: Configuration;
  readonly keyChanges?: ReadonlyMap<string, KeyChange>;
}

function byListedKeys(listing: Listing): Omit<ServerTls, 'secure'> {
  // A cache, because each call needs the role of its connection, and finding the signer verifies a signature.
  const signers = new WeakMap<X509Certificate, string | undefined>();
  return {
    hasAuthority: false,
    roleOf: (certificate) => {
      const { clients } = listing.known;
      if (!signers.has(certificate)) signers.set(certificate, signerOf(certificate, clients)?.id);
      const signer = signers.get(certificate);
      return clients.find(({ id }) => id === signer)?.role ?? null;
    },
  };
}

/** @throws TlsError */
export async function openApiTls(
  { directory, name, tls }: Pick<ApiOptions, 'directory' | 'name' | 'tls'>,
  listing: Listing,
): Promise<ServerTls> {
  const { ca, node } = nodeTlsFiles(directory);
  const owner = (): Owner => {
    const { address = '' } = listing.known.members.find(({ id }) => id === name) ?? {};
    return { kind: 'node', name, host: parseAddress(address)?.host ?? null };
  };
  const { encrypted } = listing.known;
  if (encrypted && tls.files === undefined && !existsSync(node)) {
    const { certificate: cert, key } = await certifyEtcdNode(directory, name, owner().host ?? '');
    const context = secureContext({ cert, key, ca: [], ...FOR_PROGRAMS });
    return { secure: (server) => setContext(server, context), ...byListedKeys(listing) };
  }
  const credentials = await LiveCredentials.open(
    tls.files ?? { ca, own: { cert: node, key: node } },
    owner,
    // The node's own thread renews the certificates, and warns before they expire.
    { log: () => undefined, clock: systemClock, renew: () => Promise.resolve() },
  );
  const timer = setInterval(() => void credentials.check(), CHECK_MS);
  timer.unref();
  // A cache, because each call needs the role of its connection, and finding the owner verifies signatures.
  const owners = new WeakMap<X509Certificate, string | null>();
  return {
    secure: (server) => {
      const set = ({ pem }: Credentials): void =>
        setContext(
          server,
          secureContext({ ...pem, ...(encrypted && { ca: [] }), ...FOR_PROGRAMS }),
        );
      set(credentials.current);
      credentials.onChange(set);
    },
    roleOf: (certificate) => {
      const { family, authorities } = credentials.current;
      if (!owners.has(certificate))
        owners.set(certificate, clientIn(certificate, family, authorities));
      const shown = owners.get(certificate);
      const client = listing.known.clients.find((each) => each.name === shown);
      if (client === undefined) return null;
      const change = listing.keyChanges?.get(client.name);
      return isOfPresentKey(certificate, client, change) ? client.role : null;
    },
    ...(encrypted && byListedKeys(listing)),
  };
}
