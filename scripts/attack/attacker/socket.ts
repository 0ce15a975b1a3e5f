/** The attacker's connections to a node, with TLS if the cluster is encrypted. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ALPN_WITHOUT_CERTIFICATES, secureContext } from '../../../src/network/tls/channel.ts';

/** Where a node listens, and how the cluster's own members dial it. */
export interface Endpoint {
  /** `host:port` */
  readonly address: string;
  readonly isEncrypted?: boolean;
}

const CONTEXT = secureContext({ ca: [] });

export function hostAndPortOf(address: string): { readonly host: string; readonly port: number } {
  const { hostname: host, port } = new URL(`ws://${address}/`);
  return { host, port: Number(port) };
}

/** Connects from the local address `from`. Like a member of an encrypted cluster, it checks no certificate (L1). */
export function openSocket({ address, isEncrypted }: Endpoint, from: string): Socket {
  const options = { ...hostAndPortOf(address), localAddress: from };
  if (isEncrypted !== true) return connect(options);
  return connectTls({
    ...options,
    secureContext: CONTEXT,
    ALPNProtocols: [ALPN_WITHOUT_CERTIFICATES],
    rejectUnauthorized: false,
  });
}
