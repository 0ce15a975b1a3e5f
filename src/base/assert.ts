/**
 * Throws if `condition` is false, in production too. Use it only for invariants that nothing but a bug in this project
 * can violate. Errors that a peer, a client or a disk can cause are returned as values instead.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Marks the default case of an exhaustive switch. Throws if a value outside its declared type arrives at run time. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}

export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}
