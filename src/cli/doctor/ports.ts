/** Checks that the ports of `--admin` and `--etcd` are free. */
import { list } from '../../base/text.ts';
import { checkEtcdApi } from '../../server/etcd/api.ts';
import { formatAddress, listenError, ListenError } from '../../network/address.ts';
import type { Address } from '../../network/address.ts';
import { isFree } from '../../network/free-ports.ts';
import type { NodeTlsOptions } from '../../network/tls/node-tls.ts';
import { readListen } from '../../network/typed-address.ts';
import { DiskError } from '../../storage/disk-error.ts';
import type { Flags } from '../command.ts';
import type { CheckedNode } from './files.ts';
import { fault, ok, warning } from './finding.ts';
import type { Finding } from './finding.ts';

export async function checkPorts(
  node: CheckedNode,
  { admin, etcd }: Partial<Flags>,
  tls: NodeTlsOptions,
  runs: boolean,
): Promise<readonly Finding[]> {
  const found: Finding[] = [];
  if (admin !== undefined)
    found.push(await checkPort('admin port', runs, () => [readListen(admin, 'the admin port')]));
  if (etcd !== undefined)
    found.push(
      await checkPort('etcd port', runs, () => checkEtcdApi(etcd, node, node.directory, tls)),
    );
  return found;
}

/** `runs`: whether the node is running, and may itself use the port. */
export function portTaken(check: string, where: string, runs: boolean): Finding {
  const text = `${where} is taken by another process`;
  return runs
    ? warning(check, `${text}, or by this node`, 'stop that process, unless it is this node')
    : fault(
        check,
        text,
        'stop that process, or use another port: the node does not start, and prints this message',
      );
}

async function checkPort(
  check: string,
  runs: boolean,
  read: () => readonly Address[],
): Promise<Finding> {
  try {
    const places = read();
    for (const { host, port } of places) {
      const where = formatAddress({ host, port });
      const isOurs = await isFree(host, port).catch((error: unknown) => {
        throw listenError(where, error as Error);
      });
      if (!isOurs) return portTaken(check, where, runs);
    }
    return ok(check, `${list(places.map(formatAddress))} ${places.length > 1 ? 'are' : 'is'} free`);
  } catch (error) {
    if (!(error instanceof ListenError || error instanceof DiskError)) throw error;
    return fault(check, error.message, 'the node does not start, and prints this message');
  }
}
