/**
 * Runs a node for `backlog.test.ts`. An honest one takes long for each entry with a request of the client `shop`. It
 * sleeps, so that the backlog does not depend on the computer. The node in `TRAITOR` has that client's key, and orders
 * its scans as fast as the voters accept them. With `CENSORS`, it orders nothing else.
 */
import assert from 'node:assert';
import { existsSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../dist/base/limits.js';
import { RequestPool } from '../../dist/consensus/pool/pool.js';
import { makeClientSigner } from '../../dist/crypto/sign.js';
import { encodeCommand } from '../../dist/key-value/command.js';
import { readCluster } from '../../dist/library/index.js';
import { EntryExecutor } from '../../dist/machine/executor.js';
import { bestNativeEd25519, nativeDigest as digest } from '../../dist/platform/native-crypto.js';
import { encodeCommands, makeRequest } from '../../dist/wire/request.js';

const ENTRY_MS = 80;
// The removal waits for several backlogs, which would take minutes at their full length.
Object.assign(limits, { applyLagMax: 80 });

const { dir: directory, base: self } = path.parse(process.argv[3] ?? '');
const { genesis, secretKey } = await readCluster(directory, 'shop');
const { clusterId, configuration } = genesis;
const client =
  configuration.clients.find(({ name }) => name === 'shop')?.id ?? assert.fail('no client shop');

function executeSlowly() {
  const { apply } = EntryExecutor.prototype;
  EntryExecutor.prototype.apply = async function (entry, executed) {
    if (entry.requests.some((request) => request.client === client)) await sleep(ENTRY_MS);
    return apply.call(this, entry, executed);
  };
}

function orderScans() {
  const sign = makeClientSigner(
    { self: client, secretKey, clusterId },
    { ed25519: bestNativeEd25519() },
  );
  const commands = [encodeCommand({ type: 'scan', start: new Uint8Array(), end: null, limit: 9 })];
  const fields = {
    kind: /** @type {const} */ ('client-request'),
    client,
    count: 1,
    commandsDigest: digest(encodeCommands(commands)),
  };
  const { nextBatch } = RequestPool.prototype;
  let first = 0n;
  RequestPool.prototype.nextBatch = function (term) {
    const waiting = nextBatch.call(this, term);
    if (!existsSync(path.join(directory, 'begin'))) return waiting;
    const statement = { ...fields, acknowledged: first, first: ++first };
    const scan = makeRequest(statement, sign(statement), commands, { clusterId, digest });
    return process.env.CENSORS === 'true' ? [scan] : [scan, ...waiting];
  };
}

if (self === process.env.TRAITOR) orderScans();
else executeSlowly();
await import('../../dist/cli/main.js');
