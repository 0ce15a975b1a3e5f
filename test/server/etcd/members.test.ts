import { expect, test } from 'vitest';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { Endpoint } from '../../../src/etcd/api/ports.ts';
import { etcdClientUrlsOf, EtcdMemberDirectory } from '../../../src/server/etcd/members.ts';

const plain: Endpoint = { host: '127.0.0.1', port: 2379, isSecure: false };
const secure: Endpoint = { host: '10.0.0.1', port: 2379, isSecure: true };

const HERE = { address: '10.0.0.1:7101', isHere: true };
const ELSEWHERE = { address: '10.0.0.2:7101', isHere: false };
const NAMED = { address: 'n2.example:7101', isHere: false };
const LOOPBACK = { address: '127.0.0.1:7102', isHere: true };
const IPV6 = { address: '[fd00::2]:7101', isHere: false };

test.each([
  // A client on this host, without a certificate.
  [plain, HERE, ['127.0.0.1:2380'], ['http://127.0.0.1:2380']],
  [plain, HERE, ['localhost:2380', '[::1]:2380'], ['http://localhost:2380', 'http://[::1]:2380']],
  [plain, HERE, ['10.0.0.1:2379', '127.0.0.1:2380'], ['http://127.0.0.1:2380']],
  [plain, LOOPBACK, ['127.0.0.1:2380'], ['http://127.0.0.1:2380']],
  [plain, ELSEWHERE, ['127.0.0.1:2379'], []],
  [plain, ELSEWHERE, ['10.0.0.2:2379', '0.0.0.0:2380'], []],
  // A client with a certificate, on any host.
  [secure, ELSEWHERE, ['10.0.0.2:2379', '127.0.0.1:2379'], ['https://10.0.0.2:2379']],
  [secure, ELSEWHERE, ['0.0.0.0:2379'], ['https://10.0.0.2:2379']],
  [secure, ELSEWHERE, ['[::]:2379'], ['https://10.0.0.2:2379']],
  [secure, ELSEWHERE, ['api.example:2379'], ['https://api.example:2379']],
  [secure, NAMED, ['0.0.0.0:2379'], ['https://n2.example:2379']],
  [secure, IPV6, ['[::]:2379'], ['https://[fd00::2]:2379']],
  [secure, IPV6, ['0.0.0.0:2379'], []],
  [secure, LOOPBACK, ['0.0.0.0:2380'], ['https://10.0.0.1:2380']],
  [secure, { ...LOOPBACK, isHere: false }, ['0.0.0.0:2380'], []],
  // A lying node may send invalid addresses, or an empty one.
  [plain, HERE, ['127.0.0.1', 'http://127.0.0.1:1', '127.0.0.1:99999', ''], []],
  [plain, HERE, [], []],
  // A name that only looks like a loopback address would lead plain values to another machine.
  [plain, HERE, ['127.example:2379', '127.0.0.1.example:2379'], []],
])('for a client that reached %o, the URLs of %o at %j are %j', (reached, node, etcd, urls) => {
  expect(etcdClientUrlsOf({ ...node, etcd }, reached)).toEqual(urls);
});

test('each node reports only its own addresses, and the last ones of a stopped node are kept', async () => {
  const configuration = {
    members: ['n1', 'n2', 'n3'].map((id, at) => ({ id, address: `127.0.0.1:${7101 + at}` })),
  } as unknown as Configuration;
  let said: Readonly<Record<string, object>> = {
    n1: { etcd: ['127.0.0.1:1'] },
    n2: { etcd: ['127.0.0.1:2380'] },
    // A node of an earlier release, or without the API.
    n3: {},
  };
  const statusAll = () =>
    Promise.resolve(
      ['n1', 'n2', 'n3'].map((node) =>
        said[node] === undefined
          ? { node, ok: false, error: new Error('away') }
          : { node, ok: true, status: { node, appliedIndex: 0n, report: said[node] } },
      ),
    );
  const members = new EtcdMemberDirectory(
    { statusAll } as never,
    'n1',
    () => configuration,
    () => false,
  );
  members.setOwnAddresses(['127.0.0.1:2379']);
  const listed = async (): Promise<readonly (readonly string[])[]> =>
    (await members.list(plain)).map(({ clientUrls }) => clientUrls);
  expect(await members.list(plain)).toMatchObject([{ peerUrl: 'http://127.0.0.1:7101' }, {}, {}]);
  const all = [['http://127.0.0.1:2379'], ['http://127.0.0.1:2380'], []];
  expect(await listed()).toEqual(all);
  said = {};
  expect(await listed()).toEqual(all);
  said = { n2: {} };
  expect(await listed()).toEqual([['http://127.0.0.1:2379'], [], []]);
});
