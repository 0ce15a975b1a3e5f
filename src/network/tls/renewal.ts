/** Lets a long-running client reload its certificates without affecting its established links. */
import { errorText } from '../../base/text.ts';
import type { ClientDeps } from '../../client/ports.ts';
import type { ClientTls } from '../client-transport.ts';
import { certificateEndMs } from './credentials.ts';
import { DAY_MS, expiryWarning } from './expiry.ts';
import type { Logger } from '../../replica/ports.ts';

export interface ClientTlsReloader {
  /** Whether the client had TLS certificates when it started. */
  readonly isSecure: boolean;
  readonly deps: ClientDeps;
  /** Reloads the certificates for new links. If they are invalid, the current ones stay in use. */
  renew(): Promise<void>;
}

/**
 * `first` holds the current certificates, and `readTls` reloads them. `depsWith` creates the client's dependencies for
 * given certificates.
 */
export function createClientTlsReloader(
  first: ClientTls | undefined,
  readTls: () => Promise<ClientTls | undefined>,
  depsWith: (tls: ClientTls | undefined) => ClientDeps,
  log: Logger,
): ClientTlsReloader {
  const textOf = (tls: ClientTls | undefined): string =>
    [tls?.ca, tls?.cert, tls?.key].map((pem) => Buffer.from(pem ?? '').toString()).join('\n');
  let known = textOf(first);
  const deps = depsWith(first);
  let { transport } = deps;
  let warnedMs = -Infinity;
  let endMs = certificateEndMs(first);
  const warn = (): void => {
    const now = Date.now();
    const warning = endMs === null ? null : expiryWarning(endMs, now);
    if (endMs === null || warning === null || now - warnedMs < DAY_MS) return;
    warnedMs = now;
    const text = `the client's certificate ${warning}; docs/tls.md says how to renew it, without a restart`;
    log(endMs < now ? 'error' : 'warn', 'certificate-ends', text);
  };
  warn();
  return {
    isSecure: first !== undefined,
    deps: { ...deps, log, transport: (...dialed) => transport(...dialed) },
    renew: async () => {
      try {
        const tls = await readTls();
        const isNew = textOf(tls) !== known;
        if (isNew) endMs = certificateEndMs(tls);
        warn();
        if (!isNew) return;
        ({ transport } = depsWith(tls));
        known = textOf(tls);
        log('info', 'certificate-renewed', 'new links use the new certificates');
      } catch (error) {
        const reason = errorText(error);
        log('warn', 'certificate-refused', `the old certificates stay in use: ${reason}`);
      }
    },
  };
}
