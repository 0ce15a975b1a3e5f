/** Connects a node to its admin port. The port can open before the node's components exist. */
import { parseListenAddress } from '../network/user-address.ts';
import type { Logger } from '../replica/ports.ts';
import { toWireStatusReport } from '../replica/clients/status.ts';
import { faultModelOf } from '../wire/protocol.ts';
import { KeyFileError } from '../storage/key-files.ts';
import { readSealingKeyFiles, sealingFoldersOf } from '../storage/sealing-files.ts';
import { listSealingFolders } from '../storage/sealing-poller.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import type { AdminPort } from '../monitoring/port/admin-port.ts';
import { missingSealingKeys } from './etcd/missing-sealing-keys.ts';
import type { NodeComponents } from './node-components.ts';

const CACHE_MS = 10_000;

/** @throws ListenError if it cannot listen on the address */
export async function openAdminPort(
  listen: string,
  { self, genesis, known }: Pick<NodeStorage, 'self' | 'genesis' | 'known'>,
  log: Logger,
): Promise<AdminPort> {
  // Loaded on demand, because most nodes have no admin port.
  const { AdminPort: Port } = await import('../monitoring/port/admin-port.ts');
  const options = {
    listen: parseListenAddress(listen, 'the admin port'),
    node: self,
    cluster: genesis.document.name,
    protocol: genesis.document.protocol,
    address: known.addressOf(self),
  };
  const admin = new Port(options, { log });
  await admin.listen();
  return admin;
}

/** No request waits for the disk. It gets the prefixes that are known, and a later one those of changed files. */
function cachedSealingPrefixes(directory: string): () => readonly string[] {
  const folders = sealingFoldersOf(directory);
  let known: readonly string[] = [];
  let listing: string | null = null;
  let nextMs = 0;
  const read = (): void => {
    try {
      known = readSealingKeyFiles(directory).map(({ prefix }) => prefix);
    } catch (error) {
      // A damaged key file is ignored here, because `doctor` reports it.
      if (!(error instanceof KeyFileError)) throw error;
    }
  };
  const refresh = async (): Promise<void> => {
    nextMs = Infinity;
    const latest = await listSealingFolders(folders);
    if (latest !== listing) read();
    listing = latest;
    nextMs = performance.now() + CACHE_MS;
  };
  read();
  return () => {
    if (performance.now() >= nextMs) void refresh();
    return known;
  };
}

/**
 * Lets the admin port report about the running node. `missing` returns the reasons why the node cannot serve
 * applications yet.
 */
export function attachNodeToAdminPort(
  admin: AdminPort,
  components: NodeComponents,
  missing: () => readonly string[],
): void {
  const { host, links, epochs, context, data } = components;
  const faults = faultModelOf(data.genesis.document.protocol);
  const knownPrefixes = cachedSealingPrefixes(data.path);
  links.adminPort = admin.portAtListedHost;
  admin.watch({
    report: () => toWireStatusReport(host.status(), context),
    membership: () => ({
      configuration: epochs.configuration,
      faults,
      keySince: (id) => epochs.keySince(id),
      replacementOf: (id) => epochs.replacementOf(id),
    }),
    connections: () => links.counts,
    missing,
    // A peer announces only its port. The host name comes from the configuration, so a faulty peer cannot make the
    // dashboard link to another computer.
    dashboards: () =>
      epochs.configuration.members.flatMap(({ id, address }) => {
        const port = links.adminPortOf(id);
        return port === undefined
          ? []
          : [{ node: id, url: `http://${address.replace(/\d+$/u, String(port))}/` }];
      }),
    lacksKeysFor: () => missingSealingKeys(epochs.configuration, data.self, knownPrefixes()),
  });
}
