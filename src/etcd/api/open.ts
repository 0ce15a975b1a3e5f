/** Opens the etcd API of a node. It can run in a thread of its own, as it has no global state. */
import type { Socket } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import { etcdError, type EtcdError } from './errors.ts';
import { GrpcCalls } from './grpc/calls.ts';
import { mayUse } from './lease/rights.ts';
import { LiveCalls } from './live-calls.ts';
import { loadMethods } from './messages/schema.ts';
import { Access, type RoleOf } from './net/access.ts';
import { Gateway } from './net/gateway.ts';
import { Http1 } from './net/http1.ts';
import { Http2 } from './net/http2.ts';
import { LeaderGuard } from './net/leader-guard.ts';
import { listen } from './net/listener.ts';
import { pagesOf } from './net/pages.ts';
import { WebSockets } from './net/web-sockets.ts';
import type { Place } from './ports.ts';
import { openServices, type ServiceOptions } from './services.ts';
import { REAL_TIME, within } from './state/times.ts';

/**
 * W20: how long a stopping server waits for calls in progress. Supervisors kill a process after ten seconds or more.
 */
const ANSWER_MS = 3_000;
/**
 * After it has ended the remaining calls, the server waits this long for them to clean up and flush their responses.
 */
const END_MS = 1_000;

/** A connection without a role is closed after this time. */
const STRANGER_MS = 2_000;

export interface ServerTls {
  /** Sets a server's certificate and the authorities of clients, now and whenever they change. */
  readonly secure: (server: TlsServer) => void;
  readonly roleOf: RoleOf;
  /** False if `roleOf` alone decides about certificates; default: true. */
  readonly hasAuthority?: boolean;
}

export interface EtcdServerOptions extends Omit<ServiceOptions, 'time'> {
  /** W14: all endpoints except loopback addresses must use TLS. */
  readonly listen: readonly Place[];
  readonly tls?: ServerTls | null;
}

export interface EtcdServer {
  /** `host:port` of each endpoint. Port 0 is replaced by the assigned port. */
  readonly addresses: readonly string[];
  /** Checks again which roles clients have. It ends the connections of clients whose role has changed or ended. */
  checkRoles(): void;
  /**
   * W20: stops accepting calls, and resolves when those in progress are answered. It ends them after `answerMs`. The
   * node and the client must keep running until then.
   */
  finish(answerMs?: number): Promise<void>;
  /** Ends all connections at once. The caller closes the node and the client. */
  close(): Promise<void>;
}

export async function openEtcdServer(options: EtcdServerOptions): Promise<EtcdServer> {
  const { node, client, cluster, own, ownRole, members, sealer, log, tls = null } = options;
  const inner = openServices({
    node,
    client,
    cluster,
    own,
    ownRole,
    members,
    sealer,
    log,
    time: REAL_TIME,
  });
  const { services, state, committed, pools } = inner;
  const methods = loadMethods();
  const access = new Access({
    ownRole,
    roleOf: tls?.roleOf ?? null,
    mayUseLease: (wanted, lease) => mayUse(lease, wanted, state),
  });
  const guard = new LeaderGuard(committed);
  const calls = new LiveCalls();
  const { hasAuthority = true } = tls ?? {};
  const gateway = new Gateway(methods, {
    services,
    access,
    guard,
    pools,
    calls,
    log,
    hasAuthority,
    pages: pagesOf({ state, node, own }),
  });
  const webSockets = new WebSockets({ services, access, guard, pools, calls, log, gateway });
  const grpc = new GrpcCalls(methods, { services, access, guard, pools, calls, log });
  const http1 = new Http1(gateway, webSockets);
  const http2 = new Http2({ grpc, gateway, log });
  const enter = (socket: Socket): void => {
    if (access.enter(socket) !== null || hasAuthority) return;
    // The connection stays open briefly, and its calls are denied. If it closed at once, clients would retry and report
    // a timeout.
    const timer = setTimeout(() => socket.destroy(), STRANGER_MS);
    socket.once('close', () => clearTimeout(timer));
    const text = `refused a program at ${socket.remoteAddress}: no listed key of a client has signed its certificate`;
    log('info', 'etcd-program-refused', text);
  };
  try {
    const listener = await listen(
      { places: options.listen, secure: tls?.secure ?? null, hasAuthority },
      { http1, http2, enter, log },
    );
    inner.start();
    return {
      addresses: listener.addresses,
      checkRoles: () => access.recheck(),
      finish: async (answerMs = ANSWER_MS) => {
        calls.stop();
        const done = listener.leave().then(() => calls.idle());
        const late = (): EtcdError => etcdError('timed-out');
        const wait = (ms: number): Promise<void> =>
          within(REAL_TIME, ms, done, late).catch(() => undefined);
        await wait(answerMs);
        calls.end();
        await wait(END_MS);
      },
      close: async () => {
        calls.end();
        await listener.close();
        inner.close();
      },
    };
  } catch (error) {
    inner.close();
    throw error;
  }
}
