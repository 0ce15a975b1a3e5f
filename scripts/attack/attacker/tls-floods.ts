/** TLS input that costs its receiver much, and delivers no data (L2). The lab's attacks and the network's tests send it. */
import {
  createCipheriv,
  createHmac,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import { connect as connectTcp, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { Address } from '../../../src/network/address.ts';
import { ALPN_WITHOUT_CERTIFICATES } from '../../../src/network/tls/channel.ts';
import { derToPem } from '../../../src/network/tls/pem.ts';

/** RFC 8446, 5.1. */
const HANDSHAKE = 22;
const APPLICATION_DATA = 23;
const RECORD_BYTES_MAX = 16_384;
/** RFC 8446, 4.6.1 and 4.6.3: the shortest messages of their kinds. */
const TICKET = Buffer.of(4, 0, 0, 14, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 7, 0, 0);
const KEY_UPDATE = Buffer.of(24, 0, 0, 1, 0);
/** OpenSSL ends a connection after 32 empty records in a row. */
const EMPTY_RECORDS_IN_A_ROW = 30;

const TLS_OPTIONS = {
  ciphers: 'TLS_AES_128_GCM_SHA256',
  ALPNProtocols: [ALPN_WITHOUT_CERTIFICATES],
};

const ignore = (): void => undefined;

function repeat(count: number, make: () => Buffer): Buffer {
  return Buffer.concat(Array.from({ length: count }, make));
}

/** Encrypts the records of one direction (RFC 8446, 5.2 and 7). They must be sent in the order in which they were made. */
export class RecordWriter {
  #keys: { readonly secret: Buffer; readonly key: Buffer; readonly iv: Buffer; sequence: number };

  constructor(secret: Buffer) {
    this.#keys = {
      secret,
      key: expand(secret, 'key', 16),
      iv: expand(secret, 'iv', 12),
      sequence: 0,
    };
  }

  /** `paddingBytes` zeros follow the data of each record. */
  data(bytes: Buffer, paddingBytes = 0): Buffer {
    return this.#split(APPLICATION_DATA, bytes, paddingBytes);
  }

  keyUpdates(count: number): Buffer {
    return repeat(count, () => {
      const record = this.#seal(HANDSHAKE, KEY_UPDATE);
      this.#keys = new RecordWriter(expand(this.#keys.secret, 'traffic upd', 32)).#keys;
      return record;
    });
  }

  /** Only the end that has dialed accepts tickets. */
  tickets(count: number): Buffer {
    return this.#split(HANDSHAKE, Buffer.alloc(count * TICKET.length, TICKET));
  }

  /** Sends each byte in a record of its own, behind as many empty records as OpenSSL accepts. */
  dataAmongEmptyRecords(bytes: Buffer): Buffer {
    const empty = (): Buffer => this.#seal(APPLICATION_DATA, Buffer.of());
    const parts = [...bytes].flatMap((byte) => [
      repeat(EMPTY_RECORDS_IN_A_ROW, empty),
      this.data(Buffer.of(byte)),
    ]);
    return Buffer.concat(parts);
  }

  #split(type: number, bytes: Buffer, paddingBytes = 0): Buffer {
    const size = RECORD_BYTES_MAX - paddingBytes;
    let at = 0;
    return repeat(Math.ceil(bytes.length / size), () =>
      this.#seal(type, bytes.subarray(at, (at += size)), paddingBytes),
    );
  }

  #seal(type: number, content: Buffer, paddingBytes = 0): Buffer {
    const plain = Buffer.concat([content, Buffer.of(type), Buffer.alloc(paddingBytes)]);
    const header = recordHeader(APPLICATION_DATA, plain.length + 16);
    const nonce = Buffer.from(this.#keys.iv);
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ this.#keys.sequence++, 8);
    const cipher = createCipheriv('aes-128-gcm', this.#keys.key, nonce).setAAD(header);
    return Buffer.concat([header, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  }
}

/** HKDF-Expand-Label without a context (RFC 8446, 7.1), for at most one block. */
function expand(secret: Buffer, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.concat([Buffer.of(0, length, name.length), name, Buffer.of(0, 1)]);
  return createHmac('sha256', secret).update(info).digest().subarray(0, length);
}

function recordHeader(type: number, length: number): Buffer {
  return Buffer.of(type, 3, 3, length >> 8, length & 255);
}

/** About `bytes` bytes of a ClientHello that never ends, in records of one byte with empty ones between them. */
export function endlessHello(bytes: number): Buffer {
  const record = (content: Buffer): Buffer =>
    Buffer.concat([recordHeader(HANDSHAKE, content.length), content]);
  // A node without certificates begins TLS only if the first record names its protocol.
  const start = Buffer.concat([Buffer.of(1, 1, 255, 0), Buffer.from(ALPN_WITHOUT_CERTIFICATES)]);
  const empty = repeat(EMPTY_RECORDS_IN_A_ROW, () => record(Buffer.of()));
  return Buffer.concat([
    record(start),
    Buffer.alloc(bytes, Buffer.concat([empty, record(Buffer.of(0))])),
  ]);
}

/** A connection whose TLS handshake is complete, and whose later records the caller makes. */
export interface RawTlsLink {
  /** Takes what `records` returns. */
  readonly tcp: Socket;
  readonly records: RecordWriter;
  /** The decrypted data of both directions, as for a WebSocket. */
  readonly data: Duplex;
  /** Only for the channel binding. */
  readonly secure: TLSSocket;
  readonly closed: Promise<void>;
}

/** A certificate chain and the key of its first certificate, in PEM. */
export interface TlsIdentity {
  readonly cert: string;
  readonly key: string;
}

/** Returns null if the node ends the connection first. It gets `identity` only if it asks for a certificate. */
export function dialRawTls(
  { host, port }: Address,
  { localAddress, ...identity }: Partial<TlsIdentity> & { readonly localAddress?: string } = {},
): Promise<RawTlsLink | null> {
  const relay = new TlsRelay(connectTcp({ host, port, localAddress }), 'CLIENT_TRAFFIC_SECRET_0');
  const options = { ...TLS_OPTIONS, ...identity, ca: [], rejectUnauthorized: false };
  const secure = connect({ ...options, socket: relay.stream }).on('error', ignore);
  secure.on('keylog', (line) => relay.onSecret(line));
  // The client's last handshake message must be written first.
  secure.once('secureConnect', () => setImmediate(() => relay.takeOver(secure)));
  return relay.link;
}

/** Answers a dial. Returns null if the dialer ends the connection first. */
export function acceptRawTls(tcp: Socket, identity: TlsIdentity): Promise<RawTlsLink | null> {
  const relay = new TlsRelay(tcp, 'SERVER_TRAFFIC_SECRET_0');
  createServer({ ...TLS_OPTIONS, ...identity, ca: [] }, (secure) => relay.takeOver(secure))
    .on('keylog', (line) => relay.onSecret(line))
    .emit('connection', relay.stream);
  return relay.link;
}

/** Passes the handshake between Node's TLS and a socket, and then drops what Node writes, such as its own tickets. */
class TlsRelay {
  readonly stream: Duplex;
  readonly link: Promise<RawTlsLink | null>;
  readonly #tcp: Socket;
  readonly #secretName: string;
  readonly #closed: Promise<void>;
  #resolve: (link: RawTlsLink | null) => void = ignore;
  #secret = Buffer.of();
  #isTakenOver = false;

  constructor(tcp: Socket, secretName: string) {
    this.#tcp = tcp.setNoDelay().on('error', ignore);
    this.#secretName = secretName;
    this.stream = duplexOf((bytes) => this.#isTakenOver || tcp.write(bytes));
    this.#closed = new Promise((resolve) => tcp.once('close', () => resolve()));
    this.link = new Promise((resolve) => (this.#resolve = resolve));
    tcp.on('data', (bytes) => this.stream.push(bytes));
    tcp.once('close', () => {
      this.stream.push(null);
      this.#resolve(null);
    });
  }

  onSecret(line: Buffer): void {
    const [name, , hex = ''] = String(line).trim().split(' ');
    if (name === this.#secretName) this.#secret = Buffer.from(hex, 'hex');
  }

  takeOver(secure: TLSSocket): void {
    this.#isTakenOver = true;
    const [tcp, records] = [this.#tcp, new RecordWriter(this.#secret)];
    const data = duplexOf((bytes) => tcp.write(records.data(bytes)));
    secure.on('error', ignore).on('data', (bytes) => data.push(bytes));
    secure.once('close', () => data.destroy());
    data.on('error', ignore).once('close', () => tcp.destroy());
    this.#resolve({ tcp, records, data, secure, closed: this.#closed });
  }
}

function duplexOf(send: (bytes: Buffer) => unknown): Duplex {
  return new Duplex({
    read: ignore,
    write: (bytes: Buffer, _, written) => {
      send(bytes);
      written();
    },
  });
}

/**
 * A chain whose RSA keys have exponents of 3,071 bits, so that each signature takes about 10 ms to verify. OpenSSL
 * accepts up to 75 of these certificates. With a length of 1 it costs nothing. `fillerBytes` enlarge the first one.
 */
export function certificateChain(length: number, fillerBytes = 0): TlsIdentity {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const odd = (first: number): string =>
    Buffer.concat([Buffer.of(first), randomBytes(382), Buffer.of(1)]).toString('base64url');
  const costly = createPublicKey({ format: 'jwk', key: { kty: 'RSA', n: odd(255), e: odd(127) } });
  const certificates = Array.from({ length }, (_, at) =>
    at === 0 ? certificateOf(at, publicKey, fillerBytes) : certificateOf(at, costly, 0),
  );
  return {
    cert: certificates.map((each) => derToPem('CERTIFICATE', each)).join(''),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}

const [BIT_STRING, OCTET_STRING, UTF8_STRING, UTC_TIME, SEQUENCE, SET] = [3, 4, 12, 23, 48, 49];
const EXTENSIONS = 163;
const fromHex = (text: string): Buffer => Buffer.from(text, 'hex');
const VERSION_3_SERIAL_1 = fromHex('a003020102020101');
const SHA256_WITH_RSA = fromHex('300d06092a864886f70d01010b0500');
const IS_AUTHORITY = fromHex('300c0603551d13040530030101ff');
const COMMON_NAME = fromHex('0603550403');
const UNKNOWN_EXTENSION = fromHex('06032a0304');

/** RFC 5280, 4.1. The next certificate of the chain is the issuer, and the signature is random. */
function certificateOf(position: number, key: KeyObject, fillerBytes: number): Buffer {
  const name = (at: number): Buffer =>
    der(SEQUENCE, der(SET, der(SEQUENCE, COMMON_NAME, der(UTF8_STRING, Buffer.from(`c${at}`)))));
  const dates = ['200101000000Z', '490101000000Z'].map((date) => der(UTC_TIME, Buffer.from(date)));
  const filler = der(SEQUENCE, UNKNOWN_EXTENSION, der(OCTET_STRING, Buffer.alloc(fillerBytes)));
  const body = der(
    SEQUENCE,
    VERSION_3_SERIAL_1,
    SHA256_WITH_RSA,
    name(position + 1),
    der(SEQUENCE, ...dates),
    name(position),
    key.export({ type: 'spki', format: 'der' }),
    der(EXTENSIONS, der(SEQUENCE, IS_AUTHORITY, filler)),
  );
  return der(SEQUENCE, body, SHA256_WITH_RSA, der(BIT_STRING, Buffer.of(0, 1), randomBytes(383)));
}

/** Encodes a value of less than 64 KiB. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const prefix = length < 128 ? [] : length < 256 ? [0x81] : [0x82, length >> 8];
  return Buffer.concat([Buffer.of(tag, ...prefix, length & 255), content]);
}
