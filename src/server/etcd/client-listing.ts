/** W1: compares the key of a node's own client with the configuration. The node and `doctor` share this. */
import { equalBytes } from '../../base/bytes.ts';
import { formatHint, withHint, type Hint } from '../../base/hint.ts';
import { shellQuote } from '../../base/text.ts';
import { TangaroaError } from '../../client/errors.ts';
import { ownClientOf, type Configuration } from '../../consensus/model/configuration.ts';
import { clientKeyFile } from '../../storage/key-files.ts';

/** With `no-client`, the node keeps its etcd port closed. With `other-key`, it refuses to start with that port. */
export type ClientListing = 'listed' | 'no-client' | 'other-key';

/** `publicKey` is null if the node has not read the key yet. */
export function clientListingOf(
  { clients }: Configuration,
  node: string,
  publicKey: Uint8Array | null,
): ClientListing {
  if (ownClientOf({ clients }, node) === null) return 'no-client';
  if (publicKey === null) return 'listed';
  return clients.some((each) => equalBytes(each.publicKey, publicKey)) ? 'listed' : 'other-key';
}

export function describeOtherKey(directory: string, node: string): Hint {
  return ({ program }) =>
    `${clientKeyFile(directory, node)} is not the key that the cluster lists for the client ${node}, with which the etcd API writes. ` +
    'If that client has a new key, copy that key over this file, and restart the node. ' +
    `If this is the new key, list it with client replace unless you have, and run: ${program} join ${shellQuote(directory)} --from ADDRESS/FINGERPRINT`;
}

/** It has the class and the code with which a client refuses that key. */
export function otherKeyError(directory: string, node: string): TangaroaError {
  const text = describeOtherKey(directory, node);
  const detail = { outcome: 'not-applied', retryable: false } as const;
  return withHint(new TangaroaError('unknown-client', formatHint(text), detail), text);
}
