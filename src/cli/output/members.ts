/** Formats the output of `member list` and `client list`. */
import { shortHex } from '../../base/bytes.ts';
import { formatHint, type Invocation } from '../../base/hint.ts';
import { formatAge, formatList, groupDigits } from '../../base/text.ts';
import type { ClientRecord, Configuration } from '../../consensus/model/configuration.ts';
import { whyCannotSuspendVoter } from '../../consensus/model/voter-replacement.ts';
import {
  describeExhaustedTolerance,
  describeNodeFaults,
  evidenceAgainst,
} from '../../health/cluster-view.ts';
import type { ClusterStatus, NodeStatusRow } from '../cluster/status.ts';
import {
  formatHealth,
  formatLastContact,
  formatMemberJoinEpoch,
  formatMemberKey,
  formatIsMemberRemovable,
} from './status.ts';
import type { TextStyler } from './style.ts';
import {
  leftAlignedColumn,
  rightAlignedColumn,
  formatItemTable,
  type ColumnWithFormatter,
} from './table.ts';

const MEMBERS: readonly ColumnWithFormatter<NodeStatusRow & Pick<ClusterStatus, 'leader'>>[] = [
  [leftAlignedColumn('node'), ({ id }) => id],
  [leftAlignedColumn('address', 2), ({ address }) => address],
  [
    leftAlignedColumn('role'),
    ({ id, leader, member }, style) => (id === leader ? style('bold', 'leader') : member.standing),
  ],
  [rightAlignedColumn('joined', 1), formatMemberJoinEpoch],
  [leftAlignedColumn('key', 3), formatMemberKey],
  [rightAlignedColumn('lag', 4), ({ report, lag }) => (report === null ? '-' : groupDigits(lag))],
  [rightAlignedColumn('last heard', 0), formatLastContact],
  [leftAlignedColumn('health'), formatHealth],
  [leftAlignedColumn('removable', 5), formatIsMemberRemovable],
];

export function membersTable(
  { nodes, leader }: ClusterStatus,
  style: TextStyler,
  widthMax: number,
): string {
  const lines = nodes.map((line) => ({ ...line, leader }));
  return formatItemTable(MEMBERS, lines, style, widthMax);
}

export function memberListNotes(cluster: ClusterStatus, run: Invocation): readonly string[] {
  const { nodes, configuration } = cluster;
  const { deadAfterMs, voters, suspended } = configuration;
  const reasons = nodes.map(({ member }) => formatHint(member.whyNotRemovable ?? '', run));
  const kept = [...new Set(reasons)].filter(Boolean).map((reason) => {
    const ids = nodes.filter((_, at) => reasons[at] === reason).map(({ id }) => id);
    return `${formatList(ids)} cannot be removed: ${reason}`;
  });
  const standbys = nodes
    .filter(({ member, health }) => member.standing === 'standby' && health.state === 'up')
    .map(({ id }) => id);
  const whose = [
    ...(deadAfterMs === null ? [] : [`is silent for ${formatAge(deadAfterMs)}`]),
    ...(whyCannotSuspendVoter(configuration) === null ? ['is convicted'] : []),
  ];
  const isReady = whose.length > 0 && standbys.length > 0;
  const ready = isReady
    ? [`${formatList(standbys)} may replace a voter that ${whose.join(', or ')}`]
    : [];
  const ids = nodes.map(({ id }) => id);
  const convicted = ids
    .filter((id) => !suspended.includes(id) && evidenceAgainst(cluster, id).length > 0)
    .map((id) =>
      voters.includes(id)
        ? `${id} still votes. Find out why it signed contradictory statements, then give it another key: ${run.asAdmin('member rotate-key')} ${id}`
        : `${id} cannot replace a voter, because it is proven faulty. To fix that, remove it, and let it join again: ${run.asAdmin('member remove')} ${id}`,
    );
  const faults = [...describeNodeFaults(cluster, ids, run), ...describeExhaustedTolerance(cluster)];
  return [...faults, ...convicted, ...kept, ...ready];
}

const CLIENTS: readonly ColumnWithFormatter<ClientRecord>[] = [
  [leftAlignedColumn('client'), ({ name }) => name],
  [leftAlignedColumn('role'), ({ role }) => role],
  [rightAlignedColumn('joined'), ({ listed }) => String(listed)],
  [leftAlignedColumn('key'), ({ publicKey }) => shortHex(publicKey)],
];

export function clientsTable({ clients }: Configuration, style: TextStyler): string {
  return formatItemTable(CLIENTS, clients, style);
}
