/** Converts any failure of a call to the error that the caller gets. */
import { isError } from '../../../base/text.ts';
import { asEtcdError, EtcdError } from '../errors.ts';
import type { EtcdLogger } from '../ports.ts';

/** An unexpected error is a bug: it is logged, and the client gets only an internal error. */
export function toCallError(error: unknown, method: string, log: EtcdLogger): EtcdError {
  const known = asEtcdError(error);
  if (known !== null) return known;
  const text = isError(error) ? (error.stack ?? error.message) : String(error);
  log('error', 'etcd-call-failed', `${method}: ${text}`);
  return new EtcdError('INTERNAL', 'etcdserver: internal error: see the log of the node');
}
