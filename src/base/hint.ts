/**
 * Texts that suggest a command. Such a text is a function of the way in which the user runs the program, so that the
 * command can be pasted. Commands for another computer are plain text, `tangaroa join …`: that computer may have no
 * clone, and npx would fetch the name from the public registry.
 */

/** How the reader of a text runs `tangaroa`. */
export interface Invocation {
  /** `tangaroa`, `npx tangaroa`, or `node` with a path. */
  readonly program: string;
  /** Whether the reader passes flags, and not the options of the library. */
  readonly hasFlags: boolean;
  /** The program, a command that any client may run, and the flags for the cluster and the key. */
  readonly asClient: (command: string) => string;
  /** Like `asClient`, but names the key only if it is known to be an administrator's. */
  readonly asAdmin: (command: string) => string;
}

export type Hint = string | ((run: Invocation) => string);

/** The invocation in the library's errors, in logs and in JSON results. */
export const DEFAULT_INVOCATION: Invocation = {
  program: 'tangaroa',
  hasFlags: false,
  asClient: (command) => `tangaroa ${command}`,
  asAdmin: (command) => `tangaroa ${command}`,
};

export function formatHint(hint: Hint, run: Invocation = DEFAULT_INVOCATION): string {
  return typeof hint === 'string' ? hint : hint(run);
}

/** Kept beside the errors, because the fields of exported errors are public. */
const errorHints = new WeakMap<Error, Hint>();

/** Records the hint from which the error's message was formatted. */
export function withHint<E extends Error>(error: E, hint: Hint): E {
  if (typeof hint !== 'string') errorHints.set(error, hint);
  return error;
}

export function hintOf(error: Error): Hint {
  return errorHints.get(error) ?? error.message;
}
