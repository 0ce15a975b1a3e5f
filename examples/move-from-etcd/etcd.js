/** The calls of etcd's gRPC API that the move needs. */
/// <reference types="node" />
import { Buffer } from 'node:buffer';
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import protobuf from 'protobufjs';

/** @typedef {{ key: Buffer, value: Buffer, lease: number, modRevision: number }} KeyValue */
/** @typedef {{ name: string, password: string }} User */

const { root } = protobuf.parse(`syntax = "proto3";
  message Header { uint64 cluster_id = 1; int64 revision = 3; }
  message KeyValue { bytes key = 1; int64 mod_revision = 3; bytes value = 5; int64 lease = 6; }
  message RangeRequest { bytes key = 1; bytes range_end = 2; int64 limit = 3; int64 revision = 4; }
  message RangeResponse { Header header = 1; repeated KeyValue kvs = 2; bool more = 3; }
  message Put { bytes key = 1; bytes value = 2; }
  message Operation { Put put = 2; }
  message TxnRequest { repeated Operation success = 2; }
  message TxnResponse {}
  message HashKVRequest { int64 revision = 1; }
  message HashKVResponse {}
  message AuthenticateRequest { string name = 1; string password = 2; }
  message AuthenticateResponse { string token = 2; }`);

/** The lowest key. As the end of a range, it means that there is no end. */
const ZERO = Buffer.of(0);
/** A page of the largest values must fit into memory. */
const PAGE_KEYS = 256;
const TIMEOUT_MS = 60_000;
/** A gRPC message follows a flag for compression, and its length. */
const PREFIX_BYTES = 5;
/** etcd's errors for a token that has expired, or is older than a change of the users. */
const STALE_TOKEN = /invalid auth token|revision of auth store is old/u;

export class Etcd {
  #url;
  #tls;
  /** @type {import('node:http2').ClientHttp2Session | undefined} */
  #session;
  /** @type {{ token?: string }} */
  #metadata = {};
  /** @type {User | undefined} */
  #user;

  /** @param {string} url @param {(Buffer | undefined)[]} tls the authority, the certificate and its key */
  constructor(url, [ca, cert, key]) {
    this.#url = url;
    this.#tls = { ca, cert, key };
  }

  /** @param {User} user */
  async authenticate(user) {
    this.#user = user;
    this.#metadata = {};
    this.#metadata = await this.#call('Auth', 'Authenticate', user);
  }

  /** Tangaroa names itself when it refuses to hash its keys. etcd hashes nothing for a future revision. */
  isTangaroa() {
    return this.#call('Maintenance', 'HashKV', { revision: Number.MAX_SAFE_INTEGER }).then(
      () => false,
      (/** @type {Error} */ error) => {
        if (!error.message.includes('permission denied'))
          return error.message.includes('Tangaroa does not support');
        throw new Error(
          `nothing was copied: ${this.#url} may not write all keys. As NEW, name a gateway that may: tangaroa gateway --key writer --etcd 2390`,
        );
      },
    );
  }

  /** @returns {Promise<{ clusterId: number, revision: number, isEmpty: boolean }>} */
  async status() {
    const { header, kvs } = await this.#range({
      key: ZERO,
      rangeEnd: ZERO,
      limit: 1,
    });
    return { clusterId: header.clusterId, revision: header.revision, isEmpty: kvs.length === 0 };
  }

  /** All keys in order. Without a revision, each page is current. @returns {AsyncGenerator<KeyValue, undefined>} */
  async *list(revision = 0) {
    for (let key = ZERO; ;) {
      const { kvs, more } = await this.#range({
        key,
        rangeEnd: ZERO,
        limit: PAGE_KEYS,
        revision,
      });
      yield* kvs;
      if (!more) return;
      key = Buffer.concat([kvs[kvs.length - 1].key, ZERO]);
    }
  }

  /** Writes in one transaction. @param {readonly KeyValue[]} records */
  async put(records) {
    await this.#call('KV', 'Txn', { success: records.map((put) => ({ put })) });
  }

  /** A move can outlast its token, and then gets a new one. @param {object} request */
  async #range(request) {
    try {
      return await this.#call('KV', 'Range', request);
    } catch (error) {
      if (this.#user === undefined || !STALE_TOKEN.test(String(error))) throw error;
      await this.authenticate(this.#user);
      return await this.#call('KV', 'Range', request);
    }
  }

  /** @param {string} service @param {string} method @param {object} request */
  async #call(service, method, request) {
    const message = root.lookupType(`${method}Request`).encode(request).finish();
    const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]);
    frame.writeUInt32BE(message.length, 1);
    const answer = await this.#post(`/etcdserverpb.${service}/${method}`, frame).catch(
      (/** @type {Error} */ error) => {
        const { message: reason } = error.cause instanceof Error ? error.cause : error;
        throw new Error(`${method} failed at ${this.#url}: ${reason}`);
      },
    );
    const type = root.lookupType(`${method}Response`);
    return type.toObject(type.decode(answer.subarray(PREFIX_BYTES)), {
      longs: Number,
      defaults: true,
    });
  }

  /** @param {string} path @param {Buffer} frame */
  async #post(path, frame) {
    const headers = {
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    // The first call connects, so that it can report the error of the connection.
    const session = (this.#session ??= connect(this.#url, this.#tls).on('error', () => undefined));
    const stream = session.request({ ...headers, ...this.#metadata });
    stream.setTimeout(TIMEOUT_MS, () => stream.destroy(new Error('no answer for a minute')));
    const result = {
      'grpc-status': '',
      'grpc-message': 'no answer; check the URL and the certificates',
    };
    for (const event of ['response', 'trailers'])
      stream.on(event, (fields) => Object.assign(result, fields));
    // The connection keeps the process alive only during a call.
    session.ref();
    const answer = await buffer(stream.end(frame)).finally(() => session.unref());
    if (result['grpc-status'] !== '0') throw new Error(result['grpc-message']);
    return answer;
  }
}
