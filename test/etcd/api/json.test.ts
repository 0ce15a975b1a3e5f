/** W15: tests the meaning of JSON requests. Each line has the result of the gateway in etcd 3.6.1. */
import { expect, test } from 'vitest';
import { messageFromJson } from '../../../src/etcd/api/messages/from-json.ts';
import { messageToJson } from '../../../src/etcd/api/messages/json.ts';
import { loadRpcMethods } from '../../../src/etcd/api/messages/schema.ts';

const TYPES = new Map(loadRpcMethods().map(({ request }) => [request.name, request]));

/** The decoded request, or null if it is refused. */
function read(name: string, text: string): unknown {
  const type = TYPES.get(name)!;
  try {
    return messageToJson(type, messageFromJson(type, text));
  } catch (error) {
    expect((error as Error).name, String(error)).toBe('EtcdError');
    return null;
  }
}

test.each([
  ['YWJjZA==', 'YWJjZA=='],
  ['YWJjZA', 'YWJjZA=='],
  ['YWJjZ', null],
  ['YWJjZA=', null],
  ['YWJj====', null],
  ['YQ==YQ==', null],
  ['-_8=', '+/8='],
  ['-_8', '+/8='],
  ['a-/b', null],
  ['YWJj\n', 'YWJj'],
  ['YWJjZA==\n', null],
  ['Y Q=', null],
])('bytes %j are %s', (text, bytes) => {
  const understood = bytes === null ? null : { key: bytes };
  expect(read('PutRequest', JSON.stringify({ key: text }))).toEqual(understood);
});

test.each([
  ['6283965005238651480', '6283965005238651480'],
  ['"-9223372036854775808"', '-9223372036854775808'],
  ['9223372036854775808', null],
  ['10.5', null],
  ['5.0', '5'],
  ['"5.0"', '5'],
  ['1.5e1', '15'],
  ['50e-1', '5'],
  ['55e-1', null],
  ['1e18', '1000000000000000000'],
  ['1e400', null],
  ['"05"', null],
  ['" 5"', null],
  ['""', null],
  ['true', null],
])('the number %s is %s', (text, number) => {
  const understood = number === null ? null : { lease: number };
  expect(read('PutRequest', `{"lease":${text}}`)).toEqual(understood);
});

test.each([
  ['{"sort_order":"DESCEND"}', { sort_order: 'DESCEND' }],
  ['{"sortOrder":2.0}', { sort_order: 'DESCEND' }],
  ['{"sort_order":"descend"}', {}],
  ['{"sort_order":7}', { sort_order: 7 }],
  ['{"sort_order":2.5}', null],
  ['{"sort_order":true}', null],
  ['{"serializable":"true"}', null],
  ['{"range_end":"YQ==","rangeEnd":"Yg=="}', null],
  ['{"key":null,"key":"Yg=="}', null],
  ['{"key":null,"limit":null}', {}],
  ['{"RangeEnd":"YQ==","constructor":1,"__proto__":{"key":"YQ=="}}', {}],
  ['{"unknown":{"a":[1.5,{"b":null}]},"unknown":2}', {}],
  ['{"ke\\u0079":"\\u0059Q=="}', { key: 'YQ==' }],
  ['{"key":"YQ==",}', null],
  ['{"limit":05}', null],
  ['\uFEFF{}', null],
  ['null', null],
])('%s', (text, understood) => {
  expect(read('RangeRequest', text)).toEqual(understood);
});

test.each([
  ['{"compare":null}', {}],
  ['{"compare":{}}', null],
  ['{"compare":[null]}', null],
  ['{"compare":[{"version":"1","value":"YQ=="}]}', null],
  ['{"compare":[{"version":null,"value":"YQ=="}]}', { compare: [{ value: 'YQ==' }] }],
  ['{"success":[{"request_put":{},"request_range":{}}]}', null],
  ['{"success":[{"requestPut":{}}]}', { success: [{ request_put: {} }] }],
])('%s in a transaction', (text, understood) => {
  expect(read('TxnRequest', text)).toEqual(understood);
});

test('deeply nested values are refused', () => {
  const deep = '{"success":[{"request_txn":'.repeat(50_000);
  expect(read('TxnRequest', deep)).toBe(null);
});
