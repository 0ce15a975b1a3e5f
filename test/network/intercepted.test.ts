/** L6: dials in a program whose packages supply their own HTTP agent, as global-agent, msw and nock do. */
import http from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import { fetchPublicFiles } from '../../src/network/public-files.ts';
import { once } from '../support/wait.ts';

const TLS_HANDSHAKE_BYTE = 22;

/** A server that records the first byte of each connection, and then ends it. */
async function openRecorder(): Promise<{ port: number; firstBytes: unknown[] }> {
  const firstBytes: unknown[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (data: Buffer) => {
      firstBytes.push(data[0]);
      socket.destroy();
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, firstBytes };
}

function forceAgent(agent = new http.Agent()): void {
  const { request } = http;
  const wrapped = (options: http.RequestOptions): unknown => request({ ...options, agent });
  vi.spyOn(http, 'request').mockImplementation(wrapped as typeof request);
}

function dial(port: number, isEncrypted: boolean) {
  let closed: (reason: string) => void = () => undefined;
  const reason = new Promise<string>((resolve) => (closed = resolve));
  const events = { opened: () => undefined, received: () => undefined, closed };
  return {
    reason,
    connection: createNodeTransport()(`127.0.0.1:${port}`, events, 'n1', isEncrypted),
  };
}

test('a dial with TLS bypasses the agent, and leaves it in place', async () => {
  const { port, firstBytes } = await openRecorder();
  forceAgent();
  await dial(port, true).reason;
  const signal = AbortSignal.timeout(60_000);
  await expect(fetchPublicFiles({ host: '127.0.0.1', port }, 'f', signal)).rejects.toThrow(
    'over TLS',
  );
  expect(firstBytes.slice(0, 2)).toEqual([TLS_HANDSHAKE_BYTE, TLS_HANDSHAKE_BYTE]);
  expect(vi.isMockFunction(http.request)).toBe(true);
});

test.each([
  ['ignores', false],
  ['also calls', true],
])(
  'if other code %s `createConnection`, nothing is sent, and the error says why',
  async (_, isCalled) => {
    const { port, firstBytes } = await openRecorder();
    const { prototype } = http.ClientRequest;
    const Request = prototype.constructor as typeof http.ClientRequest;
    onTestFinished(() => void (prototype.constructor = Request));
    prototype.constructor = function (options: http.RequestOptions) {
      // This dial goes to a port on which nothing listens.
      if (isCalled) options.createConnection?.({ host: '127.0.0.1', port: 1 }, () => undefined);
      return new Request({ ...options, agent: new http.Agent() });
    };
    expect(await dial(port, true).reason).toContain('intercepts node:http');
    expect(firstBytes).toEqual([]);
  },
);

test('a plain dial goes through the agent, and its timeout runs', async () => {
  const createConnection = vi.fn<() => undefined>();
  forceAgent(Object.assign(new http.Agent(), { createConnection }));
  const { connection } = dial((await openRecorder()).port, false);
  await expect.poll(() => connection.isWaiting).toBe(false);
  expect(createConnection).toHaveBeenCalledOnce();
  connection.close();
});
