/** Checks that the ports of `--admin` and `--etcd` are free, and whether other machines can reach them. */
import { hintOf } from '../../base/hint.ts';
import { formatList } from '../../base/text.ts';
import { checkEtcdListeners } from '../../server/etcd/api.ts';
import { formatAddress, toListenError, ListenError, type Address } from '../../network/address.ts';
import { isPortFree } from '../../network/free-ports.ts';
import type { NodeTlsOptions } from '../../network/tls/node-tls.ts';
import { parseListenAddress } from '../../network/user-address.ts';
import { isLoopback } from '../../wire/address.ts';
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
  return [
    ...(await checkPort('admin', admin, isRunning, (at) => [
      parseListenAddress(at, 'the admin port'),
    ])),
    ...(await checkPort('etcd', etcd, isRunning, (at) =>
      checkEtcdListeners(at, node, node.directory, tls),
    )),
  ];
}

/** A port in use is only a warning if the node is running, because the node itself may be using it. */
export function portInUseFinding(check: string, where: string, isRunning: boolean): DoctorFinding {
  const text = `${where} is taken by another process`;
  return isRunning
    ? warningFinding(check, `${text}, or by this node`, 'stop that process, unless it is this node')
    : faultFinding(check, text, 'the node cannot start: stop that process, or use another port');
}

async function checkPort<Flag>(
  name: string,
  flag: Flag | undefined,
  isRunning: boolean,
  parse: (flag: Flag) => readonly Address[],
): Promise<readonly DoctorFinding[]> {
  if (flag === undefined) return [];
  const check = `${name} port`;
  try {
    const addresses = parse(flag);
    const free = await checkFree(check, addresses, isRunning);
    const outer = addresses.filter(({ host }) => !isLoopback(host)).map(formatAddress);
    if (outer.length === 0) return [free];
    const text = `the port listens beyond loopback, at ${formatList(outer)}, where a hostile caller can exhaust this node`;
    const advice = 'let only your own programs reach it (docs/fault-model.md#ports)';
    return [free, warningFinding(`${name} access`, text, advice)];
  } catch (error) {
    if (!(error instanceof ListenError || error instanceof DiskError)) throw error;
    return [faultFinding(check, hintOf(error), 'the node would refuse to start with this error')];
  }
}

async function checkFree(
  check: string,
  addresses: readonly Address[],
  isRunning: boolean,
): Promise<DoctorFinding> {
  for (const { host, port } of addresses) {
    const where = formatAddress({ host, port });
    const isFree = await isPortFree(host, port).catch((error: unknown) => {
      throw toListenError(where, error as Error);
    });
    if (!isFree) return portInUseFinding(check, where, isRunning);
  }
  const verb = addresses.length > 1 ? 'are' : 'is';
  return okFinding(check, `${formatList(addresses.map(formatAddress))} ${verb} free`);
}
