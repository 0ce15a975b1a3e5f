/** L1, W1: says what a cluster with nodes on other machines refuses by default, and how to allow it. */
import type { Invocation } from '../../base/hint.ts';
import { mayWrite, mayWriteAllKeys, withWriter } from '../../base/role.ts';
import { formatList, shellQuote } from '../../base/text.ts';
import { leavesLoopback } from '../../client/admin/remote-defaults.ts';
import { ownClientsOf, type Configuration } from '../../consensus/model/configuration.ts';
import { hasRemoteNode } from '../../wire/address.ts';
import type { GenesisDocument } from '../../wire/genesis.ts';

export const ENCRYPTED_BY_DEFAULT_NOTE =
  'links are encrypted, because a node has an address other than loopback. Browsers then need nodes with certificates, and HTTP proxies cannot pass the links (docs/tls.md). --unencrypted leaves them plain';

/** For an etcd cluster: names the nodes whose programs cannot write. */
export function readingNodeNotes(configuration: Configuration, run: Invocation): readonly string[] {
  const readers = ownClientsOf(configuration).filter(({ role }) => !mayWrite(role));
  const [first] = readers;
  if (first === undefined) return [];
  const names = readers.map(({ name }) => name);
  return [
    `etcd programs can only read through ${formatList(names)}, so that no single machine can destroy the data. Let them write through a gateway on a machine without a node, or give their node only what they need: ${run.asAdmin('client role')} ${first.name} ${shellQuote(withWriter(first.role, 'PREFIX'))}`,
  ];
}

/** For an etcd cluster: names the nodes on separate machines that could destroy all data. */
export function writingNodeNotes(configuration: Configuration, run: Invocation): readonly string[] {
  const names = ownClientsOf(configuration).flatMap(({ name, role }) =>
    mayWriteAllKeys(role) ? name : [],
  );
  if (names.length === 0 || !hasRemoteNode(configuration.members)) return [];
  return [
    `one machine can delete all keys, through the client of ${formatList(names)}. ${run.program} doctor, on a node, says how to end that`,
  ];
}

/** For the change that gives a cluster on loopback its first node on another machine. */
export function leftLoopbackWarnings(
  before: Configuration,
  after: Configuration,
  { service }: Pick<GenesisDocument, 'service'>,
  run: Invocation,
): readonly string[] {
  if (!leavesLoopback(before, after)) return [];
  const links = after.encrypted && !before.encrypted ? [ENCRYPTED_BY_DEFAULT_NOTE] : [];
  if (service !== 'etcd') return links;
  return [...links, ...readingNodeNotes(after, run), ...writingNodeNotes(after, run)];
}
