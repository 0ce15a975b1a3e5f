/**
 * `epochs.json`, a file beside `genesis.json` with the proofs of later configurations (G5). It gives new nodes and
 * clients the current configuration, so that they do not accept an older epoch as the current one (L4).
 */
import { fromBase64, toBase64 } from '../base/base64.ts';
import { toJsonFields, JsonError, parseJson } from '../base/json.ts';
import { failure, success, type Result } from '../base/result.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import { shareClientRecords, verifyEpochs, type VerifiedEpochs } from '../crypto/epochs.ts';
import { createWireContext } from '../wire/context.ts';
import { decodeEpochProof, encodeEpochProof } from '../wire/epoch-proof.ts';
import type { Genesis } from '../wire/genesis.ts';
import { checkArguments, notSentError } from './errors.ts';
import type { TrustDeps } from './trust.ts';

export type EpochsResult =
  | { readonly ok: true; readonly epochs: VerifiedEpochs }
  | { readonly ok: false; readonly reason: string };

/**
 * Parses an `epochs.json` for the client option `epochs`, and verifies every proof in it (G5). Returns the proofs, or one
 * line that says what is wrong.
 */
export function parseEpochs(text: string, genesis: Genesis, deps: TrustDeps): EpochsResult {
  checkArguments('parseEpochs', arguments);
  const context = createWireContext(genesis, deps.digest);
  const texts = epochTextsIn(text);
  if (!texts.ok) return texts;
  const proofs: EpochProof[] = [];
  for (const each of texts.value) {
    const bytes = fromBase64(each);
    const proof = bytes === null ? null : decodeEpochProof(bytes, context);
    if (proof?.ok !== true)
      return { ok: false, reason: `epoch ${proofs.length + 1}: ${proof?.reason ?? 'not base64'}` };
    shareClientRecords((proofs.at(-1) ?? genesis).entry, proof.value.entry);
    proofs.push(proof.value);
  }
  const epochs = verifyEpochs(genesis, proofs, deps);
  return epochs.ok ? { ok: true, epochs: epochs.value } : epochs;
}

/** Verifies the proofs that a program passes as `epochs`. @throws TangaroaError `invalid-argument` */
export function requireValidEpochs(
  genesis: Genesis,
  proofs: readonly EpochProof[],
  deps: TrustDeps,
): VerifiedEpochs {
  const epochs = verifyEpochs(genesis, proofs, deps);
  if (epochs.ok) return epochs.value;
  throw notSentError('invalid-argument', `epochs do not match this genesis: ${epochs.reason}`);
}

/** Returns the base64 proofs in the text of an `epochs.json`. */
export function epochTextsIn(text: string): Result<readonly string[]> {
  try {
    const { epochs } = toJsonFields(parseJson(text));
    if (Array.isArray(epochs) && epochs.every((each) => typeof each === 'string'))
      return success(epochs);
    return failure('it has no field "epochs" with a list of strings');
  } catch (error) {
    if (error instanceof JsonError) return failure(error.message);
    throw error;
  }
}

/** Writes a client's `epochs` as the text of an `epochs.json`. */
export function formatEpochs(epochs: readonly EpochProof[]): string {
  checkArguments('formatEpochs', arguments);
  const texts = epochs.map((proof) => toBase64(encodeEpochProof(proof)));
  return `${JSON.stringify({ epochs: texts }, null, 2)}\n`;
}
