/**
 * D5: compares the heap that decoded entries keep with the estimate by which queues are bounded.
 *
 * @module-tag long
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { memoryBytesOf, type Entry } from '../../src/consensus/model/entry.ts';
import { decodeEntryRecord, encodeEntryRecord } from '../../src/wire/record.ts';
import {
  batchOf,
  entryOn,
  makeTestCluster,
  requestOf,
  termEntryOn,
} from '../../scripts/lib/fixtures/crypto.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;
const cluster = makeTestCluster(limits.votersMax);

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

function batch(requests: number, commands: number): Entry {
  const request = requestOf(
    cluster,
    { session: 'ab'.repeat(8) },
    Array(commands).fill(new Uint8Array()),
  );
  return entryOn(cluster.genesis, batchOf(...Array.from({ length: requests }, () => request)));
}

test.each([
  ['one small request', batch(1, 1)],
  ['many small requests', batch(limits.requestsPerBatchTarget, 1)],
  ['many empty commands', batch(440, limits.commandsPerRequestMax)],
  ['many votes', termEntryOn(cluster, cluster.genesis, 1)],
])('D5: a decoded entry with %s takes no more memory than estimated', (_, entry) => {
  const record = encodeEntryRecord(entry);
  const estimate = memoryBytesOf(entry);
  const before = heapBytes();
  const kept = Array.from({ length: 12e6 / estimate }, () => {
    const decoded = decodeEntryRecord(record, cluster.context);
    if (!decoded.ok) throw new Error(decoded.reason);
    const { content } = decoded.value;
    if (content.kind === 'malformed') throw new Error(content.reason);
    // Execution reads the commands, which must not make the entry keep them.
    if (content.kind === 'batch') for (const request of content.requests) void request.commands;
    return decoded.value;
  });
  expect((heapBytes() - before) / kept.length + entry.payload.length).toBeLessThan(estimate);
});
