/** W20: tests that a server which stops answers the calls that it has accepted. */
import { Agent, request, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { encodeEtcdCommand } from '../../../src/etcd/machine/command.ts';
import { once } from '../../support/wait.ts';
import { toWire } from './etcd-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const STOPPED = { code: 14, details: 'etcdserver: server stopped' };

/** A server whose commands are not executed before `go` is called. */
async function held() {
  let go = (): void => undefined;
  const free = new Promise<void>((resolve) => (go = resolve));
  let begun = 0;
  const stage = await EtcdApiFixture.open(null, ({ propose }) => ({
    propose: (...command) => {
      begun++;
      return free.then(() => propose(...command));
    },
  }));
  /** Resolves when the server executes this many commands. */
  const hasBegun = async (count: number): Promise<void> => {
    await expect.poll(() => begun).toBe(count);
  };
  return { stage, go, hasBegun };
}

/** Posts JSON on a connection of the agent. */
async function post(stage: EtcdApiFixture, agent: Agent, path: string, body: object) {
  const options = { agent, method: 'POST' };
  const asked = request(`http://${stage.server.address}${path}`, options);
  asked.end(JSON.stringify(toWire(body)));
  const [answer] = (await once(asked, 'response')) as [IncomingMessage];
  return {
    status: answer.statusCode,
    connection: answer.headers.connection,
    text: await textOf(answer),
  };
}

test('W20: writes that are in flight are answered, over gRPC and HTTP/1', async () => {
  const { stage, go } = await held();
  await using _ = stage;
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  await post(stage, agent, '/v3/kv/range', { key: 'a' });
  const writes = [stage.put('a', '1'), post(stage, agent, '/v3/kv/put', { key: 'b' })] as const;
  const finished = stage.server.finish();
  setTimeout(go, 200);
  expect(await writes[0]).toHaveProperty('header');
  // A request that was already on its way finds the connection still open.
  expect(await writes[1]).toMatchObject({ status: 200, connection: 'close' });
  await finished;
  await expect.poll(() => stage.client.session.destroyed).toBe(true);
  await expect(post(stage, agent, '/v3/kv/put', { key: 'c' })).rejects.toThrow('ECONNREFUSED');
});

test('W20: connections that were opened before the shutdown may still send their requests', async () => {
  await using stage = await EtcdApiFixture.open();
  const open = (): Socket => connect(Number(stage.server.address.split(':').at(-1)), '127.0.0.1');
  const first = open();
  await once(first, 'connect');
  await stage.put('a', '1');
  // The kernel has accepted this connection, but the server has not.
  const second = open();
  await new Promise((resolve) => process.nextTick(resolve));
  const finished = stage.server.finish();
  await new Promise((resolve) => setTimeout(resolve, 50));
  for (const socket of [first, second]) {
    socket.write('GET /version HTTP/1.1\r\nhost: x\r\n\r\n');
    expect(await textOf(socket)).toMatch(/^HTTP\/1\.1 200 [^]*connection: close/u);
  }
  await finished;
});

test('W20: streams answer the requests that have arrived, and end as unavailable', async () => {
  const { stage, go } = await held();
  await using _ = stage;
  const open = (name: string, ...requests: readonly object[]) => {
    const stream = stage.stream(name);
    for (const one of requests) stream.send(one);
    return stream;
  };
  go();
  await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
  const watch = open('Watch', { create_request: { key: 'a' } });
  const health = open('Health.Watch', {});
  const leader = open('Observe', { name: 'e' });
  const renewals = open('LeaseKeepAlive', { ID: 1 });
  const single = open('LeaseKeepAlive', { ID: 1 });
  single.end();
  const lines = fetch(`http://${stage.server.address}/v3/watch`, {
    method: 'POST',
    body: JSON.stringify({ create_request: { key: 'YQ==' } }),
  }).then((answer) => answer.text());
  const socket = new WebSocket(`ws://${stage.server.address}/v3/watch`);
  await once(socket, 'open');
  socket.send('{"create_request":{"key":"YQ=="}}');
  const heard: string[] = [];
  socket.on('message', (data: Buffer) => void heard.push(data.toString()));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  expect(await watch.next()).toMatchObject({ created: true });

  const finished = stage.server.finish();
  renewals.send({ ID: 1 });
  expect(await watch.next()).toEqual(STOPPED);
  expect([await health.next(), await health.next()]).toEqual([{ status: 'SERVING' }, STOPPED]);
  expect(await leader.next()).toEqual(STOPPED);
  const renewed = expect.objectContaining({ TTL: '60' }) as unknown;
  expect([await renewals.next(), await renewals.next(), await renewals.next()]).toEqual([
    renewed,
    renewed,
    STOPPED,
  ]);
  expect([await single.next(), await single.next()]).toEqual([renewed, { code: 0, details: '' }]);
  const end = `{"error":{"error":"${STOPPED.details}","code":14,"message":"${STOPPED.details}","http_code":503}}`;
  expect((await lines).trim().split('\n').at(-1)).toBe(end);
  await closed;
  expect(heard.at(-1)).toBe(end);
  await finished;
});

/** The number of clients that hold or wait for the lock `l`. */
async function queued({ node }: EtcdApiFixture): Promise<number> {
  const keys = { isRange: true, start: Buffer.from('l'), end: Buffer.from('m') } as const;
  const page = { at: null, limit: 9, withValues: false, isCounting: true, resume: null };
  const answer = await node.ask({ type: 'range', keys, ...page });
  return answer.type === 'range' ? answer.count : 0;
}

test('W20: a lock is still granted to a client that waits for it', async () => {
  await using stage = await EtcdApiFixture.open();
  const first = (await stage.call('Lock', { name: 'l' })) as { readonly key: string };
  const second = stage.call('Lock', { name: 'l' });
  await expect.poll(() => queued(stage)).toBe(2);
  const finished = stage.server.finish();
  // The first client unlocks at another node.
  const keys = { isRange: false, key: Buffer.from(first.key) } as const;
  await stage.node.client.propose(encodeEtcdCommand({ type: 'delete-some', keys }));
  expect(await second).toHaveProperty('key');
  await finished;
});

// These two wait for seconds.
test.concurrent(
  'W20: a client that waits for too long gets an error, and leaves the queue',
  async () => {
    await using stage = await EtcdApiFixture.open();
    await stage.call('Lock', { name: 'l' });
    const second = stage.call('Lock', { name: 'l' });
    await expect.poll(() => queued(stage)).toBe(2);
    await stage.server.finish();
    expect(await second).toEqual(STOPPED);
    expect(await queued(stage)).toBe(1);
  },
);

test.concurrent('W20: a write that takes too long ends with an unknown outcome', async () => {
  const { stage, hasBegun } = await held();
  await using _ = stage;
  const agent = new Agent();
  const writes = [stage.put('a', '1'), post(stage, agent, '/v3/kv/put', { key: 'b' })] as const;
  await hasBegun(2);
  await stage.server.finish();
  expect(await writes[0]).toEqual(STOPPED);
  expect(await writes[1]).toMatchObject({ status: 504, connection: 'close' });
});
