/** Copies the keys of an etcd into an empty Tangaroa cluster, and compares both. It only reads from etcd. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Etcd } from './etcd.js';

/** @typedef {import('./etcd.js').KeyValue} KeyValue */

const USAGE = `usage: node move.js OLD NEW
  OLD, NEW                               URLs that begin with http:// or https://
  --cacert, --cert, --key                files for TLS to OLD
  --dest-cacert, --dest-cert, --dest-key files for TLS to NEW
If OLD has users, set ETCDCTL_USER to NAME:PASSWORD.`;

const KEY_BYTES_MAX = 4_096;
const VALUE_BYTES_MAX = 1_048_576;
const BATCH_KEYS = 128;
const BATCH_BYTES = 512 * 1_024;

/** A key for a terminal. @param {KeyValue} record */
function nameOf({ key }) {
  return key
    .toString('latin1')
    .replaceAll(/[^ -[\]-~]/gu, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** Finds all that cannot be copied, before anything is written. @param {Etcd} source */
async function checkSizes(source) {
  let [count, leased, tooLarge] = [0, 0, 0];
  for await (const record of source.list()) {
    const { key, value, lease } = record;
    if (lease !== 0) leased++;
    else if (key.length <= KEY_BYTES_MAX && value.length <= VALUE_BYTES_MAX) count++;
    else {
      tooLarge++;
      console.error(
        `too large: ${nameOf(record)} (key ${key.length} bytes, value ${value.length} bytes)`,
      );
    }
  }
  if (tooLarge > 0)
    throw new Error(
      `nothing was copied: a key may have ${KEY_BYTES_MAX} bytes, and a value ${VALUE_BYTES_MAX}. Shrink or delete those above`,
    );
  console.log(`copying ${count} keys, and leaving out ${leased} with a lease`);
}

/**
 * The keys without a lease. It reads at no fixed revision, which etcd might compact meanwhile.
 * @param {Etcd} source @param {number} revision at which the move began
 */
async function* keysToMove(source, revision) {
  for await (const record of source.list()) {
    if (record.modRevision > revision)
      throw new Error(
        `a program has written ${nameOf(record)} during the move: stop it, and begin again`,
      );
    if (record.lease === 0) yield record;
  }
}

/** @param {AsyncIterable<KeyValue>} records @param {Etcd} target */
async function copy(records, target) {
  /** @type {KeyValue[]} */
  const batch = [];
  let bytes = 0;
  for await (const record of records) {
    const size = record.key.length + record.value.length;
    if (batch.length === BATCH_KEYS || (bytes > 0 && bytes + size > BATCH_BYTES)) {
      await target.put(batch.splice(0));
      bytes = 0;
    }
    batch.push(record);
    bytes += size;
  }
  if (batch.length > 0) await target.put(batch);
}

/** @param {AsyncIterable<KeyValue>} records @param {Etcd} target */
async function compare(records, target) {
  /** @param {KeyValue} record */
  const difference = (record) =>
    new Error(
      `the clusters differ at ${nameOf(record)}: stop the programs of both, and begin again`,
    );
  const copies = target.list((await target.status()).revision);
  let count = 0;
  for await (const record of records) {
    const { value: copied } = await copies.next();
    if (copied && copied.key.compare(record.key) < 0) throw difference(copied);
    if (!copied?.key.equals(record.key) || !copied.value.equals(record.value))
      throw difference(record);
    count++;
  }
  const { value: extra } = await copies.next();
  if (extra) throw difference(extra);
  console.log(`equal: ${count} keys`);
}

async function main() {
  const [oldFlags, newFlags] = [
    ['cacert', 'cert', 'key'],
    ['dest-cacert', 'dest-cert', 'dest-key'],
  ];
  /** @type {Record<string, { type: 'string' }>} */
  const options = Object.fromEntries(
    [...oldFlags, ...newFlags].map((flag) => [flag, { type: 'string' }]),
  );
  if (process.argv.includes('--help')) return console.log(USAGE);
  const { values, positionals: urls } = parseArgs({ options, allowPositionals: true });
  if (urls.length !== 2 || !urls.every((url) => /^https?:\/\/[^,]+$/u.test(url)))
    throw new Error(USAGE);
  const [from = '', to = ''] = urls;

  const target = new Etcd(
    to,
    newFlags.map((flag) => values[flag]),
  );
  if (!(await target.status()).isEmpty)
    throw new Error(`${to} has keys already. If it is the new cluster, empty it first`);
  const source = new Etcd(
    from,
    oldFlags.map((flag) => values[flag]),
  );
  const user = process.env['ETCDCTL_USER'];
  if (user) await source.authenticate(user);
  const { revision } = await source.status();
  await checkSizes(source);
  await copy(keysToMove(source, revision), target);
  await compare(keysToMove(source, revision), target);
  console.log(`the old cluster's revision is ${revision}`);
}

await main().catch((/** @type {Error} */ error) => {
  console.error(error.message);
  process.exitCode = 1;
});
