/** The calls of etcd's gRPC API that the move needs. */
/// <reference types="node" />
import { Buffer } from 'node:buffer';
import { connect } from 'node:http2';
import protobuf from 'protobufjs';

/** @typedef {{ key: Buffer, value: Buffer, lease: number, modRevision: number }} KeyValue */
/** @typedef {{ type: number, kv: KeyValue, prevKv: KeyValue | null }} KeyEvent */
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
  message WatchCreate { bytes key = 1; bytes range_end = 2; int64 start_revision = 3; bool prev_kv = 6; }
  message WatchRequest { WatchCreate create_request = 1; }
  message Event { int32 type = 1; KeyValue kv = 2; KeyValue prev_kv = 3; }
  message WatchResponse { bool canceled = 4; string cancel_reason = 6; repeated Event events = 11; }
  message HashKVRequest { int64 revision = 1; }
  message HashKVResponse {}
  message AuthenticateRequest { string name = 1; string password = 2; }
  message AuthenticateResponse { string token = 2; }`);

/** The lowest key. As the end of a range, it means that there is no end. */
const ZERO = Buffer.of(0);
/** A page of the largest values must fit into memory. */
const PAGE_KEYS = 256;
export const TIMEOUT_MS = 60_000;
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
  #calls = 0;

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

  /**
   * Watches all keys from a revision on, until `signal` aborts. Each message has the events of whole revisions.
   * @param {number} startRevision @param {AbortSignal} signal @returns {AsyncGenerator<KeyEvent[], undefined>}
   */
  async *watch(startRevision, signal) {
    const createRequest = { key: ZERO, rangeEnd: ZERO, startRevision, prevKv: true };
    for await (const answer of this.#exchange('Watch', 'Watch', { createRequest }, signal)) {
      if (answer.canceled)
        throw new Error(`Watch failed at ${this.#url}: ${answer.cancelReason || 'compacted'}`);
      yield answer.events;
    }
    throw new Error(`Watch failed at ${this.#url}: the server has ended it`);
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

  /** @param {string} service @param {string} method @param {object} request @returns {Promise<any>} */
  async #call(service, method, request) {
    let last;
    for await (const answer of this.#exchange(service, method, request)) last = answer;
    return last;
  }

  /**
   * Sends one request, and yields each answer. With `signal`, the call has no timeout.
   * @param {string} service @param {string} method @param {object} request @param {AbortSignal} [signal]
   */
  async *#exchange(service, method, request, signal) {
    const message = root.lookupType(`${method}Request`).encode(request).finish();
    const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]);
    frame.writeUInt32BE(message.length, 1);
    const type = root.lookupType(`${method}Response`);
    try {
      const chunks = this.#post(`/etcdserverpb.${service}/${method}`, frame, signal);
      for await (const answer of messagesIn(chunks))
        yield type.toObject(type.decode(answer), { longs: Number, defaults: true });
    } catch (caught) {
      const error = /** @type {Error} */ (caught);
      const { message: reason } = error.cause instanceof Error ? error.cause : error;
      throw new Error(`${method} failed at ${this.#url}: ${reason}`, { cause: caught });
    }
  }

  /** @param {string} path @param {Buffer} frame @param {AbortSignal} [signal] @returns {AsyncGenerator<Buffer>} */
  async *#post(path, frame, signal) {
    const headers = {
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    // The first call connects, so that it can report the error of the connection.
    const session = (this.#session ??= connect(this.#url, this.#tls).on('error', () => undefined));
    const stream = session.request({ ...headers, ...this.#metadata }, signal && { signal });
    const result = {
      'grpc-status': '',
      'grpc-message': 'no answer; check the URL and the certificates',
    };
    for (const event of ['response', 'trailers'])
      stream.on(event, (fields) => Object.assign(result, fields));
    // An abort ends the reading below before its error is emitted.
    stream.on('error', () => undefined);
    if (signal) stream.write(frame);
    else
      stream
        .end(frame)
        .setTimeout(TIMEOUT_MS, () => stream.destroy(new Error('no answer for a minute')));
    // The connection keeps the process alive only during a call.
    if (this.#calls++ === 0) session.ref();
    try {
      yield* stream;
    } finally {
      if (--this.#calls === 0) session.unref();
    }
    if (result['grpc-status'] !== '0') throw new Error(result['grpc-message']);
  }
}

/** Splits a stream into gRPC messages. @param {AsyncIterable<Buffer>} chunks */
async function* messagesIn(chunks) {
  /** @type {Buffer[]} */
  let pending = [];
  let [bytes, needed] = [0, PREFIX_BYTES];
  for await (const chunk of chunks) {
    pending.push(chunk);
    bytes += chunk.length;
    if (bytes < needed) continue;
    let rest = Buffer.concat(pending);
    for (;;) {
      needed = PREFIX_BYTES + (rest.length < PREFIX_BYTES ? 0 : rest.readUInt32BE(1));
      if (rest.length < needed) break;
      yield rest.subarray(PREFIX_BYTES, needed);
      rest = rest.subarray(needed);
    }
    [pending, bytes] = [[rest], rest.length];
  }
}
