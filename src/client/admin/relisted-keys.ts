/** Finds the keys of removed clients that a change lists again. */
import { equalBytes } from '../../base/bytes.ts';
import type { ClientRecord, Configuration } from '../../consensus/model/configuration.ts';

/**
 * Warns of each key in `next` that an earlier client had. It may be stolen, and its certificates become valid again
 * (W14). `history` lists the configurations before `next`, the newest last.
 */
export function relistedKeyWarnings(
  next: Configuration,
  history: readonly Configuration[],
): readonly string[] {
  const lists = ({ clients }: Configuration, { publicKey }: ClientRecord): boolean =>
    clients.some((client) => equalBytes(client.publicKey, publicKey));
  const before = history.at(-1) ?? next;
  return next.clients
    .filter((client) => !lists(before, client) && history.some((each) => lists(each, client)))
    .map(
      ({ name }) =>
        `this key was removed earlier: if it was stolen, remove ${name} again, and add a client with another name`,
    );
}
