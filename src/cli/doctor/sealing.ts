/** Checks that a node has the sealing keys that its etcd clients need. */
import { formatList } from '../../base/text.ts';
import { MISSING_SEALING_KEY_ADVICE } from '../../client/sealing/seal-error.ts';
import { ListenError } from '../../network/address.ts';
import { parseListenAddress } from '../../network/user-address.ts';
import { isLoopback } from '../../wire/address.ts';
import { missingSealingKeys } from '../../server/etcd/missing-sealing-keys.ts';
import { KeyFileError } from '../../storage/key-files.ts';
import { readSealingKeyFiles, type StoredSealingKeyFile } from '../../storage/sealing-files.ts';
import type { NodeFlags } from '../flags.ts';
import type { NodeUnderDiagnosis } from './files.ts';
import { faultFinding, okFinding, warningFinding, type DoctorFinding } from './finding.ts';

const CHECK = 'sealing';

/** W21: a node that serves other machines does not start with a sealing key. */
function adviceFor(etcd: NodeFlags['etcd']): string {
  if (etcd === undefined)
    return `only if its --etcd listens on 127.0.0.1 alone, ${MISSING_SEALING_KEY_ADVICE}. Otherwise write through a gateway`;
  return [etcd].flat().some(isRemote)
    ? 'write through a gateway that has the key. This node serves other machines, so it would not start with one'
    : MISSING_SEALING_KEY_ADVICE;
}

function isRemote(address: string): boolean {
  try {
    return !isLoopback(parseListenAddress(address, 'the etcd port').host);
  } catch (error) {
    // The check of the ports reports this error.
    if (error instanceof ListenError) return true;
    throw error;
  }
}

export function checkSealingKeys(
  { directory, self, known }: NodeUnderDiagnosis,
  { etcd }: NodeFlags,
): readonly DoctorFinding[] {
  let files: readonly StoredSealingKeyFile[];
  try {
    files = readSealingKeyFiles(directory);
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    return [faultFinding(CHECK, error.message, 'the node does not serve etcd clients')];
  }
  const prefixes = files.map(({ prefix }) => prefix);
  const missing = missingSealingKeys(known.configuration, self, prefixes);
  if (missing.length > 0) {
    const text = `nodes accept only sealed values below ${formatList(missing.map((prefix) => prefix || 'all keys'))}, and the sealing key is not here: etcd clients of this node cannot write there`;
    return [warningFinding(CHECK, text, adviceFor(etcd))];
  }
  if (files.length === 0) return [];
  const names = files.map(({ prefix, path }) => `${prefix || 'all keys'} (${path})`);
  const text = `this node has the sealing keys for ${formatList(names)}: keep copies, or losing this disk loses the values`;
  return [okFinding(CHECK, text)];
}
