/** Sealers for tests, each with keys of its own. */
import { utf8 } from '../../src/base/bytes.ts';
import { Sealer, type SealingKeyFileState } from '../../src/client/sealing/sealer.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { secureRandomBytes } from '../../src/platform/native-crypto.ts';
import {
  makeSealingKey,
  type SealingKey,
  type SealingKeyFile,
} from '../../src/wire/sealing-file.ts';

/** A sealing key whose secret is the digest of a text. */
export function sealingKey(name: string, fromMs = 0): SealingKey {
  const secret = Buffer.from(portableDigest(utf8(name)), 'hex');
  return makeSealingKey(Uint8Array.from(secret), fromMs, portableDigest);
}

export function sealingKeys(prefix: string, ...names: readonly string[]): SealingKeyFile {
  return { prefix, keys: names.map((name, at) => sealingKey(name, at)) };
}

export function sealerOf(...files: readonly SealingKeyFileState[]): Sealer {
  return changingSealer(() => files);
}

export function changingSealer(files: () => readonly SealingKeyFileState[]): Sealer {
  return new Sealer(files, { randomBytes: secureRandomBytes, wallMs: () => 1_000 });
}
