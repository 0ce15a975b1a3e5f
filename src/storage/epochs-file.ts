/**
 * Reads and writes `epochs.json`, which holds the proofs of the cluster's epochs. `client/epochs.ts` defines its
 * format.
 */
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { toBase64 } from '../base/base64.ts';
import { concatBytes, utf8 } from '../base/bytes.ts';
import { epochTextsIn, requireValidEpochs, formatEpochs, parseEpochs } from '../client/epochs.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { VerifiedEpochs } from '../crypto/epochs.ts';
import { encodeEpochProof } from '../wire/epoch-proof.ts';
import type { Genesis } from '../wire/genesis.ts';
import { nativeDigest, bestNativeEd25519 } from '../platform/native-crypto.ts';
import { replaceFile } from '../platform/replace-file.ts';
import { DiskError, readFileIfExists, rethrowAt } from './disk-error.ts';
import { decodeText } from '../platform/text-file.ts';

export const EPOCHS_FILE = 'epochs.json';
/** The epochs follow from the document in this file. */
export const GENESIS_FILE_NAME = 'genesis.json';

/**
 * Reads and verifies the proofs of epochs. If the file does not exist, there are none, and only the genesis is known.
 *
 * @throws DiskError
 */
export async function readEpochsFile(directory: string, genesis: Genesis): Promise<VerifiedEpochs> {
  const path = join(directory, EPOCHS_FILE);
  const bytes = await readFileIfExists(path);
  if (bytes === null) return noEpochs(genesis);
  const decoded = decodeText(bytes);
  const deps = { digest: nativeDigest, ed25519: bestNativeEd25519() };
  const parsed = decoded.ok ? parseEpochs(decoded.text, genesis, deps) : decoded;
  if (parsed.ok) return parsed.epochs;
  const advice = 'Copy it again from a node of this cluster; remove it only if the nodes have none';
  const text = `is not a list of this cluster's epochs: ${parsed.reason}. ${advice}`;
  throw new DiskError('epochs-invalid', path, text);
}

function noEpochs(genesis: Genesis): VerifiedEpochs {
  return requireValidEpochs(genesis, [], { digest: nativeDigest, ed25519: bestNativeEd25519() });
}

/** Like `readEpochsFile`, but a damaged file counts as missing, and the damage is returned. @throws DiskError */
export async function readEpochsFileLeniently(
  path: string,
  genesis: Genesis,
): Promise<{ readonly proofs: VerifiedEpochs; readonly damage: string | null }> {
  try {
    return { proofs: await readEpochsFile(path, genesis), damage: null };
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'epochs-invalid') throw error;
    return { proofs: noEpochs(genesis), damage: error.message };
  }
}

/** How many proofs the file has, without the cost of verifying them; 0 if it is missing or no list. @throws DiskError */
export async function countEpochsInFile(directory: string): Promise<number> {
  const bytes = await readFileIfExists(join(directory, EPOCHS_FILE));
  const decoded = bytes && decodeText(bytes);
  const texts = decoded?.ok === true ? epochTextsIn(decoded.text) : null;
  return texts?.ok === true ? texts.value.length : 0;
}

/** Replaces the file atomically. */
export async function writeEpochsFile(
  directory: string,
  proofs: readonly EpochProof[],
): Promise<void> {
  const path = join(directory, EPOCHS_FILE);
  await replaceFile(path, formatEpochs(proofs)).catch(rethrowAt(path));
}

/** What `formatEpochs` writes before the first proof and after the last. */
const [HEAD, TAIL] = ['{\n  "epochs": [', '\n  ]\n}\n'];
/** How many characters are encoded in one turn of the event loop. */
const CHUNK_CHARACTERS = 1_048_576;

/**
 * Keeps the file of a running node up to date. It encodes each proof once, and never much at a time, so that a change
 * does not pause an old cluster. Epochs that begin during a write share the next one.
 */
export class EpochsFileWriter {
  readonly #path: string;
  /** The file up to the end of its proof number `#encoded`. */
  readonly #chunks: Uint8Array[] = [utf8(HEAD)];
  #encoded = 0;
  #saved: number;
  #wanted: readonly EpochProof[] = [];
  #saving: Promise<void> = Promise.resolve();

  /** `saved` is the number of proofs in the file. */
  constructor(directory: string, saved: number) {
    this.#path = join(directory, EPOCHS_FILE);
    this.#saved = saved;
  }

  /** `proofs` are those of all epochs. @throws DiskError */
  save(proofs: readonly EpochProof[]): Promise<void> {
    if (proofs.length > this.#wanted.length) this.#wanted = proofs;
    const write = (): Promise<void> => this.#write();
    return (this.#saving = this.#saving.then(write, write));
  }

  /** Waits for the last write. It ignores a failure, which `save` has reported to its caller. */
  async close(): Promise<void> {
    await this.#saving.catch(() => undefined);
  }

  async #write(): Promise<void> {
    const proofs = this.#wanted;
    if (proofs.length <= this.#saved) return;
    while (this.#encoded < proofs.length) {
      let text = '';
      while (this.#encoded < proofs.length && text.length < CHUNK_CHARACTERS) {
        const proof = toBase64(encodeEpochProof(proofs[this.#encoded] as EpochProof));
        text += `${this.#encoded++ === 0 ? '' : ','}\n    "${proof}"`;
      }
      const last = this.#chunks.at(-1) as Uint8Array;
      if (last.length >= CHUNK_CHARACTERS) this.#chunks.push(utf8(text));
      else this.#chunks.splice(-1, 1, concatBytes(last, utf8(text)));
      await setImmediate();
    }
    await replaceFile(this.#path, [...this.#chunks, utf8(TAIL)]).catch(rethrowAt(this.#path));
    this.#saved = proofs.length;
  }
}
