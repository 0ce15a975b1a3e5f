/** What a program needs before it has a client, in Node and in browsers: parsers for files, and cryptography. */
import type { HashFunction } from '../consensus/model/ids.ts';
import * as digest from '../crypto/digest.ts';
import * as ed25519 from '../crypto/ed25519.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import * as genesis from '../wire/genesis.ts';
import type { GenesisResult } from '../wire/genesis.ts';
import * as keyFile from '../wire/key-file.ts';
import type { KeyFileResult } from '../wire/key-file.ts';
import { checkArguments } from './errors.ts';

/** Returns the genesis in the text of a `genesis.json`, or one line that names the invalid field. */
export function parseGenesis(text: string, digestOf: HashFunction): GenesisResult {
  checkArguments('parseGenesis', arguments);
  return genesis.parseGenesis(text, digestOf);
}

/** Returns the key in the text of a key file, or what is wrong with the text, without quoting it. */
export function parseKeyFile(text: string, digestOf: HashFunction): KeyFileResult {
  checkArguments('parseKeyFile', arguments);
  return keyFile.parseKeyFile(text, digestOf);
}

/** SHA-256 (FIPS 180-4), 64 lower-case hexadecimal digits. */
export const portableDigest: HashFunction = function portableDigest(bytes) {
  checkArguments('portableDigest', arguments);
  return digest.portableDigest(bytes);
};

/** Ed25519 in JavaScript. */
export const portableEd25519: Ed25519 = {
  verify(signature, message, publicKey) {
    checkArguments('portableEd25519.verify', arguments);
    return ed25519.portableEd25519.verify(signature, message, publicKey);
  },
  sign(message, secretKey32) {
    checkArguments('portableEd25519.sign', arguments);
    return ed25519.portableEd25519.sign(message, secretKey32);
  },
  publicKey(secretKey32) {
    checkArguments('portableEd25519.publicKey', arguments);
    return ed25519.portableEd25519.publicKey(secretKey32);
  },
};
