/** Accepts TLS and plain links on a node's port. The first byte of a connection shows whether it uses TLS (L1). */
import type { Socket } from 'node:net';
import { Server as TlsServer, TLSSocket, type TlsOptions } from 'node:tls';
import { limits } from '../../base/limits.ts';
import type { HelloFrame, RejectFrame } from '../../consensus/model/handshake.ts';
import { createRejectFrame } from '../../crypto/handshake.ts';
import { setSecureContext } from '../../platform/internals.ts';
import {
  ALPN_WITH_CERTIFICATES,
  describeCertificateError,
  channelBindingOf,
  isTlsWithoutCertificates,
  VALIDITY_PERIOD_CODES,
  encryptedDialOptions,
  ALPN_WITHOUT_CERTIFICATES,
  peerCertificateOf,
  type TlsDialOptions,
} from './channel.ts';
import type { ReloadingCredentials } from './reloading-credentials.ts';
import { describeOwnerMismatch, type CertificateOwner } from './owner.ts';

export interface NodeTlsSettings {
  readonly credentials: ReloadingCredentials;
  /** For a cluster's migration to TLS: the node dials without TLS, and accepts links with and without it. */
  readonly plain: boolean;
  /** Refuses clients without a certificate, which excludes browsers. */
  readonly wantsCertificates: boolean;
}

export interface TlsDemultiplexerDeps {
  /** Finds the node or client in the configuration whose name the other end claims. */
  readonly ownerOf: (claim: Pick<HelloFrame, 'role' | 'id'>) => CertificateOwner | null;
  /** Called when a TLS handshake is complete. */
  readonly secured: (socket: TLSSocket) => void;
}

/** RFC 8446, 5.1: the type of the first TLS record. HTTP begins with a letter. */
const HANDSHAKE_RECORD = 22;
const RECORD_HEADER_BYTES = 5;

export function isTlsHandshake([first]: Uint8Array): boolean {
  return first === HANDSHAKE_RECORD;
}

/** Reads the first record of a paused socket, and puts it back. `start` contains the bytes that were already read. */
export function peekTlsRecord(socket: Socket, start: Buffer, use: (record: Buffer) => void): void {
  const isWhole =
    start.length >= RECORD_HEADER_BYTES &&
    start.length >= RECORD_HEADER_BYTES + start.readUInt16BE(RECORD_HEADER_BYTES - 2);
  if (isWhole) {
    socket.unshift(start);
    use(start);
  } else if (start.length > limits.handshakeBytesMax) socket.destroy();
  else
    socket
      .once('data', (more: Buffer) =>
        peekTlsRecord(socket.pause(), Buffer.concat([start, more]), use),
      )
      .resume();
}

/** L1: how a node dials a peer; null without TLS. */
export function peerDialOptions(
  node: CertificateOwner,
  tls: NodeTlsSettings | null,
  isEncrypted: boolean,
): TlsDialOptions | null {
  if (isEncrypted) return encryptedDialOptions();
  return tls === null || tls.plain ? null : { node, credentials: tls.credentials.current };
}

/** Sets a server's credentials, and updates them after each reload. */
export function followCredentialReloads(
  server: TlsServer,
  credentials: ReloadingCredentials,
): void {
  setSecureContext(server, credentials.current.context);
  credentials.onChange(({ context }) => setSecureContext(server, context));
}

/**
 * L2: whether a node with certificates asks for those of others. OpenSSL then verifies whatever chain a stranger sends,
 * which can take a second. So a node asks only if it needs the answer.
 */
export function asksForCertificates(tls: NodeTlsSettings | null, isEncrypted: boolean): boolean {
  return tls !== null && (!isEncrypted || tls.wantsCertificates);
}

export class TlsDemultiplexer {
  readonly #options: NodeTlsSettings;
  readonly #deps: TlsDemultiplexerDeps;
  readonly #mutual: TlsServer;
  /** Like `#mutual`, but asks for no certificate. */
  readonly #forListedKeys: TlsServer;
  /** A TLS server that asks for no client certificate, because a browser without one fails if it is asked. */
  readonly #forBrowsers: TlsServer;

  constructor(options: NodeTlsSettings, deps: TlsDemultiplexerDeps) {
    this.#options = options;
    this.#deps = deps;
    const ALPNProtocols = [ALPN_WITH_CERTIFICATES, ALPN_WITHOUT_CERTIFICATES];
    this.#mutual = this.#makeServer({
      ALPNProtocols,
      requestCert: true,
      // The certificate is checked after the other end has sent its name, so that this node can report the reason for a
      // refusal.
      rejectUnauthorized: false,
    });
    this.#forListedKeys = this.#makeServer({ ALPNProtocols });
    this.#forBrowsers = this.#makeServer({ ALPNProtocols: ['http/1.1'] });
  }

  #makeServer(options: TlsOptions): TlsServer {
    const server = new TlsServer(options);
    followCredentialReloads(server, this.#options.credentials);
    server.on('tlsClientError', (_, socket) => socket.destroy());
    server.on('secureConnection', this.#deps.secured);
    return server;
  }

  /** Starts the TLS handshake on a paused socket. `record` is its first TLS record, which chooses the server. */
  accept(socket: Socket, record: Buffer, isEncrypted: boolean): void {
    const isBound =
      record.includes(ALPN_WITH_CERTIFICATES) || record.includes(ALPN_WITHOUT_CERTIFICATES);
    const bound = asksForCertificates(this.#options, isEncrypted)
      ? this.#mutual
      : this.#forListedKeys;
    (isBound ? bound : this.#forBrowsers).emit('connection', socket);
  }

  /**
   * L1: returns a refusal if this socket may not be used for the claimed name; otherwise null. Nodes must sign the
   * channel binding. Clients need not, because browsers cannot read it.
   */
  refusal(socket: Socket, hello: HelloFrame): RejectFrame | null {
    if (!(socket instanceof TLSSocket))
      return this.#options.plain
        ? null
        : createRejectFrame(
            'version',
            'this node speaks TLS only: connect with the certificates of its cluster (NAME.answer or ca.pem)',
          );
    const owner = this.#deps.ownerOf(hello);
    if (owner === null) return null;
    // In an encrypted cluster, certificates are checked only if the operator requires them of clients.
    if (
      isTlsWithoutCertificates(socket) &&
      (owner.kind === 'node' || !this.#options.wantsCertificates)
    )
      return null;
    const who = `${owner.kind} ${owner.name}`;
    if (owner.kind === 'node' && channelBindingOf(socket) === null)
      return createRejectFrame('certificate', `${who} does not sign the TLS channel binding`);
    const certificate = peerCertificateOf(socket);
    const { credentials, wantsCertificates } = this.#options;
    if (certificate === null)
      return owner.kind === 'node' || wantsCertificates
        ? createRejectFrame('certificate', `${who} presents no certificate`)
        : null;
    const code = String(socket.authorizationError);
    const fault = socket.authorized
      ? describeOwnerMismatch(certificate, owner, credentials.current.uriPrefix)
      : describeCertificateError(code);
    if (fault === null) return null;
    // If client certificates are optional, an expired one is accepted, too.
    if (owner.kind === 'client' && !wantsCertificates && VALIDITY_PERIOD_CODES.includes(code))
      return null;
    return createRejectFrame('certificate', `the certificate that ${who} presents ${fault}`);
  }
}
