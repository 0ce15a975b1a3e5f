/** Connects a node to its admin port. The port can open before the node's components exist. */
import { readListen } from '../network/typed-address.ts';
import type { Log } from '../replica/ports.ts';
import { reportOf } from '../replica/status.ts';
import { faultsOf } from '../wire/protocol.ts';
import { KeyFileError } from '../storage/key-files.ts';
import { readSealingFiles } from '../storage/sealing-files.ts';
import type { NodeData } from '../storage/node-data.ts';
import type { AdminPort } from '../monitoring/port/admin-port.ts';
import { missingSealingKeys } from './missing-sealing-keys.ts';
import type { NodeParts } from './node-parts.ts';

const FRESH_MS = 10_000;

/** @throws ListenError if it cannot listen on the address */
export async function openAdminPort(
  listen: string,
  { self, genesis, known }: Pick<NodeData, 'self' | 'genesis' | 'known'>,
  log: Log,
): Promise<AdminPort> {
  // Loaded on demand, because most nodes have no admin port.
  const [{ AdminPort: Port }, { page }] = await Promise.all([
    import('../monitoring/port/admin-port.ts'),
    import('../monitoring/port/page.ts'),
  ]);
  const options = {
    listen: readListen(listen, 'the admin port'),
    node: self,
    cluster: genesis.document.name,
    protocol: genesis.document.protocol,
    address: known.addressOf(self),
  };
  const admin = new Port(options, { log, page });
  await admin.listen();
  return admin;
}

/** Returns a cached lookup of the prefixes for which the node has sealing keys. */
function prefixesAt(directory: string): () => readonly string[] {
  let known: readonly string[] = [];
  let readMs = -Infinity;
  return () => {
    if (performance.now() - readMs < FRESH_MS) return known;
    readMs = performance.now();
    try {
      known = readSealingFiles(directory).map(({ prefix }) => prefix);
    } catch (error) {
      // `doctor` explains what is wrong with the file.
      if (!(error instanceof KeyFileError)) throw error;
    }
    return known;
  };
}

/**
 * Reports the state of the node's components on the admin port. `missing`: returns why the node cannot serve
 * applications yet.
 */
export function watchParts(
  admin: AdminPort,
  parts: NodeParts,
  missing: () => readonly string[],
): void {
  const { host, links, epochs, context, data } = parts;
  const faults = faultsOf(data.genesis.document.protocol);
  const knownPrefixes = prefixesAt(data.path);
  links.adminPort = admin.portAtListedHost;
  admin.watch({
    report: () => reportOf(host.status(), context),
    membership: () => ({
      configuration: epochs.configuration,
      faults,
      keySince: (id) => epochs.keySince(id),
      replacementOf: (id) => epochs.replacementOf(id),
    }),
    connections: () => links.counts,
    missing,
    // The host name comes from the configuration, so a faulty peer cannot make the dashboard link to another machine.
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
