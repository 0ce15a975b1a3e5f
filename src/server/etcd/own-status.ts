/** Collects the node status that the etcd API reports: the leader, and the space in use. */
import { isPrefixFull } from '../../base/space-limit.ts';
import type { NodeStatus } from '../../etcd/api/ports.ts';
import { isUp, leadershipIn, ownView, reserveOf } from '../../monitoring/health/cluster-view.ts';
import { reportOf } from '../../replica/status.ts';
import { faultsOf } from '../../wire/protocol.ts';
import type { NodeParts } from '../node-parts.ts';

type Parts = Pick<NodeParts, 'host' | 'epochs' | 'context' | 'machine' | 'disk' | 'data'>;

export function ownStatus({ host, epochs, context, machine, disk, data }: Parts): NodeStatus {
  const report = reportOf(host.status(), context);
  const { configuration } = epochs;
  const faults = faultsOf(data.genesis.document.protocol);
  const view = ownView(report, {
    configuration,
    faults,
    keySince: (id) => epochs.keySince(id),
    replacementOf: (id) => epochs.replacementOf(id),
  });
  const { leader } = leadershipIn(view);
  // A leader without a quorum commits nothing, so it does not count. In etcd, such a leader steps down.
  const isLed = leader !== null && isUp(view, leader) && reserveOf(view).mayStop >= 0;
  const quota = configuration.limits.find(({ prefix }) => prefix === '')?.bytes ?? 0;
  const used = machine.usedSpace.find(({ prefix }) => prefix === '')?.used;
  return {
    leader: isLed ? leader : null,
    committed: report.core.committed.index,
    quota,
    stateBytes: (quota > 0 ? used : undefined) ?? disk.use?.state ?? 0,
    isFull: isPrefixFull('', configuration.limits, () => machine.usedSpace),
    isWrong: report.diverged?.some(({ node }) => node === data.self) ?? false,
  };
}
