import { existsSync } from 'node:fs';
import { holdsSecretKey, mayBeBareSecret } from '../base/secret-text.ts';

/**
 * Whether `given` is the text of a key, although it should name something that exists. A hash looks like a bare secret,
 * so such a name counts only if `location` does not exist.
 */
export function isSecretInPlaceOfPath(given: string, location: string = given): boolean {
  return holdsSecretKey(given) || (mayBeBareSecret(given) && !existsSync(location));
}
