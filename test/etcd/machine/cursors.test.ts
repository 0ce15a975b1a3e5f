/** P2: a cursor that a client has made up shows nothing beyond its role. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import {
  decodeEtcdAnswer,
  NO_LEASE_KEYS,
  type EtcdAnswer,
  type RangeQuery,
} from '../../../src/etcd/machine/query.ts';
import {
  EtcdMachineFixture,
  put,
  range,
  singleKey,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const GUEST = 'reader:public/';
/** Resumes the search for `public/news` at the write to `bank/password`. */
const FORGED: RangeQuery = {
  type: 'range',
  keys: singleKey('public/news'),
  at: { revision: 3, place: 0 },
  limit: 1,
  withValues: true,
  isCounting: false,
  resume: { revision: 2, place: 0 },
};

async function setUp(): Promise<EtcdMachineFixture> {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run({ type: 'grant', lease: 1n, ttl: 60, prefix: 'public/' });
  await etcd.run(txn([put('bank/password', 'secret', 1n)]));
  await etcd.run(txn([put('public/news', 'hello', 1n)]));
  return etcd;
}

function decoded(result: Uint8Array | string): EtcdAnswer | string {
  if (typeof result === 'string') return result;
  const answer = decodeEtcdAnswer(result);
  return answer.ok ? answer.value : answer.reason;
}

describe.for(['askRaw', 'askInLog'] as const)('%s', (method) => {
  test('P2: a range does not resume at a write to a forbidden key', async () => {
    const etcd = await setUp();
    for (const keys of [FORGED.keys, range('public/', 'public0')])
      expect(decoded(await etcd[method]({ ...FORGED, keys }, GUEST))).toMatchObject({
        writes: [],
        count: 0,
      });
  });

  test("P2: a lease's cursor does not show where a forbidden key sorts", async () => {
    const etcd = await setUp();
    const ask = async (from: Uint8Array) =>
      decoded(await etcd[method]({ type: 'lease', lease: 1n, from }, GUEST));
    for (const from of ['bank/p', 'bank/q', 'public/', 'z'])
      expect(await ask(utf8(from))).toBe('forbidden');
    expect(await ask(NO_LEASE_KEYS)).toMatchObject({ found: { ttl: 60 }, keys: [] });
    await etcd.run(txn([put('bank/password', 'detached')]));
    expect(await ask(utf8('public/news'))).toMatchObject({ keys: [utf8('public/news')] });
  });
});

test('W7: in the log, a role that may read the other key gets the result of earlier releases', async () => {
  const etcd = await setUp();
  expect(decoded(await etcd.askInLog(FORGED, 'reader'))).toMatchObject({
    writes: [{ value: utf8('secret') }],
  });
  expect(decoded(await etcd.askRaw(FORGED, 'reader'))).toMatchObject({ writes: [] });
});
