/** Base64 (RFC 4648, section 4) in its one canonical form. */
import { fromBinaryString, toBinaryString } from './bytes.ts';

// Node and browsers both have `btoa` and `atob`. They are declared here because this module is compiled without Node
// and DOM types.
declare const btoa: (binary: string) => string;
declare const atob: (text: string) => string;

export function toBase64(bytes: Uint8Array): string {
  return btoa(toBinaryString(bytes));
}

/** Returns null unless the text is in the canonical form that `toBase64` writes. */
export function fromBase64(text: string): Uint8Array | null {
  try {
    const binary = atob(text);
    return btoa(binary) === text ? fromBinaryString(binary) : null;
  } catch {
    return null;
  }
}
