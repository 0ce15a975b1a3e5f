/** L6: opens TCP connections. Every dial of a node, a client or a command comes through here. */
import { connect, isIP, type Socket } from 'node:net';
import { clearTimeout, setTimeout } from '../platform/clock.ts';
import { allowPendingHandshake } from '../platform/internals.ts';
import type { Address } from './address.ts';
import { resolveHost } from './lookup.ts';
import { startTls, type TlsDialOptions } from './tls/channel.ts';
import { DIALS_PAUSED, TlsDialBudget } from './tls/input/dial-budget.ts';

/**
 * A reachable server accepts a connection within this time. After that, a new attempt is more likely to succeed than
 * the old one.
 */
const CONNECT_TIMEOUT_MS = 5_000;
/** RFC 8305, 5: the head start of each address over the next one. */
const ATTEMPT_DELAY_MS = 250;
/** A faulty party's name may have thousands of addresses. */
const ADDRESSES_MAX = 16;
/** These errors say that this machine cannot use an address, and nothing about the other end. */
const LOCAL_ERRORS: readonly unknown[] = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL'];

export interface ConnectOptions {
  readonly tls: TlsDialOptions | null;
  readonly localAddress?: string | undefined;
  /** Cancels the dial. It does not affect a socket that was returned. */
  readonly signal: AbortSignal;
  /** Called when the host is resolved. The dial continues once the returned promise is fulfilled. */
  readonly resolved?: (addresses: readonly string[]) => Promise<void>;
  /** L2: a caller that dials a node repeatedly must pass the same budget each time. */
  readonly budget?: TlsDialBudget | undefined;
}

export interface DialedSocket {
  readonly socket: Socket;
  /** L2: must be called when the head of the HTTP response has arrived. Until then, TLS accepts only little input. */
  readonly expectData: () => void;
}

/** Resolves the host, and connects to it. With TLS, the returned socket has only begun its handshake. */
export async function connectTo(
  { host, port }: Address,
  options: ConnectOptions,
): Promise<DialedSocket> {
  const { tls, localAddress, signal, resolved, budget = new TlsDialBudget() } = options;
  const addresses = await resolveHost(host, signal);
  await resolved?.(addresses);
  if (tls !== null && budget.isPaused) throw new Error(DIALS_PAUSED);
  const open = (address: string): Socket => connect({ host: address, port, localAddress });
  const socket = await connectToFirst(interleaveFamilies(addresses), open, signal);
  if (tls === null) return { socket, expectData: () => undefined };
  const secure = startTls(tls, socket, host);
  const guard = budget.guard(socket, secure);
  return { socket: allowPendingHandshake(secure), expectData: () => guard.expectData() };
}

/** RFC 8305, 4: alternates between the families, and keeps the system's order within each. */
export function interleaveFamilies(addresses: readonly string[]): readonly string[] {
  const family = isIP(addresses[0] ?? '');
  const preferred = addresses.filter((address) => isIP(address) === family);
  const others = addresses.filter((address) => isIP(address) !== family);
  return addresses
    .flatMap((_, at) => [preferred[at] ?? [], others[at] ?? []].flat())
    .slice(0, ADDRESSES_MAX);
}

/**
 * Happy Eyeballs (RFC 8305): tries the next address when an attempt fails or is slow, and returns the first socket that
 * connects. Unlike in Node.js, a slow attempt continues, because its address may be the only one that works.
 */
export function connectToFirst(
  addresses: readonly string[],
  open: (address: string) => Socket,
  signal: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const untried = [...addresses];
    const attempts = new Set<Socket>();
    const errors: NodeJS.ErrnoException[] = [];
    let delay: NodeJS.Timeout | undefined;
    const finish = (result: Socket | Error): void => {
      clearTimeout(delay);
      signal.removeEventListener('abort', abort);
      for (const socket of attempts) if (socket !== result) socket.destroy();
      attempts.clear();
      if ('connecting' in result) resolve(result);
      else reject(result);
    };
    const abort = (): void => finish(new Error('the dial was canceled', { cause: signal.reason }));
    const tryNext = (): void => {
      clearTimeout(delay);
      const address = untried.shift();
      if (address === undefined) return;
      const socket = open(address);
      attempts.add(socket);
      socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(timeoutError()));
      socket.once('connect', () => finish(socket.setTimeout(0)));
      socket.on('error', (error) => {
        if (!attempts.delete(socket)) return;
        errors.push(error);
        if (untried.length > 0) tryNext();
        else if (attempts.size === 0) finish(errors.length === 1 ? error : combine(errors));
      });
      if (untried.length > 0) delay = setTimeout(tryNext, ATTEMPT_DELAY_MS);
    };
    signal.addEventListener('abort', abort);
    tryNext();
  });
}

/** Keeps all reasons, and takes its code from the first one that concerns the other end. */
function combine(errors: readonly NodeJS.ErrnoException[]): Error {
  const first = errors.find(({ code }) => !LOCAL_ERRORS.includes(code)) ?? errors[0];
  return Object.assign(new AggregateError(errors), { code: first?.code });
}

function timeoutError(): Error {
  return Object.assign(new Error('no answer'), { code: 'ETIMEDOUT' });
}
