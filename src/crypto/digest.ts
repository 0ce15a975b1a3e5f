/** SHA-256 (FIPS 180-4) in JavaScript, for browsers and tests. */
import { sha256 } from '@noble/hashes/sha2.js';
import { toHex } from '../base/bytes.ts';
import type { HashFunction, Hash } from '../consensus/model/ids.ts';

export const portableDigest: HashFunction = (bytes) => toHex(sha256(bytes)) as Hash;
