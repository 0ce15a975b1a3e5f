import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { formatHint, withHint, type Hint } from '../base/hint.ts';
import { causesOf } from '../base/text.ts';

/** The name and the meaning of each `errno`. Node.js may lack those of a full quota. */
export function systemErrors(): ReadonlyMap<number, readonly [name: string, meaning: string]> {
  return new Map(getSystemErrorMap()).set(-constants.errno.EDQUOT, [
    'EDQUOT',
    'disk quota exceeded',
  ]);
}

/** The stable codes of Node's and LevelDB's errors (`ENOENT`, `LEVEL_LOCKED`), including those of causes. */
export function errorCodes(error: unknown): readonly string[] {
  return causesOf(error).flatMap((cause) => {
    if ('errno' in cause && cause.errno === -constants.errno.EDQUOT) return ['EDQUOT'];
    return 'code' in cause && typeof cause.code === 'string' ? [cause.code] : [];
  });
}

/** The code of the error, or else of its first cause that has one. */
export function errorCode(error: unknown): string {
  return errorCodes(error)[0] ?? 'unknown error';
}

/** Something is wrong with a file or a directory. The message says what, and what to do. */
export class PathError<Code extends string> extends Error {
  readonly code: Code;
  readonly path: string;

  constructor(code: Code, path: string, message: Hint, cause?: unknown) {
    super(`${path}: ${formatHint(message)}`, cause === undefined ? undefined : { cause });
    withHint(this, (run) => `${path}: ${formatHint(message, run)}`);
    this.code = code;
    this.path = path;
  }
}
