/** G5, L2: tests how a node serves `genesis.json` and `epochs.json`. */
import { createServer, type ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import { epochsAfter } from '../../scripts/lib/fixtures/handshakes.ts';
import { limits } from '../../src/base/limits.ts';
import { formatEpochs } from '../../src/client/epochs.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import {
  clusterFingerprint,
  sendPublicFiles,
  servePublicFiles,
} from '../../src/network/public-files.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';
import { FakeCluster } from '../client/fake-cluster.ts';
import { once } from '../support/wait.ts';
import { openSocketPair } from './socket-pair.ts';

test('G5: the portions make the files of each fingerprint, and stay small', () => {
  const { genesis } = new FakeCluster();
  const epochs = epochsAfter(...Array.from({ length: 600 }, () => ({})));
  const all = epochs.proofsAfter(0 as Epoch);
  const filesFor = servePublicFiles(genesis, epochs);
  const counts = [2, 0, all.length, 1].map((epoch) => {
    const proofs = all.slice(0, epoch);
    const portions = [...filesFor(clusterFingerprint(genesis, proofs))!];
    const files = JSON.parse(Buffer.concat(portions).toString()) as Record<string, string>;
    expect(files['genesis']).toBe(formatGenesis(genesis.document));
    expect(JSON.parse(files['epochs']!)).toEqual(JSON.parse(formatEpochs(proofs)));
    for (const { length } of portions) expect(length).toBeLessThan(1.1 * limits.proofPortionBytes);
    return portions.length;
  });
  expect(Math.max(...counts)).toBeGreaterThan(2);
  expect(filesFor('')).toBeNull();
});

test.each([false, true])(
  'L2: a caller that reads nothing holds one portion; TLS: %s',
  async (isSecure) => {
    const { dialed, accepted } = await openSocketPair(isSecure);
    const server = createServer();
    server.emit('connection', accepted);
    dialed.pause().write('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    const portion = new Uint8Array(limits.proofPortionBytes);
    let left = 200;
    function* portions() {
      for (; left > 0; left--) yield portion;
    }
    sendPublicFiles(portions(), response);
    for (let turn = 0; turn < 1_000; turn++) await new Promise((resolve) => setImmediate(resolve));
    // The kernel has taken the first megabytes.
    expect(left).toBeGreaterThan(0);
    expect(response.writableLength).toBeLessThan(2 * portion.length);
    await once(dialed.resume(), 'end');
    expect(dialed.bytesRead).toBeGreaterThan(200 * portion.length);
  },
);
