/** Tests `tangaroa seal values`, which seals existing values while programs write. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { formatSealed } from '../../src/base/sealed-value.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { encryptValue } from '../../src/crypto/value-encryption.ts';
import {
  decodeEtcdQuery,
  etcdAnswerWriter,
  type EtcdDataQuery,
} from '../../src/etcd/machine/query.ts';
import { encodeEtcdCommand } from '../../src/etcd/machine/command.ts';
import { sealValues } from '../../src/cli/cluster/seal-values.ts';
import { FakeCluster, clusterWithSession } from '../client/fake-cluster.ts';
import { MemoryNode } from '../../scripts/lib/fixtures/etcd-memory-node.ts';
import { sealerOf, sealingKey, sealingKeys } from '../support/sealing.ts';

const sealer = sealerOf(sealingKeys('a', 'one'));
const rotated = sealerOf(sealingKeys('a', 'one', 'two'));
const onProgress = (): Promise<void> => Promise.resolve();

test('seals plain and older values once, keeps expiry, and leaves counters and other keys', async () => {
  const { cluster, client, clock } = await clusterWithSession(
    new FakeCluster(4, 'tangaroa', { edition: 2 }),
  );
  const expiresAtMs = 2e12;
  await clock.until(client.put('a1', 'x', { expiresAtMs }));
  await clock.until(client.increment('a2'));
  await clock.until(client.put('b1', 'x'));
  const options = { prefix: 'a', service: 'key-value', call: {} } as const;
  const run = (by: typeof sealer) => {
    const deps = { client, sealer: by, onProgress };
    return clock.until(sealValues(options, deps), 100_000);
  };
  expect(await run(sealer)).toMatchObject({ found: 3, sealed: 2, counters: 1, changed: 0 });
  expect(await run(sealer)).toMatchObject({ found: 3, sealed: 0 });
  expect(await run(rotated)).toMatchObject({ found: 3, sealed: 2, unopened: 0 });
  const reader = cluster.client({ sealer: rotated });
  const answer = await clock.until(reader.get('a1'));
  expect([answer.text(), answer.expiresAtMs]).toEqual(['x', expiresAtMs]);
  expect(cluster.machine.valueAt('b1')).toEqual(utf8('x'));
  // A value whose sealing key is missing does not keep other values from being sealed.
  await clock.until(client.put('a3', 'y'));
  const summary = await run(sealerOf(sealingKeys('a', 'three')));
  expect(summary).toMatchObject({ sealed: 1, unopened: 2 });
  expect(summary.reason).toContain('which is missing here');
});

test('a value that somebody changes meanwhile stays as it was written', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster());
  const other = cluster.client();
  const change = client.transaction.bind(client);
  client.transaction = async (...transaction) => {
    await other.put('a', 'newer');
    return change(...transaction);
  };
  const options = { prefix: 'a', service: 'key-value', call: {} } as const;
  const run = sealValues(options, { client, sealer, onProgress });
  expect(await clock.until(run)).toMatchObject({ found: 1, sealed: 0, changed: 1, left: 1 });
  expect(cluster.machine.valueAt('a')).toEqual(utf8('newer'));
});

test('seals the values of the etcd service, which keep their leases', async () => {
  const node = await MemoryNode.open();
  const order = (command: Parameters<typeof encodeEtcdCommand>[0]) =>
    node.client.propose(encodeEtcdCommand(command));
  await order({ type: 'grant', lease: 7n, ttl: 60 });
  for (let at = 0; at < 300; at++) {
    const put = { type: 'put', key: utf8(`a${at}`), value: utf8('x'), lease: 7n } as const;
    await order({ type: 'transaction', compares: [], then: [put], else: [] });
  }
  const client = {
    propose: node.client.propose,
    known: { sealed: [] },
    read: async (query: Uint8Array) => {
      const decoded = decodeEtcdQuery(query, 3);
      if (!decoded.ok) throw new Error(decoded.reason);
      const answer = await node.ask(decoded.value as EtcdDataQuery);
      return { result: ByteWriter.toBytes(etcdAnswerWriter(answer)) };
    },
  } as unknown as TangaroaClient;
  const options = { prefix: 'a', service: 'etcd', call: {} } as const;
  const run = () => sealValues(options, { client, sealer, onProgress });
  expect(await run()).toMatchObject({ found: 300, sealed: 300 });
  expect(await run()).toMatchObject({ found: 300, sealed: 0 });
  const keys = { isRange: false, key: utf8('a0') } as const;
  const range = { at: null, limit: 1, withValues: true, isCounting: false, resume: null };
  const answer = await node.ask({ type: 'range', keys, ...range });
  const [write] = 'writes' in answer ? answer.writes : [];
  expect(write).toMatchObject({ lease: 7n, version: 2 });
  expect(sealer.open(keys.key, write?.value as Uint8Array)).toEqual(utf8('x'));
});

test('a value that would be too large once it is sealed stays plain, and blocks no other', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster());
  const large = 'x'.repeat(2 ** 20 - 50);
  await clock.until(client.put('a1', large));
  await clock.until(client.put('a2', 'y'));
  const options = { prefix: 'a', service: 'key-value', call: {} } as const;
  const run = sealValues(options, { client, sealer, onProgress });
  expect(await clock.until(run)).toMatchObject({
    sealed: 2,
    tooLarge: 1,
    named: [{ key: utf8('a1'), why: 'tooLarge' }],
  });
  expect(cluster.machine.valueAt('a1')).toHaveLength(large.length);
});

test('a value that somebody changes once is read again, and sealed', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster());
  const change = client.transaction.bind(client);
  client.transaction = async (...transaction) => {
    client.transaction = change;
    await client.put('a', 'newer');
    return change(...transaction);
  };
  const options = { prefix: 'a', service: 'key-value', call: {} } as const;
  const run = sealValues(options, { client, sealer, onProgress });
  expect(await clock.until(run)).toMatchObject({ found: 1, sealed: 1, left: 0 });
  expect((await clock.until(cluster.client({ sealer }).get('a'))).text()).toBe('newer');
});

test('repairs a value that release 0.3.0 has sealed twice', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster());
  const [name, nonce, { id: keyId, secret }] = [utf8('a'), new Uint8Array(24), sealingKey('one')];
  const box = encryptValue(sealer.seal(name, utf8('x')), { secret, nonce, name });
  await clock.until(client.put('a', formatSealed({ keyId, nonce, box })));
  const options = { prefix: 'a', service: 'key-value', call: {} } as const;
  await clock.until(sealValues(options, { client, sealer, onProgress }));
  expect((await clock.until(cluster.client({ sealer }).get('a'))).text()).toBe('x');
});
