/** Checks that a node has the sealing keys that its etcd clients need. */
import { list } from '../../base/text.ts';
import { COPY_ADVICE } from '../../client/sealing/seal-error.ts';
import { missingSealingKeys } from '../../server/missing-sealing-keys.ts';
import { KeyFileError } from '../../storage/key-files.ts';
import { readSealingFiles, type SealingFile } from '../../storage/sealing-files.ts';
import type { CheckedNode } from './files.ts';
import { fault, ok, warning } from './finding.ts';
import type { Finding } from './finding.ts';

const CHECK = 'sealing';

export function checkSealing({ directory, self, known }: CheckedNode): readonly Finding[] {
  let files: readonly SealingFile[];
  try {
    files = readSealingFiles(directory);
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    return [fault(CHECK, error.message, 'the node does not serve etcd clients')];
  }
  const prefixes = files.map(({ prefix }) => prefix);
  const missing = missingSealingKeys(known.configuration, self, prefixes);
  if (missing.length > 0) {
    const text = `nodes accept only sealed values below ${list(missing.map((prefix) => prefix || 'all keys'))}, and the sealing key is not here: programs beside this node cannot write there`;
    return [warning(CHECK, text, COPY_ADVICE)];
  }
  if (files.length === 0) return [];
  const names = files.map(({ prefix, path }) => `${prefix || 'all keys'} (${path})`);
  const text = `this node has the keys for ${list(names)}: without copies, a lost disk loses the values`;
  return [ok(CHECK, text)];
}
