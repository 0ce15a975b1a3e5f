/** Creates the files of a cluster atomically: the genesis document, the data directories and the client keys. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { utf8 } from '../../base/bytes.ts';
import { mayAccess, onlyKey, prefixesIn } from '../../base/role.ts';
import { forShell } from '../../base/text.ts';
import { certifyEtcdClient } from '../../network/certificates/self-signed.ts';
import { isLoopback, readAddress } from '../../network/typed-address.ts';
import { FilledError, makeDirectory } from '../../platform/make-directory.ts';
import { planCluster, writeCluster } from '../../storage/cluster-files.ts';
import type { NewCluster } from '../../storage/cluster-files.ts';
import { clientKeyFile } from '../../storage/key-files.ts';
import type { Genesis, GenesisDocument } from '../../wire/genesis.ts';
import { CliError } from '../cli-error.ts';
import { ETCD_PORT } from '../flags.ts';
import { knownError } from '../known-error.ts';
import { prefixWarnings } from '../output/configuration.ts';
import { lines } from '../output/text.ts';
import type { World } from '../world.ts';
import { GENESIS_FILE, shownPath } from './files.ts';
import type { ClusterPlan } from './plan.ts';

export const KNOWS_ALL_KEYS =
  'this machine knows the keys of all nodes, so its owner can act as the whole cluster. Parties that distrust each other use requests: docs/sharing.md';

/**
 * Creates the cluster in `directory`, which must be empty or not exist. `extend`: adds further files to the staging
 * directory. `finish`: runs before the files are moved to `directory`.
 *
 * @throws CliError `usage` if the plan makes no valid genesis, `environment` if the directory cannot be written
 */
export async function makeCluster(
  { cwd, err }: World,
  directory: string,
  plan: ClusterPlan,
  extend?: (workshop: string, cluster: NewCluster) => Promise<void>,
  finish?: () => Promise<void>,
): Promise<Genesis> {
  const planned = planCluster(plan, Date.now());
  if (!planned.ok)
    throw new CliError('usage', `these options do not make a valid cluster: ${planned.reason}`);
  const { cluster } = planned;
  const shown = shownPath(directory, cwd);
  try {
    await makeDirectory(directory, GENESIS_FILE, async (workshop) => {
      await writeCluster(workshop, cluster);
      await extend?.(workshop, cluster);
      if (plan.trustDomain !== undefined) {
        // Loaded on demand, because most clusters have no certificates.
        const { makeCertificates } = await import('./certificates.ts');
        const { clients } = cluster.genesis.document;
        await makeCertificates(workshop, plan.trustDomain, plan.voters, clients);
      }
      if (plan.encrypted === true && plan.service === 'etcd')
        for (const { member, secretKey } of cluster.clients)
          await certifyEtcdClient(workshop, member.name, secretKey);
      await finish?.();
    });
  } catch (error) {
    if (error instanceof FilledError) {
      const isCluster = existsSync(path.join(directory, GENESIS_FILE));
      const what = isCluster ? 'holds a cluster already' : 'is not empty';
      throw new CliError('environment', `${shown} ${what}; nothing is overwritten`, {
        code: 'directory-exists',
        hint: 'name another directory, or remove this one yourself',
        cause: error,
      });
    }
    const known = knownError(error, `make a cluster in ${shown}`);
    const isOfPlace = known instanceof CliError && known.exit === 'environment';
    if (!isOfPlace || known.hint !== undefined) throw known;
    throw known.extended({
      hint: 'name another directory, or check its permissions and free space',
    });
  }
  await err.write(lines(prefixWarnings(null, cluster.genesis.configuration)));
  return cluster.genesis;
}

/**
 * Chooses a client and a key for an example `put`. The client's key file must be in `directory`, and its role must
 * allow the write. Returns null if there is no such client.
 */
export function firstWriter(
  directory: string,
  clients: GenesisDocument['clients'],
): { readonly name: string; readonly key: string } | null {
  const here = clients.filter(({ name }) => existsSync(clientKeyFile(directory, name)));
  const greeting = 'greeting';
  const free = here.find(({ role }) => mayAccess(role, 'write', onlyKey(utf8(greeting))));
  if (free !== undefined) return { name: free.name, key: greeting };
  const [bound] = here.flatMap(({ name, role }) =>
    prefixesIn(role, 'write').map((prefix) => ({ name, key: prefix + greeting })),
  );
  return bound ?? null;
}

/** The commands that start the new nodes and write a first value, ready to paste. */
export function startSteps(
  directory: string,
  cwd: string,
  { service, clients, voters }: GenesisDocument,
): readonly string[] {
  const isEtcd = service === 'etcd';
  const shown = shownPath(directory, cwd);
  const writer = isEtcd ? null : firstWriter(directory, clients);
  // All loopback addresses are on one machine.
  const machines = voters.map(({ address }) => {
    const { host } = readAddress(address);
    return isLoopback(host) ? 'this' : host;
  });
  return [
    'start each node, on its machine:',
    ...voters.map(({ id, address }, at) => {
      const home = forShell(path.join(shown, id));
      // Nodes on one machine cannot share a port.
      const before = machines.slice(0, at).filter((each) => each === machines[at]).length;
      // W1: a node without its own client cannot serve the etcd API, and would refuse to start with `--etcd`.
      const isServing = isEtcd && clients.some(({ name }) => name === id);
      const port = isServing ? ` --etcd ${ETCD_PORT + before}` : '';
      return `  tangaroa start ${home}${port}    # ${address}`;
    }),
    ...(isEtcd
      ? [
          'then:',
          `  etcdctl put greeting 'kia ora'    # or any other etcd client, on the machine of a node`,
        ]
      : []),
    ...(writer === null
      ? []
      : [
          'then:',
          `  tangaroa put ${forShell(writer.key)} 'kia ora' --cluster ${forShell(shown)} --key ${writer.name}`,
        ]),
  ];
}
