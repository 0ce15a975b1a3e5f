/**
 * Credentials that are reloaded when their files change. A new certificate needs no restart, and an invalid one is
 * ignored. Existing links are not affected.
 */
import { messageOf } from '../../base/text.ts';
import type { Clock, Log } from '../../replica/ports.ts';
import { readCredentials, TlsError } from './credentials.ts';
import type { Credentials, TlsFiles } from './credentials.ts';
import { DAY_MS, dayOf, faultOf, isValidAt } from './ending.ts';
import type { Owner } from './owner.ts';

export interface LiveCredentialsDeps {
  readonly log: Log;
  readonly clock: Clock;
  /** Called before the files are read. Makes a new certificate if it is time for one. */
  readonly renew: () => Promise<void>;
}

export class LiveCredentials {
  readonly #files: TlsFiles;
  /** The present owner. Its address may change while the node runs. */
  readonly #ownerNow: () => Owner;
  readonly #deps: LiveCredentialsDeps;
  readonly #listeners = new Set<(credentials: Credentials) => void>();
  current: Credentials;
  /**
   * The problem that the last check found. It is reported only if the next check finds it again, because a file may be
   * in the middle of a change.
   */
  #problem: string | null = null;
  #told: string | null = null;
  #warnedMs = -Infinity;

  private constructor(
    files: TlsFiles,
    ownerNow: () => Owner,
    deps: LiveCredentialsDeps,
    current: Credentials,
  ) {
    this.#files = files;
    this.#ownerNow = ownerNow;
    this.#deps = deps;
    this.current = current;
    this.#warn();
  }

  /** @throws TlsError */
  static async open(
    files: TlsFiles,
    ownerNow: () => Owner,
    deps: LiveCredentialsDeps,
  ): Promise<LiveCredentials> {
    return new LiveCredentials(files, ownerNow, deps, await readCredentials(files, ownerNow()));
  }

  /** The file with this node's certificate. */
  get path(): string {
    return this.#files.own?.cert ?? '';
  }

  onChange(listener: (credentials: Credentials) => void): void {
    this.#listeners.add(listener);
  }

  /** Called every few seconds. */
  async check(): Promise<void> {
    try {
      await this.#deps.renew();
      this.#take(await readCredentials(this.#files, this.#ownerNow(), this.current));
      this.#problem = this.#told = null;
    } catch (error) {
      this.#complain(messageOf(error));
    }
    this.#warn();
  }

  #take(next: Credentials): void {
    if (next === this.current) return;
    if (!isValidAt(this.#nowMs(), next))
      throw new TlsError(
        'certificate-invalid',
        this.path,
        `the certificate ${faultOf(next, this.#nowMs())}`,
      );
    this.current = next;
    this.#warnedMs = -Infinity;
    const text = `new certificates are in use, until ${dayOf(next.endMs)}`;
    this.#deps.log('info', 'certificate-loaded', text);
    for (const listener of this.#listeners) listener(next);
  }

  #complain(problem: string): void {
    if (problem === this.#problem && problem !== this.#told) {
      this.#told = problem;
      const text = `${problem}. This node continues with its previous certificates`;
      this.#deps.log('error', 'certificate-refused', text);
    }
    this.#problem = problem;
  }

  #warn(): void {
    const now = this.#nowMs();
    const fault = faultOf(this.current, now);
    if (fault === null || now - this.#warnedMs < DAY_MS) return;
    this.#warnedMs = now;
    const text = `this node's certificate ${fault}; docs/tls.md says how to renew it, without a restart`;
    this.#deps.log(isValidAt(now, this.current) ? 'warn' : 'error', 'certificate-ends', text);
  }

  #nowMs(): number {
    return this.#deps.clock.now().wallMs;
  }
}
