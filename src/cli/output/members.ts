/** Formats the output of `member list` and `client list`. */
import { list } from '../../base/text.ts';
import type { ClientRecord, Configuration } from '../../consensus/model/configuration.ts';
import { whyNotSuspended } from '../../consensus/model/exchange.ts';
import { evidenceAgainst, faultsIn } from '../../monitoring/health/cluster-view.ts';
import { fingerprint } from '../cluster/members.ts';
import type { ClusterStatus, NodeLine } from '../cluster/status.ts';
import { healthText, heardText, joinedText, keyText, removableText } from './status.ts';
import type { Style } from './style.ts';
import { left, right, tableOf } from './table.ts';
import type { ColumnOf } from './table.ts';
import { age, grouped } from './text.ts';

const MEMBERS: readonly ColumnOf<NodeLine & Pick<ClusterStatus, 'leader'>>[] = [
  [left('node'), ({ id }) => id],
  [left('address', 2), ({ address }) => address],
  [
    left('role'),
    ({ id, leader, member }, style) => (id === leader ? style('bold', 'leader') : member.standing),
  ],
  [right('joined', 1), joinedText],
  [left('key', 3), keyText],
  [right('lag', 4), ({ report, lag }) => (report === null ? '-' : grouped(lag))],
  [right('last heard', 0), heardText],
  [left('health'), healthText],
  [left('removable', 5), removableText],
];

export function membersTable(
  { nodes, leader }: ClusterStatus,
  style: Style,
  widthMax: number,
): string {
  const lines = nodes.map((line) => ({ ...line, leader }));
  return tableOf(MEMBERS, lines, style, widthMax);
}

/**
 * The notes below the table of members: faulty nodes, nodes that cannot be removed (each reason once), and standbys
 * that can replace a voter.
 */
export function memberSentences(cluster: ClusterStatus): readonly string[] {
  const { nodes, configuration } = cluster;
  const { deadAfterMs, voters, suspended } = configuration;
  const reasons = new Set(nodes.flatMap(({ member }) => member.whyNotRemovable ?? []));
  const kept = [...reasons].map((reason) => {
    const ids = nodes.filter(({ member }) => member.whyNotRemovable === reason).map(({ id }) => id);
    return `${list(ids)} cannot be removed: ${reason}`;
  });
  const standbys = nodes
    .filter(({ member, health }) => member.standing === 'standby' && health.state === 'up')
    .map(({ id }) => id);
  const whose = [
    ...(deadAfterMs === null ? [] : [`is silent for ${age(deadAfterMs)}`]),
    ...(whyNotSuspended(configuration) === null ? ['is convicted'] : []),
  ];
  const isReady = whose.length > 0 && standbys.length > 0;
  const ready = isReady
    ? [`${list(standbys)} may take the place of a voter that ${whose.join(', or ')}`]
    : [];
  const ids = nodes.map(({ id }) => id);
  const convicted = ids
    .filter((id) => !suspended.includes(id) && evidenceAgainst(cluster, id).length > 0)
    .map((id) =>
      voters.includes(id)
        ? `${id} still votes. Find out why it is convicted, then give it another key: tangaroa member rotate-key ${id}`
        : `${id} replaces nobody, because it is convicted. To end that, remove it, and let it join again: tangaroa member remove ${id}`,
    );
  return [...faultsIn(cluster, ids), ...convicted, ...kept, ...ready];
}

const CLIENTS: readonly ColumnOf<ClientRecord>[] = [
  [left('client'), ({ name }) => name],
  [left('role'), ({ role }) => role],
  [right('joined'), ({ listed }) => String(listed)],
  [left('key'), ({ publicKey }) => fingerprint(publicKey)],
];

export function clientsTable({ clients }: Configuration, style: Style): string {
  return tableOf(CLIENTS, clients, style);
}
