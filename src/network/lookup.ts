/**
 * L6: resolves host names in a child process.
 *
 * Only the system's resolver (`getaddrinfo`) knows /etc/hosts, search domains and the other sources of names. But its
 * calls cannot be canceled, Node.js runs only two at a time, and a process cannot exit during one. Each party controls
 * its own name servers, so it could block all lookups of this process. A child process has its own threads, and can be
 * killed.
 */
import type { ChildProcess } from 'node:child_process';
import dns, { type LookupAllOptions } from 'node:dns';
import { isIP } from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { limits } from '../base/limits.ts';
import { errorCode } from '../platform/error-code.ts';

/**
 * Each child is killed after this time, which ends the lookups that hang. Those that began in the second half of its
 * life start again in the next child.
 */
const CHILD_LIFETIME_MS = 60_000;

/** A child that has answered nothing after this time may hang at its start. */
const CHILD_START_MS = 1_000;

/** Node.js lets lookups use half of the threads. That is more than the names of f voters can block. */
const CHILD_THREADS: number = limits.votersMax;

/** The child kills itself when its parent has gone, because an ordinary exit would wait for its lookups. */
const CHILD_PROGRAM = `
process.title = 'tangaroa-lookup';
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.on('message', ({ key, host, options }) =>
  require('node:dns').lookup(host, options, (error, found) =>
    process.send({ key, code: error?.code, found }, () => {})));`;

/** The signals with which users and supervisors end processes. Any other end shows that a child cannot work here. */
const KILL_SIGNALS: readonly (string | null)[] = ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGKILL'];

const IPV6_LINK_LOCAL = /^fe[89ab][\da-f]:/iu;

interface LookupAnswer {
  readonly key: string;
  readonly code?: string | undefined;
  readonly found?: readonly { readonly address: string }[];
}

interface Lookup {
  readonly query: {
    readonly key: string;
    readonly host: string;
    readonly options: LookupAllOptions;
  };
  readonly sinceMs: number;
  readonly waiters: Set<(answer: LookupAnswer) => void>;
}

export interface LookupOptions extends Pick<LookupAllOptions, 'hints' | 'order'> {
  /** Ends the wait. The lookup continues for other callers, but no longer keeps this process alive. */
  readonly signal?: AbortSignal | undefined;
}

export class NameResolver {
  readonly #spawn: () => ChildProcess | null;
  /** The running lookups. Callers share them, so that a name occupies only one thread. */
  readonly #lookups = new Map<string, Lookup>();
  #child: { readonly process: ChildProcess; readonly expiry: NodeJS.Timeout } | null = null;
  /** When a child last failed. Without a pause after that, each dial would start one that crashes. */
  #failedMs = -Infinity;

  /** `spawn` returns null where no child can run. Names are then resolved in this process. */
  constructor(spawn: () => ChildProcess | null = spawnLookupProcess) {
    this.#spawn = spawn;
  }

  /** Returns the distinct addresses of a host, at least one. @throws an error like those of `dns.lookup` */
  async resolve(host: string, options: LookupOptions = {}): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const { signal, hints = 0, order = dns.getDefaultResultOrder() } = options;
    signal?.throwIfAborted();
    const key = `${host} ${hints} ${order}`;
    const lookup = this.#lookups.get(key) ?? {
      query: { key, host, options: { all: true, hints, order } },
      sinceMs: performance.now(),
      waiters: new Set(),
    };
    const answer = this.#wait(lookup, signal);
    if (!this.#lookups.has(key)) this.#start(lookup);
    this.#holdProcess();
    const { code = 'ENOTFOUND', found = [] } = await answer;
    if (found.length > 0) return [...new Set(found.map(({ address }) => address))];
    const error = new Error(`getaddrinfo ${code} ${host}`);
    throw Object.assign(error, { code, syscall: 'getaddrinfo', hostname: host });
  }

  #wait({ waiters }: Lookup, signal: AbortSignal | undefined): Promise<LookupAnswer> {
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        waiters.delete(answer);
        this.#holdProcess();
        reject(signal?.reason as Error);
      };
      const answer = (result: LookupAnswer): void => {
        signal?.removeEventListener('abort', abort);
        resolve(result);
      };
      signal?.addEventListener('abort', abort, { once: true });
      waiters.add(answer);
    });
  }

  /** Keeps this process alive exactly while a caller waits. */
  #holdProcess(): void {
    const isAwaited = [...this.#lookups.values()].some(({ waiters }) => waiters.size > 0);
    this.#child?.expiry[isAwaited ? 'ref' : 'unref']();
  }

  #start(lookup: Lookup): void {
    const { query } = lookup;
    this.#lookups.set(query.key, lookup);
    const child = needsChild(query.host) ? (this.#child?.process ?? this.#startChild()) : null;
    if (child === null) this.#resolveHere(lookup);
    // If the child has ended, its `exit` event deals with the lookup.
    else child.send(query, () => undefined);
  }

  #resolveHere({ query: { key, host, options } }: Lookup): void {
    try {
      dns.lookup(host, options, (error, found) => this.#finish({ key, code: error?.code, found }));
    } catch (error) {
      this.#finish({ key, code: errorCode(error) });
    }
  }

  #finish(answer: LookupAnswer): void {
    for (const waiter of this.#lookups.get(answer.key)?.waiters ?? []) waiter(answer);
    this.#lookups.delete(answer.key);
    this.#holdProcess();
  }

  #startChild(): ChildProcess | null {
    const child = performance.now() - this.#failedMs < CHILD_LIFETIME_MS ? null : this.#spawn();
    if (child === null) return null;
    const onEnd = (_: unknown, signal: string | null = null): void => {
      if (this.#child?.process !== child) return;
      const wasKilled = KILL_SIGNALS.includes(signal);
      if (!wasKilled) this.#failedMs = performance.now();
      for (const lookup of this.#stopChild())
        if (wasKilled) this.#fail(lookup);
        else this.#resolveHere(lookup);
    };
    child.on('error', onEnd).on('exit', onEnd);
    const check = setTimeout(() => {
      if (this.#child?.process === child && this.#isOutOfThreads()) onEnd(null);
    }, CHILD_START_MS).unref();
    child.once('message', () => clearTimeout(check));
    child.on('message', (answer: LookupAnswer) => this.#finish(answer));
    child.unref();
    child.channel?.unref();
    this.#child = { process: child, expiry: setTimeout(() => this.#expire(), CHILD_LIFETIME_MS) };
    process.on('beforeExit', this.#beforeExit);
    return child;
  }

  /**
   * Node.js hangs at its start if it reaches a limit on threads. No other process can start then, which tells this case
   * from a busy machine or a slow name server.
   */
  #isOutOfThreads(): boolean {
    const probe = this.#spawn();
    probe?.kill('SIGKILL');
    return probe === null;
  }

  #expire(): void {
    for (const lookup of this.#stopChild())
      if (performance.now() - lookup.sinceMs >= CHILD_LIFETIME_MS / 2) this.#fail(lookup);
      else this.#start(lookup);
    this.#holdProcess();
  }

  /** Reaps the child. As an orphan it would stay a zombie in a container whose first process reaps none. */
  readonly #beforeExit = (): void => {
    for (const lookup of this.#stopChild()) this.#fail(lookup);
  };

  #fail({ query: { key } }: Lookup): void {
    this.#finish({ key, code: 'EAI_AGAIN' });
  }

  /** Kills the child, and returns the unfinished lookups. */
  #stopChild(): readonly Lookup[] {
    process.off('beforeExit', this.#beforeExit);
    clearTimeout(this.#child?.expiry);
    this.#child?.process.ref();
    this.#child?.process.kill('SIGKILL');
    this.#child = null;
    return [...this.#lookups.values()];
  }
}

/**
 * No name server is asked for localhost (RFC 6761). A program that has replaced `dns.lookup` expects its own function to
 * be called. And proxychains invents addresses that hold only in the process that asked for them.
 */
function needsChild(host: string): boolean {
  if (host === 'localhost' || 'PROXYCHAINS_CONF_FILE' in process.env) return false;
  return String(dns.lookup).includes('cares.getaddrinfo');
}

export function spawnLookupProcess(): ChildProcess | null {
  const { execPath } = process;
  // In Electron or a single executable application, this path would start the application again.
  if (!/^node(?:js)?[\d.-]*(?:\.exe)?$/iu.test(path.basename(execPath))) return null;
  // The resolver's variables, such as RES_OPTIONS, are passed on. Those of Node.js could load an agent or a debugger.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_'));
  try {
    // Loaded on demand, because most commands dial IP addresses.
    const { spawn } = process.getBuiltinModule('node:child_process');
    const child = spawn(execPath, ['--eval', CHILD_PROGRAM], {
      cwd: path.dirname(execPath),
      env: { ...Object.fromEntries(inherited), UV_THREADPOOL_SIZE: String(CHILD_THREADS) },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      windowsHide: true,
    });
    // The system may have no process or file descriptor left. The missing process id reports that before the event.
    child.on('error', () => undefined);
    return child.pid === undefined ? null : child;
  } catch {
    // The permission model of Node.js forbids child processes.
    return null;
  }
}

const resolver = new NameResolver();

/** `NameResolver.resolve`, with one child for all nodes and clients of this thread. */
export function resolveHost(host: string, options?: LookupOptions): Promise<readonly string[]> {
  return resolver.resolve(host, options);
}

/** The address on which current releases of Node.js would listen. A link-local one is useless without its zone. */
export async function resolveListenHost(host: string): Promise<string> {
  const addresses = await resolveHost(host);
  return addresses.find((address) => !IPV6_LINK_LOCAL.test(address)) ?? addresses[0] ?? host;
}

/** All addresses on which to listen for `host`, IPv4 first. */
export function resolveListenHosts(host: string): Promise<readonly string[]> {
  return resolveHost(host, { order: 'ipv4first' });
}
