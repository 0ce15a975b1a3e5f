/** Q4: tests that the etcd service refuses plain values below a sealed prefix. */
import { expect, test } from 'vitest';
import { fromUtf8 } from '../../../src/base/bytes.ts';
import { formatSealed, SEAL_NONCE_BYTES } from '../../../src/base/sealed-value.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const value = fromUtf8(
  formatSealed({
    keyId: '0123abcd',
    nonce: new Uint8Array(SEAL_NONCE_BYTES),
    box: new Uint8Array(48),
  }),
);

test('Q4: a transaction with a plain value in any branch changes nothing', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run(txn([put('acme/old', 'plain')]));
  etcd.sealed = ['acme/'];
  const nested = txn([put('c', '1')], [], [put('acme/a', '1')]);
  for (const refused of [txn([put('acme/a', '1')]), txn([put('b', '1'), nested])])
    expect(await etcd.run(refused)).toBe('not-sealed');
  expect(await etcd.run(txn([put('acme/a', value), put('b', '1')]))).toMatchObject({ revision: 3 });
  // An existing plain value may stay, and get another lease.
  await etcd.run({ type: 'grant', lease: 7n, ttl: 5 });
  expect(await etcd.run(txn([put('acme/old', null, 7n)]))).toMatchObject({ revision: 4 });
  expect(await etcd.run({ type: 'delete-some', keys: singleKey('acme/old') })).toMatchObject({
    steps: [1],
  });
});
