/**
 * Starts the thread of the etcd API. It inherits the flags of Node.js, and so the program's preloaded modules. With
 * flags of its own, it would escape the permission model, and lose loaders and probes.
 */
import { Worker } from 'node:worker_threads';
import { errorText, isError } from '../../base/text.ts';
import { errorCode } from '../../platform/error-code.ts';
import type { EtcdThreadOptions } from './messages.ts';

export function startEtcdThread(workerData: EtcdThreadOptions): Worker {
  // Under `--input-type`, Node.js refuses a file as the entry point, but not as an import.
  const entry = `import ${JSON.stringify(new URL('thread.js', import.meta.url))};`;
  return new Worker(new URL(`data:text/javascript,${encodeURIComponent(entry)}`), { workerData });
}

/** For a failure that names none of the API's own addresses. */
export function explainThreadFailure(error: unknown): unknown {
  if (isError(error) && errorCode(error) === 'EADDRINUSE')
    error.message = `${errorText(error)}. A preloaded module also runs in the thread of the etcd API: let it listen only if isMainThread is true`;
  return error;
}
