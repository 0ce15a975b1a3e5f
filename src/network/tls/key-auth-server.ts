/**
 * Accepts TLS on a node without certificates (L1). TLS requires a certificate, so the server generates one in memory,
 * which is never verified.
 */
import { generateKeyPairSync, sign } from 'node:crypto';
import { Server, type TLSSocket } from 'node:tls';
import { setSecureContext } from '../../platform/internals.ts';
import { ALPN_WITHOUT_CERTIFICATES, isTlsWithoutCertificates, secureContext } from './channel.ts';
import { derToPem } from './pem.ts';

/**
 * Creates a TLS server that does not listen, and must be handed its connections. `secured` is called when a TLS
 * handshake is complete, and the other end has chosen the protocol in which it signs the channel. Browsers cannot trust
 * this certificate, so any other end would be a relay of a plain link.
 */
export function createTlsServerWithoutCerts(secured: (socket: TLSSocket) => void): Server {
  const server = new Server({ ALPNProtocols: [ALPN_WITHOUT_CERTIFICATES] }, (socket) =>
    isTlsWithoutCertificates(socket) ? secured(socket) : socket.destroy(),
  );
  setSecureContext(server, secureContext({ ...throwawayCertificate(), ca: [] }));
  return server.on('tlsClientError', (_, socket) => socket.destroy());
}

const TAG = { integer: 2, bits: 3, oid: 6, text: 12, utc: 23, time: 24, sequence: 48, set: 49 };
const ED25519 = Uint8Array.of(43, 101, 112);
const COMMON_NAME = Uint8Array.of(85, 4, 3);

/** Encodes a value of fewer than 256 bytes in DER. */
function der(tag: keyof typeof TAG, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const length = content.length < 128 ? [content.length] : [0x81, content.length];
  return Buffer.concat([Uint8Array.from([TAG[tag], ...length]), content]);
}

/**
 * A self-signed certificate with only the fields that RFC 5280, 4.1 requires. It is encoded by hand, because loading
 * the library that `x509.ts` uses would delay the first links.
 */
function throwawayCertificate(): { readonly cert: string; readonly key: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const algorithm = der('sequence', der('oid', ED25519));
  const attribute = der('sequence', der('oid', COMMON_NAME), der('text', Buffer.from('tangaroa')));
  const name = der('sequence', der('set', attribute));
  const [from, to] = [Buffer.from('700101000000Z'), Buffer.from('99991231235959Z')];
  const validity = der('sequence', der('utc', from), der('time', to));
  const serial = der('integer', Uint8Array.of(1));
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const body = der('sequence', serial, algorithm, name, validity, name, spki);
  const signature = der('bits', Uint8Array.of(0), sign(null, body, privateKey));
  return {
    cert: derToPem('CERTIFICATE', der('sequence', body, algorithm, signature)),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}
