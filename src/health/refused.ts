/** Explains why nodes refuse a client's requests. C3: each refusal comes from a single node, with a reason. */
import { DEFAULT_INVOCATION, type Invocation } from '../base/hint.ts';
import { wildcardWarning } from '../base/prefix.ts';
import { permittedPrefixes } from '../base/role.ts';
import { formatAge, groupDigits, pluralize } from '../base/text.ts';
import { ownClientOf, type ClientRecord } from '../consensus/model/configuration.ts';
import type { RefusalSummary } from '../wire/report.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import { highestConfirmedValue, type ClusterView } from './cluster-view.ts';
import { spaceUsageByPrefix, describeSpaceUsed, diagnoseNoSpace } from './space.ts';

/** Refusals older than this are ignored, because they do not explain present problems. */
const RECENT_MS = 600_000;

const CONNECTION_LIMIT = 'too-many-connections';

type NodeRefusal = RefusalSummary & { readonly node: string };

function roleText({ name, role }: ClientRecord): readonly string[] {
  const warnings = permittedPrefixes(role, 'read').flatMap(
    (prefix) => wildcardWarning(prefix) ?? [],
  );
  return [`${name} has the role ${role}`, ...warnings];
}

/**
 * Explains why nodes refuse the requests of `client`. Returns null if no answering node remembers a refusal, which does
 * not prove that there was none. `keepsHistory` is true if the service keeps old values, as the etcd service does.
 */
export function diagnoseRefusals(
  view: ClusterView,
  client: ClientRecord,
  keepsHistory = false,
  run: Invocation = DEFAULT_INVOCATION,
): ClusterDiagnosis | null {
  const recent = [...view.reports].flatMap(([node, { refused }]) =>
    refused.filter(({ agoMs }) => agoMs <= RECENT_MS).map((refusal) => ({ ...refusal, node })),
  );
  recent.sort((a, b) => a.agoMs - b.agoMs);
  const limit = recent.find(({ code }) => code === CONNECTION_LIMIT);
  const others = recent.filter(({ code }) => code !== CONNECTION_LIMIT);
  const causes = [
    diagnoseDeniedEtcdWrites(view),
    diagnoseRequests(view, client, others, keepsHistory, run),
  ].filter((each) => each !== null);
  const last = causes.at(-1);
  const cause =
    last === undefined ? null : { ...last, text: causes.map((each) => each.text).join('; ') };
  if (limit === undefined) return cause;
  // L2: a limit on connections is always named, whichever key asks, because the refused key cannot ask.
  const text = [...(cause === null ? [] : [cause.text]), describeRefusal(view, limit)].join('; ');
  return { code: cause?.code ?? limit.code, text, detail: { ...cause?.detail, refusals: recent } };
}

/** W15: a node's etcd API denies these writes itself, so they never become requests. */
function diagnoseDeniedEtcdWrites({
  reports,
  configuration,
}: ClusterView): ClusterDiagnosis | null {
  const denials = [...reports].flatMap(([node, { deniedEtcdWrites: denied }]) =>
    denied !== undefined && denied.agoMs <= RECENT_MS ? { node, ...denied } : [],
  );
  if (denials.length === 0) return null;
  const texts = denials.map(({ node, count, agoMs }) => {
    const role = ownClientOf(configuration, node)?.role;
    const own = role === undefined ? '' : `, and its client has the role ${role}`;
    return `${node} denied ${pluralize(count, 'etcd write')}, the last ${formatAge(agoMs)} ago${own}`;
  });
  const advice =
    "the roles of both the node and the program must allow a write. If the node's is too weak, its log names the remedy, as etcd-write-denied";
  return { code: 'forbidden', text: [...texts, advice].join('; '), detail: { denials } };
}

/** `refusals` begins with the newest. */
function diagnoseRequests(
  view: ClusterView,
  client: ClientRecord,
  refusals: readonly NodeRefusal[],
  keepsHistory: boolean,
  run: Invocation,
): ClusterDiagnosis | null {
  if (client.role === 'reader')
    return {
      code: 'forbidden',
      text: `the client ${client.name} has the role reader, so all its writes are refused`,
    };
  const own = refusals.filter((refusal) => refusal.client === client.id);
  const [last] = own.length === 0 ? refusals : own;
  const noSpace = diagnoseNoSpace(view, keepsHistory, run);
  if (noSpace !== null && (own.length === 0 || last?.code === noSpace.code)) return noSpace;
  if (last === undefined) return null;
  const { code } = last;
  const listed = view.configuration.clients.find(({ id }) => id === last.client);
  const context = [
    ...(code === 'forbidden' && listed !== undefined ? roleText(listed) : []),
    ...(code === 'no-space' ? spaceUsageByPrefix(view).map(describeSpaceUsed) : []),
  ];
  return { code, text: [describeRefusal(view, last), ...context].join('; '), detail: { refusals } };
}

function describeRefusal(view: ClusterView, last: NodeRefusal): string {
  const { node, code, detail, agoMs, count } = last;
  const isSame = (other: RefusalSummary): boolean => other.code === code && other.detail === detail;
  const listed = view.configuration.clients.find(({ id }) => id === last.client);
  // If the client is no longer listed, only its id is known.
  const name = listed?.name ?? last.client;
  const often = count === 1 ? '' : `, the last of ${groupDigits(count)} such refusals`;
  // The detail is shown only if enough nodes report it. A single faulty node could otherwise insert false advice.
  const isAgreed = highestConfirmedValue(view, ({ refused }) => Number(refused.some(isSame))) > 0;
  const why = isAgreed ? `: ${detail}${often}` : `${often}; --json shows the reason that it gives`;
  const what = code === CONNECTION_LIMIT ? 'a connection' : 'a request';
  return `${node} refused ${what} of ${name} ${formatAge(agoMs)} ago (${code})${why}`;
}
