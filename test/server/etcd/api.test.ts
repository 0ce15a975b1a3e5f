import { expect, test } from 'vitest';
import { openEtcdApi } from '../../../src/server/etcd/api.ts';

test.for([
  ['is not added yet', 'n2'],
  ['was removed in an epoch that the log has not reached', 'n1'],
])('the etcd API stays closed, and names its client, if that %s', async ([, listedInLog]) => {
  const codes: string[] = [];
  const parts = {
    epochs: { configuration: { clients: [{ name: listedInLog }] } },
    knownEpochs: { configuration: { clients: [{ name: 'n2' }] } },
    data: { self: 'n1', genesis: { document: { service: 'etcd' } } },
    progress: { watch: () => () => undefined },
    links: {},
    serveAt: () => undefined,
    setMaintains: () => undefined,
    setLacksClient: () => undefined,
  } as unknown as Parameters<typeof openEtcdApi>[1];
  const api = await openEtcdApi([{ host: '127.0.0.1', port: 0 }], parts, (_, code) =>
    codes.push(code),
  );
  expect(api.missing).toEqual([expect.stringContaining('the client n1 is added')]);
  expect(codes).toEqual(['etcd-closed']);
  await api.close();
});
