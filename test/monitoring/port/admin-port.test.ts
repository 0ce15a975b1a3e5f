/** @module-tag long */
import { connect, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { DASHBOARD_HTML } from '../../../src/monitoring/port/document.ts';
import { limits } from '../../../src/base/limits.ts';
import type { ClusterOverview } from '../../../src/health/overview.ts';
import { once, until } from '../../support/wait.ts';
import { AdminPortFixture } from './admin-port-fixture.ts';

const LOST = { node3: { forMs: 41_000 }, node4: { forMs: 7_000 } };

test('the port reports whether the node is live and ready, and if not, why', async () => {
  await using stage = await new AdminPortFixture().start();
  expect(stage.log[0]).toMatch(
    /^admin-listening: .* at http:\/\/127\.0\.0\.1:\d+\/, for this machine$/u,
  );
  expect(await stage.get('/livez')).toMatchObject({ status: 200, text: 'live\n' });
  expect(await stage.get('/readyz')).toMatchObject({ status: 200, text: 'ready\n' });
  stage.node.said = { missing: LOST };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\n3 of 4 signatures are needed at index 812: node1 and node2 are up, node3 has been unreachable from node1 for 41 s, node4 has been unreachable from node1 for 7 s\n',
  );
  expect(await stage.get('/livez')).toMatchObject({ status: 200 });
});

test('a node without a link to the leader reports that, not that writes are impossible', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.said = { leader: 'node2', missing: { node2: { forMs: 9_000 } } };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\nthe node has no link to the leader, node2\n',
  );
  const { stalled, leader } = JSON.parse((await stage.get('/status')).text) as ClusterOverview;
  expect({ stalled, leader }).toEqual({ stalled: null, leader: 'node2' });
  expect((await stage.get('/metrics')).text).toMatch(/^tangaroa_has_leader\{.*\} 0$/mu);
});

test('W1: a node whose client is refused is not ready, and reports when its certificate expires', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.ownClient = { cutOff: 'node3 (refused)', certificateEndMs: 1_800_000_000_000 };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\nthe node cannot serve etcd clients, because other nodes refuse it: "node3 (refused)"\n',
  );
  expect((await stage.get('/metrics')).text).toMatch(
    /^tangaroa_certificate_end_timestamp_seconds\{owner="client",.*\} 1800000000$/mu,
  );
});

test('a node is not ready before all its ports are open', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.missing = () => ['the port for programs is not open'];
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe('not ready\nthe port for programs is not open\n');
});

test('K6: a node that downloads its state is not ready, and reports the progress', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.snapshots = { logFrom: 1, stable: null, fetching: { index: 5_120, percent: 45 } };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\nthe node is downloading the snapshot at entry 5,120 from its peers: 45 % done\n',
  );
});

test('a node that is far behind is not ready, but a single lying peer cannot make it seem so', async () => {
  await using stage = await new AdminPortFixture().start();
  const far = (node: string) => ({ node, accepted: 9_000, prepared: 9_000 });
  stage.node.said = { progress: [far('node2')] };
  await until(async () => (await stage.get('/status')).text.includes('"prepared":9000'));
  expect(await stage.get('/readyz')).toMatchObject({ status: 200 });
  stage.node.said = { progress: [far('node2'), far('node3')] };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\nthe node has 8,189 committed entries to apply\n',
  );
});

test('a node is not ready while even one entry stays unapplied, because entries may be large', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.said = {
    progress: ['node2', 'node3'].map((node) => ({ node, accepted: 812, prepared: 812 })),
  };
  await until(async () => (await stage.get('/readyz')).status === 503);
  expect((await stage.get('/readyz')).text).toBe(
    'not ready\nthe node has 1 committed entry to apply\n',
  );
});

test.for([
  [0, 'has not heard from the leader yet'],
  [1_331, 'has 520 committed entries to apply'],
] as const)(
  'a node that knows of the commit index %s is not ready',
  async ([knownCommitted, reason]) => {
    await using stage = await new AdminPortFixture().start();
    stage.node.said = { knownCommitted };
    await until(async () => (await stage.get('/readyz')).status === 503);
    expect((await stage.get('/readyz')).text).toBe(`not ready\nthe node ${reason}\n`);
  },
);

test('a node that is still opening is live, but not ready', async () => {
  await using stage = await new AdminPortFixture().start(false);
  expect(await stage.get('/livez')).toMatchObject({ status: 200 });
  expect(await stage.get('/readyz')).toMatchObject({
    status: 503,
    text: 'not ready\nthe node is checking its log and its state\n',
  });
  stage.admin.opening('entry 7 is missing');
  expect((await stage.get('/readyz')).text).toBe('not ready\nentry 7 is missing\n');
  expect(JSON.parse((await stage.get('/status')).text)).toMatchObject({ state: 'opening' });
  // Requests may also use the name in the node's files, or no name.
  const named = await stage.raw('GET /livez HTTP/1.1', 'Host: n1.example.org', 'Connection: close');
  expect(named).toBe('HTTP/1.1 200 OK');
  expect(await stage.raw('GET /livez HTTP/1.0')).toBe('HTTP/1.1 200 OK');
  const { text } = await stage.get('/metrics');
  expect(text).toContain('process_cpu_seconds_total');
  expect(text).not.toContain('tangaroa_term{');
});

test('the status has what the node knows of each member, and how old that is', async () => {
  await using stage = await new AdminPortFixture().start();
  stage.node.said = {
    progress: [{ node: 'node2', accepted: 800, prepared: 790 }],
    missing: { node4: { forMs: 7_000 } },
  };
  const read = async () => JSON.parse((await stage.get('/status')).text) as ClusterOverview;
  await until(async () => (await read()).members[3]?.state === 'silent');
  const { members, leader, reserve } = await read();
  expect({ leader, reserve }).toMatchObject({
    leader: 'node1',
    reserve: { mayStop: 0, mayLie: 0 },
  });
  expect(members).toMatchObject([
    { id: 'node1', accepted: 811, heardAgoMs: 0, fault: null },
    { id: 'node2', accepted: 800, prepared: 790, heardAgoMs: 20 },
    { id: 'node3', accepted: null },
    { id: 'node4', heardAgoMs: 7_000, fault: 'has been unreachable from node1 for 7 s' },
  ]);
});

test('answers may not be cached, framed or shared with other sites', async () => {
  await using stage = await new AdminPortFixture().start();
  for (const path of ['/livez', '/status', '/nothing']) {
    const { headers } = await stage.get(path);
    expect(headers.get('cache-control')).toBe('no-store');
    expect(headers.get('content-security-policy')).toContain("default-src 'none'");
    expect(headers.get('access-control-allow-origin')).toBeNull();
  }
  expect((await stage.get('/../../package.json')).status).toBe(404);
});

test('a port in use is an error that names it', async () => {
  await using stage = await new AdminPortFixture().start();
  const port = Number(new URL(stage.url).port);
  const second = new AdminPortFixture(port);
  await expect(second.start()).rejects.toMatchObject({
    code: 'address-in-use',
    message: `the admin port: 127.0.0.1:${port} is taken by another process`,
  });
  await second.admin.close();
});

test('the number of connections and the size of a request are limited', async () => {
  await using stage = await new AdminPortFixture().start();
  const { port } = new URL(stage.url);
  const large = { 'x-large': 'x'.repeat(limits.adminRequestBytesMax) };
  expect((await stage.get('/livez', large)).status).toBe(431);
  const sockets: Socket[] = [];
  let refused = 0;
  for (let count = 0; count < limits.adminConnectionsMax + 8; count++) {
    const socket = connect(Number(port), '127.0.0.1');
    socket.on('error', () => undefined).once('close', () => refused++);
    await once(socket, 'connect');
    sockets.push(socket);
  }
  // The connections of the requests above may still be open.
  await until(() => refused >= 8);
  for (const socket of sockets) socket.destroy();
  await until(async () => (await stage.get('/livez').catch(() => null))?.status === 200);
});

test('errors of the admin port are logged, and do not stop the node', async () => {
  const stage = new AdminPortFixture();
  stage.node.report = () => {
    throw new Error('no status');
  };
  await using running = await stage.start();
  expect(running.log).toContain('admin-port: no status');
  expect(await running.get('/readyz')).toMatchObject({ status: 503 });
});

test('the dashboard works below a path of a proxy, because all its links are relative', () => {
  expect(DASHBOARD_HTML).toMatch(/(?:href|src)="[a-z]/u);
  expect(DASHBOARD_HTML).not.toMatch(/(?:href|src)="\//u);
});
