/** W21: a node that serves etcd clients on other machines never uses a sealing key, or it would open values for all. */
import { Sealer, type SealingKeyFileState } from '../../client/sealing/sealer.ts';
import { secureRandomBytes } from '../../platform/native-crypto.ts';

const REFUSAL =
  'this node serves other machines, so it uses no sealing key: write through a gateway';

/** What to do about a sealing key that such a node finds. */
export const REMOTE_PORT_ADVICE =
  "Let the API listen on 127.0.0.1 only. Or give the key to a gateway, let nodes refuse plain values (change set --sealed), and move the key out of the node's reach: its data directory, and the cluster's directory around that. Never delete the last copy";

/**
 * Knows only the prefixes of the key files that arrive while the node runs. Their owner expects sealed values, so it
 * refuses the writes below them. Reads return what is stored.
 */
export class RefusingSealer extends Sealer {
  /** `onFound` is called whenever the files have changed. */
  constructor(files: () => readonly SealingKeyFileState[], onFound: () => void) {
    let found: readonly SealingKeyFileState[] = [];
    let refused: readonly SealingKeyFileState[] = [];
    const withoutKeys = (): readonly SealingKeyFileState[] => {
      const now = files();
      if (now === found) return refused;
      found = now;
      refused = now.map(({ prefix }) => ({ prefix, keys: [], fault: REFUSAL }));
      if (now.length > 0) onFound();
      return refused;
    };
    super(withoutKeys, { randomBytes: secureRandomBytes, wallMs: () => Date.now() });
  }

  override open(_key: Uint8Array, value: Uint8Array): Uint8Array {
    return value;
  }
}
