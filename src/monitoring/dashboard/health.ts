/** Summarizes the health of the cluster in a headline and a few sentences. */
import { formatList, formatUsedSpace, isSpaceNearlyFull } from '../../base/text.ts';
import type { ClusterOverview, MemberOverview } from '../../health/overview.ts';

export type HealthLevel = 'well' | 'worn' | 'lost';

const VOTING: readonly MemberOverview['standing'][] = ['voter', 'leaving'];
const ASK_ALL = 'run “tangaroa why”';

export function healthLevelOf(overview: ClusterOverview): HealthLevel {
  const { stalled, reserve, notReady, leader, diverged } = overview;
  if (stalled !== null) return overview.starting ? 'worn' : 'lost';
  const isShort = reserve.mayStop <= 0 || reserve.healthy < reserve.voters;
  const isAbnormal =
    leader === null ||
    overview.logAhead !== null ||
    diverged.length > 0 ||
    faultyIn(overview).length > 0;
  const isNearlyFull = nearlyFullLimits(overview).length > 0;
  return isShort || isAbnormal || isNearlyFull || notReady.length > 0 ? 'worn' : 'well';
}

/**
 * The page's title. If writes fail, it names the node that sees this, because that node may be cut off while the others
 * still have a quorum.
 */
export function healthHeadline(overview: ClusterOverview): string {
  const { node, leader, members, stalled, diverged } = overview;
  const level = healthLevelOf(overview);
  if (level === 'well') return 'All is well';
  if (stalled !== null && overview.starting) return `${node} is starting`;
  if (stalled !== null)
    return `Writes are failing, as ${node} sees it: ${causeAndRemedy(overview)}`;
  const faulty = faultyIn(overview);
  if (faulty.length > 0) return `Available, but ${formatList(faulty)} signed contradictions`;
  const isCutOff = members.some(({ id, state }) => id === leader && state === 'silent');
  const [nearlyFull] = nearlyFullLimits(overview);
  if (nearlyFull !== undefined)
    return `Available, but ${nearlyFull.prefix || 'the cluster'} is nearly full`;
  if (isCutOff) return `${node} does not reach ${leader}`;
  if (leader === null) return `${node} knows no leader yet`;
  if (diverged.length > 0) return 'Available, but the nodes’ states differ';
  if (overview.logAhead !== null) return 'Available, but values do not expire';
  const { healthy, voters } = overview.reserve;
  if (healthy < voters) return `Degraded: ${healthy} of ${voters} voters`;
  return overview.notReady.length > 0 ? `${node} is not ready` : 'Available, but no voter may fail';
}

/** Writes fail, although enough voters seem to work. A voter that has stopped counts as silent only seconds later. */
function isCauseUnknown({ stalled, reserve }: ClusterOverview): boolean {
  return stalled !== null && reserve.mayStop >= 0;
}

export function describeVoters(overview: ClusterOverview): string {
  const { healthy, voters, quorum } = overview.reserve;
  return isCauseUnknown(overview)
    ? `${quorum} of ${voters} voters must work together, but do not`
    : `${healthy} of ${voters} voters work, ${quorum} are needed`;
}

function causeAndRemedy({ stalled, members, reserve }: ClusterOverview): string {
  const missing = members
    .filter(({ standing, state }) => VOTING.includes(standing) && state !== 'up')
    .map(({ id }) => id);
  if (stalled?.code === 'no-leader') return `no leader is elected. If this lasts, ${ASK_ALL}`;
  if (stalled?.code !== 'no-quorum' || reserve.mayStop >= 0)
    return `too few voters sign. To see why, ${ASK_ALL}`;
  const needed = -reserve.mayStop;
  const some = needed < missing.length ? `${needed === 1 ? 'one' : needed} of ` : '';
  return `no quorum. Bring back ${some}${formatList(missing)}`;
}

/** Q1: the limits that are nearly full, so that operators are warned before any write is refused. */
function nearlyFullLimits({ space }: ClusterOverview): ClusterOverview['space'] {
  return space.filter(({ used, bytes }) => isSpaceNearlyFull(used, bytes));
}

/**
 * The members that are faulty because of evidence. Evidence against a former key does not count against a node that
 * returned with a new one.
 */
function faultyIn({ members, evidence }: ClusterOverview): readonly string[] {
  const isCulprit = (id: string): boolean => evidence.some(({ culprit }) => culprit === id);
  return members.filter(({ id, state }) => state === 'faulty' && isCulprit(id)).map(({ id }) => id);
}

/** Describes the cluster in sentences, the most important first. */
export function describeHealth(overview: ClusterOverview): string {
  const { stalled, leader, members, diverged, notReady } = overview;
  const troubled = members.filter((member) => member.fault !== null);
  const differing = diverged.map(({ node }) => node);
  const sentences = [
    ...(stalled === null
      ? [
          leader === null ? `${overview.node} knows no leader yet` : `${leader} leads`,
          ...troubled.map(({ id, fault }) => `${id} ${fault}`),
        ]
      : [stalled.text]),
    ...(isCauseUnknown(overview) ? [] : [describeTolerance(overview)]),
    ...(differing.length === 0
      ? []
      : [`The state of ${formatList(differing)} differs from that of a quorum`]),
    ...nearlyFullLimits(overview).map(
      ({ prefix, used, bytes }) =>
        `${prefix || 'The cluster'} is nearly full: ${formatUsedSpace(used, bytes)}`,
    ),
    ...(overview.logAhead === null ? [] : [`Here, ${overview.logAhead.text}`]),
    ...sealedTexts(overview),
    ...certificateTexts(overview),
    ...notReady.filter((reason) => reason !== stalled?.text).map((reason) => `Here, ${reason}`),
  ];
  return `${sentences.join('. ')}.`;
}

/**
 * Names the sealed prefixes, so that operators know that a sealing key is in use. A lost sealing key cannot be
 * replaced.
 */
function sealedTexts({ sealed, lacksKeysFor }: ClusterOverview): readonly string[] {
  const named = (prefixes: readonly string[]): string =>
    prefixes.includes('') ? 'of all keys' : `below ${formatList(prefixes)}`;
  return [
    ...(sealed.length > 0
      ? [`Values ${named(sealed)} are sealed, and lost without the sealing key of their owner`]
      : []),
    ...(lacksKeysFor.length > 0
      ? [`etcd clients cannot write values ${named(lacksKeysFor)}: the sealing key is missing`]
      : []),
  ];
}

const NOTICE_MS = 30 * 86_400_000;

function certificateTexts({
  certificateEndMs,
  clientCertificateEndMs,
  timeMs,
  node,
}: ClusterOverview): readonly string[] {
  const ends = [
    [node, certificateEndMs],
    [`the client of ${node}`, clientCertificateEndMs],
  ] as const;
  return ends.flatMap(([owner, endMs]) => {
    if (endMs === null || endMs - timeMs > NOTICE_MS) return [];
    const verb = endMs < timeMs ? 'expired' : 'expires';
    const day = new Intl.DateTimeFormat('en-GB', { dateStyle: 'long' }).format(endMs);
    return [`The certificate of ${owner} ${verb} on ${day}`];
  });
}

function describeTolerance({ node, reserve, protocol }: ClusterOverview): string {
  const { mayStop, mayLie, healthy, voters } = reserve;
  if (mayStop < 0) return `${mayStop === -1 ? 'One' : -mayStop} of them must come back`;
  const [more, other] = healthy < voters ? ['more ', 'other '] : ['', ''];
  if (mayStop === 0)
    return `No ${other}voter may fail: all ${healthy} that ${node} reaches are needed`;
  const some = mayStop === 1 ? `One ${more}voter` : `${mayStop} ${more}voters`;
  if (protocol === 'raft') return `${some} may crash; none may lie`;
  if (mayLie === mayStop) return `${some} may fail, or lie`;
  return `${some} may crash, and ${mayLie === 0 ? 'none' : mayLie} may lie`;
}
