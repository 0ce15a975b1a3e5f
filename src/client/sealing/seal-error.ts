/**
 * Errors about sealed values. They have their own file, so that programs without sealing keys do not load the cipher.
 */

/** A value that cannot be sealed or opened here. The message names its key and the reason. */
export class SealError extends Error {
  override readonly name = 'SealError';
}

/** The sealing key of a value is missing. The value can be unsealed once the key is available. */
export class MissingSealingKeyError extends SealError {}

/** The advice warns against overwriting, because release 0.3.0 may give files with different keys the same name. */
export const MISSING_SEALING_KEY_ADVICE =
  "copy the files in the cluster's folder 'sealing' from a machine that has it, and overwrite none";

export function describeMissingSealingKey(id: string): string {
  return `sealed with the sealing key ${id}, which is missing here: ${MISSING_SEALING_KEY_ADVICE}`;
}

/** Q4: neither nodes nor clients can find the values in such a command. */
export const OWN_MACHINE_IS_UNSEALED =
  'sealing does not hide the commands of your own state machine: encrypt secrets in your program, before it proposes them';
