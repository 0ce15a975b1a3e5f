/** Checks that the ports of `--admin` and `--etcd` are free. */
import { hintOf } from '../../base/hint.ts';
import { formatList } from '../../base/text.ts';
import { checkEtcdListeners } from '../../server/etcd/api.ts';
import { formatAddress, toListenError, ListenError, type Address } from '../../network/address.ts';
import { isPortFree } from '../../network/free-ports.ts';
import type { NodeTlsOptions } from '../../network/tls/node-tls.ts';
import { parseListenAddress } from '../../network/user-address.ts';
import { DiskError } from '../../storage/disk-error.ts';
import type { NodeFlags } from '../flags.ts';
import type { NodeUnderDiagnosis } from './files.ts';
import { faultFinding, okFinding, warningFinding, type DoctorFinding } from './finding.ts';

export async function checkPorts(
  node: NodeUnderDiagnosis,
  { admin, etcd }: NodeFlags,
  tls: NodeTlsOptions,
  isRunning: boolean,
): Promise<readonly DoctorFinding[]> {
  const found: DoctorFinding[] = [];
  if (admin !== undefined)
    found.push(
      await checkPort('admin port', isRunning, () => [parseListenAddress(admin, 'the admin port')]),
    );
  if (etcd !== undefined)
    found.push(
      await checkPort('etcd port', isRunning, () =>
        checkEtcdListeners(etcd, node, node.directory, tls),
      ),
    );
  return found;
}

/** A port in use is only a warning if the node is running, because the node itself may be using it. */
export function portInUseFinding(check: string, where: string, isRunning: boolean): DoctorFinding {
  const text = `${where} is taken by another process`;
  return isRunning
    ? warningFinding(check, `${text}, or by this node`, 'stop that process, unless it is this node')
    : faultFinding(check, text, 'the node cannot start: stop that process, or use another port');
}

async function checkPort(
  check: string,
  isRunning: boolean,
  read: () => readonly Address[],
): Promise<DoctorFinding> {
  try {
    const addresses = read();
    for (const { host, port } of addresses) {
      const where = formatAddress({ host, port });
      const isFree = await isPortFree(host, port).catch((error: unknown) => {
        throw toListenError(where, error as Error);
      });
      if (!isFree) return portInUseFinding(check, where, isRunning);
    }
    return okFinding(
      check,
      `${formatList(addresses.map(formatAddress))} ${addresses.length > 1 ? 'are' : 'is'} free`,
    );
  } catch (error) {
    if (!(error instanceof ListenError || error instanceof DiskError)) throw error;
    return faultFinding(check, hintOf(error), 'the node would refuse to start with this error');
  }
}
