/** Errors about sealed values. They stand apart from the cipher, which programs without sealing keys do not load. */

/** A value that cannot be sealed or opened here. The message names its key and the reason. */
export class SealError extends Error {
  override readonly name = 'SealError';
}

/** The value can be opened once its sealing key has arrived. */
export class MissingKeyError extends SealError {}

/** Files of release 0.3.0 with different keys may have the same name. */
export const COPY_ADVICE =
  "copy the files in the cluster's folder 'sealing' from a machine that has it, and overwrite none";

export function missingKey(id: string): string {
  return `sealed with the sealing key ${id}, which is missing here: ${COPY_ADVICE}`;
}
