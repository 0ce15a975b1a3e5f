/**
 * The form of a sealed value, which only the holders of a sealing key can read. Nodes check this form without a key.
 *
 *     sealed1:<id of the sealing key, 8 hexadecimal digits>:
 *     24 random bytes, the encrypted value padded to a multiple of 32 bytes, 16 bytes of the authenticator
 */
import { toBinaryString, concatBytes, utf8 } from './bytes.ts';

const MARK = 'sealed1:';
const ID_CHARACTERS = 8;
const HEAD_BYTES: number = MARK.length + ID_CHARACTERS + 1;
export const SEAL_NONCE_BYTES = 24;
const TAG_BYTES = 16;
/** Values are padded to multiples of this, so that their length does not distinguish `true` from `false`. */
export const SEAL_PADDING_BYTES = 32;

const HEAD: RegExp = new RegExp(`^${MARK}[0-9a-f]{${ID_CHARACTERS}}:$`, 'u');

export interface SealedValue {
  readonly keyId: string;
  readonly nonce: Uint8Array;
  /** The encrypted value and its authenticator. */
  readonly box: Uint8Array;
}

/** Checks only the form. Verifying that the value is authentic needs its key. */
export function isSealed(value: Uint8Array): boolean {
  const whole = value.length - HEAD_BYTES - SEAL_NONCE_BYTES - TAG_BYTES;
  return (
    whole > 0 &&
    whole % SEAL_PADDING_BYTES === 0 &&
    HEAD.test(toBinaryString(value.subarray(0, HEAD_BYTES)))
  );
}

export function parseSealed(value: Uint8Array): SealedValue | null {
  if (!isSealed(value)) return null;
  return {
    keyId: toBinaryString(value.subarray(MARK.length, HEAD_BYTES - 1)),
    nonce: value.subarray(HEAD_BYTES, HEAD_BYTES + SEAL_NONCE_BYTES),
    box: value.subarray(HEAD_BYTES + SEAL_NONCE_BYTES),
  };
}

export function formatSealed({ keyId, nonce, box }: SealedValue): Uint8Array {
  return concatBytes(utf8(`${MARK}${keyId}:`), nonce, box);
}
