/**
 * L6: resolves host names. Only the system's resolver (`getaddrinfo`) knows /etc/hosts, search domains and the other
 * sources of names. But its calls cannot be canceled, and Node.js runs only two at a time. Each party controls its own
 * name servers, so its name must not take the others' turns.
 */
import dns, { type LookupAllOptions } from 'node:dns';
import { isIP } from 'node:net';
import process from 'node:process';
import { clearInterval, monotonicMs, setInterval } from '../platform/clock.ts';
import { errorCode } from '../platform/error-code.ts';

/** How long a dial waits for the lookup before it takes the last good addresses. */
const FRESH_WAIT_MS = 250;
const SLOW_MS = 1_000;
/** Longer than a direct query, which gives each of three name servers `SLOW_MS`. */
const DIRECT_QUERY_PAUSE_MS = 5_000;

const IPV6_LINK_LOCAL = /^fe[89ab][\da-f]:/iu;

interface HostName {
  readonly host: string;
  readonly waiters: Set<(error?: Error) => void>;
  addresses: readonly string[];
  /** The results of direct queries since the last good lookup. */
  direct: readonly string[];
  nextDirectMs: number;
  /** Whether the last lookup failed or was slow. */
  isSuspect: boolean;
}

export class NameResolver {
  readonly #isNative: () => boolean;
  /** Only configurations and operators supply names, so there are few. */
  readonly #names = new Map<string, HostName>();
  readonly #queued = new Set<HostName>();
  readonly #running = new Set<HostName>();

  /** `isNative` is false if the program has replaced `dns.lookup`. Its function then has no limit and no substitute. */
  constructor(isNative = (): boolean => String(dns.lookup).includes('cares.getaddrinfo')) {
    this.#isNative = isNative;
  }

  /**
   * Whether only a direct query has found the host, while its lookup goes on. /etc/hosts or split DNS may then give it
   * other addresses, so a failed dial says nothing about the node.
   */
  isGuessed(host: string): boolean {
    const name = this.#names.get(host);
    if (name === undefined || name.addresses.length > 0 || name.direct.length === 0) return false;
    return this.#isPending(name);
  }

  #isPending(name: HostName): boolean {
    return this.#queued.has(name) || this.#running.has(name);
  }

  /** Returns the distinct addresses to dial, at least one. @throws the error of `dns.lookup`, or of `signal` */
  async resolve(host: string, signal?: AbortSignal, mayGuess = true): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    signal?.throwIfAborted();
    const name = this.#request(host);
    return new Promise((resolve, reject) => {
      const settle = (error?: Error): void => {
        const found = [...new Set([...name.addresses, ...name.direct])];
        if (found.length > 0 && (mayGuess || !this.isGuessed(host))) resolve(found);
        else if (error !== undefined) reject(error);
        else return void this.#queryDirectly(name);
        clearInterval(timer);
        name.waiters.delete(settle);
        signal?.removeEventListener('abort', abort);
      };
      const abort = (): void => settle(signal?.reason as Error);
      const timer = setInterval(() => settle(), FRESH_WAIT_MS);
      signal?.addEventListener('abort', abort);
      name.waiters.add(settle);
    });
  }

  #request(host: string): HostName {
    const empty = { addresses: [], direct: [], nextDirectMs: 0, isSuspect: false };
    const name = this.#names.get(host) ?? { host, waiters: new Set(), ...empty };
    this.#names.set(host, name);
    if (this.#isPending(name)) void this.#queryDirectly(name);
    else {
      name.nextDirectMs = monotonicMs() + SLOW_MS;
      this.#queued.add(name);
    }
    this.#startQueued();
    return name;
  }

  /** Lookups queue here and not in Node.js, where they would seem slow, and could not be dropped at an exit. */
  #startQueued(): void {
    // Node.js gives lookups half of its threads. Of a larger pool, this leaves some to the program's own.
    const threads = Number(process.env['UV_THREADPOOL_SIZE']) || 0;
    const slots = this.#isNative() ? Math.max(2, threads / 4) : Infinity;
    for (const name of this.#queued) {
      if (this.#running.size >= slots) return;
      if (!name.isSuspect || ![...this.#running].some(({ isSuspect }) => isSuspect))
        void this.#run(name);
    }
  }

  async #run(name: HostName): Promise<void> {
    this.#queued.delete(name);
    this.#running.add(name);
    const startMs = monotonicMs();
    let failure: Error | undefined;
    try {
      // Like Node.js, this skips a family of which this machine has no address. Windows does so without the hint.
      const hints = process.platform === 'win32' ? 0 : dns.ADDRCONFIG;
      name.addresses = await lookUp(name.host, { hints });
    } catch (error) {
      failure = error as Error;
      if (errorCode(error) === 'ENOTFOUND') name.addresses = [];
    }
    if (failure === undefined || errorCode(failure) === 'ENOTFOUND') name.direct = [];
    name.isSuspect = failure !== undefined || monotonicMs() - startMs >= SLOW_MS;
    this.#running.delete(name);
    for (const settle of name.waiters) settle(failure);
    // Each lookup can delay an exit, so the queue advances only while a dial waits.
    if ([...this.#queued].some(({ waiters }) => waiters.size > 0)) this.#startQueued();
  }

  /**
   * Asks the name servers without a thread if the lookup is late, because two names can hold both threads, over TCP
   * even without a timeout. This knows neither /etc/hosts nor search domains, so its results rank last.
   */
  async #queryDirectly(name: HostName): Promise<void> {
    if (monotonicMs() < name.nextDirectMs || !this.#isNative()) return;
    name.nextDirectMs = monotonicMs() + DIRECT_QUERY_PAUSE_MS;
    const servers = new dns.promises.Resolver({ timeout: SLOW_MS, tries: 1 });
    const answers = await Promise.allSettled([
      servers.resolve4(name.host),
      servers.resolve6(name.host),
    ]);
    const found = answers.flatMap((answer) => ('value' in answer ? answer.value : []));
    // An answer that comes after the lookup's own must not outlive it.
    if (found.length > 0 && this.#isPending(name)) name.direct = found;
  }
}

async function lookUp(host: string, options: Partial<LookupAllOptions>): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  const found = await new Promise<dns.LookupAddress[]>((resolve, reject) =>
    dns.lookup(host, { ...options, all: true }, (error, all) =>
      error ? reject(error) : resolve(all),
    ),
  );
  if (found.length > 0) return [...new Set(found.map(({ address }) => address))];
  throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
}

const resolver = new NameResolver();

/** `NameResolver.resolve`, with one queue for all nodes and clients of this thread. */
export function resolveHost(host: string, signal?: AbortSignal): Promise<readonly string[]> {
  return resolver.resolve(host, signal);
}

/** Like `resolveHost`, but waits for the system's resolver instead of a guess. */
export function resolveHostWithoutGuess(
  host: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  return resolver.resolve(host, signal, false);
}

export function isHostGuessed(host: string): boolean {
  return resolver.isGuessed(host);
}

/** The address on which current releases of Node.js would listen. A link-local one is useless without its zone. */
export async function resolveListenHost(host: string): Promise<string> {
  const addresses = await lookUp(host, {});
  return addresses.find((address) => !IPV6_LINK_LOCAL.test(address)) ?? addresses[0] ?? host;
}

/** All addresses on which to listen for `host`, IPv4 first. */
export function resolveListenHosts(host: string): Promise<readonly string[]> {
  return lookUp(host, { order: 'ipv4first' });
}
