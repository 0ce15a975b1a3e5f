/** Encrypts single values: XChaCha20-Poly1305 with a random nonce. Runs in browsers, too. */
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { SEAL_PADDING_BYTES } from '../base/sealed-value.ts';

/** Marks the end of the value; zeros follow (ISO/IEC 7816-4). */
const END = 0x80;

function padded(value: Uint8Array): Uint8Array {
  const whole = new Uint8Array(
    Math.ceil((value.length + 1) / SEAL_PADDING_BYTES) * SEAL_PADDING_BYTES,
  );
  whole.set(value);
  whole[value.length] = END;
  return whole;
}

/**
 * The inputs that encrypt or decrypt one value. The ciphertext is bound to the name of its key in the store, so it
 * cannot be decrypted under another name.
 */
export interface EncryptionParameters {
  readonly secret: Uint8Array;
  /** Must never be reused. A random nonce satisfies this. */
  readonly nonce: Uint8Array;
  /** The name of the key that holds the value. It is authenticated as associated data. */
  readonly name: Uint8Array;
}

export function encryptValue(
  value: Uint8Array,
  { secret, nonce, name }: EncryptionParameters,
): Uint8Array {
  return xchacha20poly1305(secret, nonce, name).encrypt(padded(value));
}

/** Returns null if the value was not encrypted with these parameters. */
export function decryptValue(
  box: Uint8Array,
  { secret, nonce, name }: EncryptionParameters,
): Uint8Array | null {
  try {
    const whole = xchacha20poly1305(secret, nonce, name).decrypt(box);
    return whole.subarray(0, whole.lastIndexOf(END));
  } catch {
    return null;
  }
}
