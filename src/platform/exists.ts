/** Tests for files without blocking the thread. */
import { access } from 'node:fs';
import { errorCode } from './error-code.ts';

/** Like `existsSync`, which a running node must not call: a disk that hangs would freeze its whole program. */
export function exists(path: string): Promise<boolean> {
  return new Promise((resolve) => access(path, (error) => resolve(error === null)));
}

/** For `catch`: rethrows every error but that of a missing file. */
export function nullIfMissing(error: unknown): null {
  if (['ENOENT', 'ENOTDIR'].includes(errorCode(error))) return null;
  throw error;
}
