/**
 * Finds keys that nobody can sign with any more. A node erases its key when it is removed, and when it starts to vote
 * with another key (G8). A change that listed an erased key would never finish.
 */
import { equalBytes, toHex } from '../../base/bytes.ts';
import type { Configuration, Member } from '../../consensus/model/configuration.ts';
import type { PublicKey } from '../../consensus/model/ids.ts';
import { listPublicKeys } from '../../crypto/key.ts';

/** Finds the member that has `key`. With `withNext`, a member that is about to change to `key` matches, too. */
function ownerIn(
  { members }: Configuration,
  key: PublicKey,
  withNext: boolean,
): Member | undefined {
  return members.find(
    ({ publicKey, nextKey }) =>
      equalBytes(publicKey, key) || (withNext && nextKey !== null && equalBytes(nextKey, key)),
  );
}

/**
 * Explains why a key was erased. Returns null if the key never belonged to a node, or still does. `history` has all
 * configurations, the newest last. With `wasNext`, a member's next key from a cancelled change counts as erased, too.
 * That holds for a node that was about to join, but an existing member keeps such a key.
 */
export function whyKeyWasErased(
  key: PublicKey,
  history: readonly Configuration[],
  wasNext = true,
): string | null {
  const present = history.at(-1);
  if (present === undefined || ownerIn(present, key, true) !== undefined) return null;
  const last = history.findLast((each) => ownerIn(each, key, wasNext) !== undefined);
  const owner = last && ownerIn(last, key, wasNext);
  if (last === undefined || owner === undefined) return null;
  return (
    `its key belonged to ${owner.id}, and was erased when epoch ${last.epoch + 1} ` +
    'began: run tangaroa join in an empty directory, and use the new request'
  );
}

/** Names the node or client that a change would list with an erased key; null if there is none. */
export function findErasedKeyOwner(
  { members, clients }: Configuration,
  history: readonly Configuration[],
  wasNext: boolean,
): string | null {
  const listed = [
    ...members.map(({ id, publicKey, nextKey }) => [id, nextKey ?? publicKey] as const),
    ...clients.map(({ name, publicKey }) => [name, publicKey] as const),
  ];
  // Only a key that is new can have been erased, and each search goes through all epochs.
  const present = new Set(
    history
      .slice(-1)
      .flatMap(listPublicKeys)
      .map(({ publicKey }) => toHex(publicKey)),
  );
  for (const [name, key] of listed) {
    if (present.has(toHex(key))) continue;
    const reason = whyKeyWasErased(key, history, wasNext);
    if (reason !== null) return `${name} cannot be added: ${reason}`;
  }
  return null;
}
