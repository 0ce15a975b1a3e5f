import { existsSync, statSync } from 'node:fs';
import { holdsSecretKey, mayBeBareSecret, PATH_WANTED } from '../base/secret-text.ts';
import { errorCode } from './error-code.ts';

/**
 * Whether `given` is the text of a key, although it should name something that exists. A hash looks like a bare secret,
 * so such a name counts only if `location` does not exist.
 */
export function isSecretInPlaceOfPath(given: string, location: string = given): boolean {
  return holdsSecretKey(given) || (mayBeBareSecret(given) && !existsSync(location));
}

/**
 * Why the file of a key or certificate cannot be found; null if it exists. The text omits the path, because no pattern
 * recognizes every secret that may stand in its place.
 */
export function findKeyPathFault(
  location: string | URL,
): { readonly reason: string; readonly isDenied: boolean } | null {
  try {
    statSync(location);
    return null;
  } catch (error) {
    const isDenied = errorCode(error) === 'EACCES';
    const reason = isDenied
      ? 'the file cannot be read (EACCES): check the permissions of its directories'
      : `the file does not exist. Its path is not shown, in case it is a secret key: ${PATH_WANTED}`;
    return { reason, isDenied };
  }
}
