/** Tests messages as written by etcdctl 3.6.1 and etcd 3.6.1. */
import { expect, test } from 'vitest';
import { messageFromJson } from '../../../src/etcd/api/messages/from-json.ts';
import { messageToJson } from '../../../src/etcd/api/messages/json.ts';
import { toProtoInt64, toProtoUint64 } from '../../../src/etcd/api/messages/numbers.ts';
import { loadRpcMethods, type ProtoMessage } from '../../../src/etcd/api/messages/schema.ts';

const METHODS = new Map(loadRpcMethods().map((method) => [method.name, method]));
const header = {
  cluster_id: '4814517102448477472',
  member_id: '6491157536743179820',
  raft_term: '2',
};

test.each([
  ['KV.Put', '0a0161120131181f2001', { key: 'YQ==', value: 'MQ==', lease: '31', prev_kv: true }],
  [
    'KV.Range',
    '0a016112016218052007280230034001',
    {
      key: 'YQ==',
      range_end: 'Yg==',
      limit: '5',
      revision: '7',
      sort_order: 'DESCEND',
      sort_target: 'MOD',
      keys_only: true,
    },
  ],
  [
    'KV.Txn',
    '0a09080110021a016130030a0810031a01623a0178120812060a016112013212081a060a01621201631a050a030a0161',
    {
      compare: [
        { result: 'GREATER', target: 'MOD', key: 'YQ==', mod_revision: '3' },
        { target: 'VALUE', key: 'Yg==', value: 'eA==' },
      ],
      success: [
        { request_put: { key: 'YQ==', value: 'Mg==' } },
        { request_delete_range: { key: 'Yg==', range_end: 'Yw==' } },
      ],
      failure: [{ request_range: { key: 'YQ==' } }],
    },
  ],
  ['KV.Compact', '08091001', { revision: '9', physical: true }],
  ['Lease.LeaseGrant', '083c', { TTL: '60' }],
  ['Lease.LeaseTimeToLive', '081f1001', { ID: '31', keys: true }],
  [
    'Watch.Watch',
    '0a0c0a0161120162180520013001',
    {
      create_request: {
        key: 'YQ==',
        range_end: 'Yg==',
        start_revision: '5',
        progress_notify: true,
        prev_kv: true,
      },
    },
  ],
])('a request %s', (name, hex, json) => {
  const type = METHODS.get(`etcdserverpb.${name}`)!.request;
  const bytes = Buffer.from(hex, 'hex');
  expect(messageToJson(type, type.decode(bytes) as unknown as ProtoMessage)).toEqual(json);
  expect(
    Buffer.from(type.encode(messageFromJson(type, JSON.stringify(json))).finish()).toString('hex'),
  ).toBe(hex);
});

test.each([
  [
    'KV.Range',
    '0a1808a08af0c3bdb9a6e84210ac8cb5b5b5acce8a5a18032002120c0a01611002180320022a01322001',
    {
      header: { ...header, revision: '3' },
      kvs: [{ key: 'YQ==', create_revision: '2', mod_revision: '3', version: '2', value: 'Mg==' }],
      count: '1',
    },
  ],
  [
    'KV.DeleteRange',
    '0a1808a08af0c3bdb9a6e84210ac8cb5b5b5acce8a5a1804200210011a0c0a01611002180320022a0132',
    {
      header: { ...header, revision: '4' },
      deleted: '1',
      prev_kvs: [
        { key: 'YQ==', create_revision: '2', mod_revision: '3', version: '2', value: 'Mg==' },
      ],
    },
  ],
])('an answer to %s', (name, hex, json) => {
  const type = METHODS.get(`etcdserverpb.${name}`)!.response;
  const bytes = Buffer.from(hex, 'hex');
  expect(messageToJson(type, type.decode(bytes) as unknown as ProtoMessage)).toEqual(json);
  expect(
    Buffer.from(type.encode(messageFromJson(type, JSON.stringify(json))).finish()).toString('hex'),
  ).toBe(hex);
});

test('64-bit numbers keep all their bits', () => {
  for (const value of [0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n), 0x1_2345_6789n]) {
    expect(toProtoInt64(value).toBigInt()).toBe(value);
    expect(toProtoUint64(value).toBigInt()).toBe(BigInt.asUintN(64, value));
  }
  expect([-1n, 5_000_000_000n].map((value) => toProtoInt64(value).toNumber())).toEqual([-1, 5e9]);
});
