/** The HTTP ports of a node and a gateway on loopback, and what their callers hold there. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type ConnectionOptions } from 'node:tls';
import { onTestFinished, vi } from 'vitest';
import type { Role } from '../../../src/base/role.ts';
import { SharedBudget } from '../../../src/base/shared-budget.ts';
import { ActiveCalls } from '../../../src/etcd/api/active-calls.ts';
import type { EtcdServerTlsOptions } from '../../../src/etcd/api/open.ts';
import { MemoryPool } from '../../../src/etcd/api/pool.ts';
import { WatchHub } from '../../../src/etcd/api/watch/hub.ts';
import { EtcdApiFixture } from '../../etcd/api/api-fixture.ts';
import { makeGatewayNode } from '../../etcd/gateway/voters.ts';
import { AdminPortFixture } from '../../monitoring/port/admin-port-fixture.ts';
import { within } from '../../support/wait.ts';
import { TestCertificates } from '../certificates.ts';
import { http1Request } from './requests.ts';

/** `authority` and `encrypted` are the etcd API over TLS, with and without a certificate authority. */
export const PORT_KINDS = ['admin', 'loopback', 'gateway', 'authority', 'encrypted'] as const;
export type PortKind = (typeof PORT_KINDS)[number];

/** `unlisted` has the certificate of no client, `anonymous` has none, and `plain` does not speak TLS. */
export const IDENTITIES = ['writer', 'reader', 'unlisted', 'anonymous', 'plain'] as const;
export type Identity = (typeof IDENTITIES)[number];
const ROLES: Readonly<Record<string, Role>> = { writer: 'writer', reader: 'reader:public/' };

export interface TestConnection {
  readonly tcp: Socket;
  /** The TLS socket, or `tcp` itself. */
  readonly stream: Socket;
}

export interface TestPort {
  readonly isSecure: boolean;
  /** A request of an honest caller. */
  readonly request: Buffer;
  dial(identity?: Identity, localAddress?: string): TestConnection;
}

const ignore = (): void => undefined;

async function makeTls(hasAuthority: boolean) {
  await using certificates = await TestCertificates.make();
  const ca = certificates.root.certificate;
  const credentialsOf = async (owner: string) => {
    const { certificate: cert, key } = await certificates.holder(owner);
    return { ca, cert, key };
  };
  const own = await credentialsOf('node/n2');
  const server: EtcdServerTlsOptions = {
    hasAuthority,
    secure: (tls) => tls.setSecureContext(own),
    roleOf: ({ subjectAltName = '' }) =>
      ROLES[/client\/(\w+)/u.exec(subjectAltName)?.[1] ?? ''] ?? null,
  };
  const clients = new Map<Identity, ConnectionOptions>([['anonymous', { ca }]]);
  for (const name of ['writer', 'reader', 'unlisted'] as const)
    clients.set(name, {
      secureContext: createSecureContext(await credentialsOf(`client/${name}`)),
    });
  return { server, clients };
}

async function listen(kind: PortKind, tls: EtcdServerTlsOptions | null): Promise<string> {
  if (kind === 'admin') {
    const stage = await new AdminPortFixture().start();
    onTestFinished(() => stage.admin.close());
    // This makes `/history` as long as that of a node that has run for a while.
    stage.admin.events.publish({ type: 'term', text: 'x'.repeat(100_000), detail: {} }, 1);
    return stage.url;
  }
  const stage = await EtcdApiFixture.open(
    tls,
    undefined,
    kind === 'gateway' ? makeGatewayNode : undefined,
  );
  onTestFinished(() => stage.server.close());
  stage.client.close();
  return stage.server.address;
}

/** Opens a port until the test ends. */
export async function openPort(kind: PortKind): Promise<TestPort> {
  const tls =
    kind === 'authority' || kind === 'encrypted' ? await makeTls(kind === 'authority') : null;
  const port = Number((await listen(kind, tls?.server ?? null)).split(':').at(-1));
  const dialed: Socket[] = [];
  onTestFinished(() => {
    for (const socket of dialed) socket.destroy();
  });
  return {
    isSecure: tls !== null,
    request: http1Request(
      kind === 'admin' ? { path: '/livez' } : { path: '/v3/kv/put', message: { key: 'public/a' } },
    ),
    dial: (identity = 'writer', localAddress = '127.0.0.1') => {
      const tcp = connect({ host: '127.0.0.1', port, localAddress }).on('error', ignore);
      dialed.push(tcp);
      const options = tls?.clients.get(identity);
      if (options === undefined) return { tcp, stream: tcp };
      const stream = connectTls({ ...options, socket: tcp, checkServerIdentity: () => undefined });
      return { tcp, stream: stream.on('error', ignore) };
    },
  };
}

/** Sends HTTP/1 requests. Returns the statuses of `count` answers, or of fewer if the connection closes. */
export function exchange(
  { stream }: TestConnection,
  requests: Buffer,
  count = 1,
): Promise<number[]> {
  const answered = new Promise<number[]>((resolve) => {
    const statuses: number[] = [];
    let rest = '';
    const finish = (): void => {
      stream.off('data', read).off('close', finish);
      resolve(statuses);
    };
    const read = (chunk: Buffer): void => {
      const text = rest + chunk.toString('latin1');
      for (const [, status] of text.matchAll(/HTTP\/1\.1 (\d{3})/gu)) statuses.push(Number(status));
      rest = text.slice(1 - 'HTTP/1.1 200'.length);
      if (statuses.length >= count) finish();
    };
    if (stream.destroyed) finish();
    else stream.on('data', read).on('close', finish).write(requests);
  });
  return within(answered, `${count} answers`);
}

export const NOTHING_HELD = { sockets: 0, calls: 0, watches: 0, poolBytes: 0, budgets: 0 };

/** Returns a function that counts what all servers of this process have handed out since now, and not got back. */
export function observeHoldings(): () => typeof NOTHING_HELD {
  const sockets: Socket[] = [];
  const onSocket = (message: unknown): void =>
    void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', onSocket);
  onTestFinished(() => void unsubscribe('net.server.socket', onSocket));
  const entered = vi.spyOn(ActiveCalls.prototype, 'enter').mock;
  const left = vi.spyOn(ActiveCalls.prototype, 'leave').mock;
  const watches = vi.spyOn(WatchHub.prototype, 'add').mock;
  const pools = vi.spyOn(MemoryPool.prototype, 'open').mock;
  const budgets = vi.spyOn(SharedBudget.prototype, 'charge').mock;
  const usedBy = (owners: readonly unknown[]): number =>
    [...new Set(owners as { usedBytes: number }[])].reduce(
      (sum, { usedBytes }) => sum + usedBytes,
      0,
    );
  return () => ({
    sockets: sockets.filter(({ destroyed }) => !destroyed).length,
    calls: entered.results.filter(({ type }) => type === 'return').length - left.calls.length,
    // W22: the server's own watch of a lock outlives its calls.
    watches: watches.calls.filter(([watch]) => !watch.isOver && watch.onWrites === null).length,
    poolBytes: usedBy(pools.contexts),
    budgets: usedBy(budgets.contexts),
  });
}
