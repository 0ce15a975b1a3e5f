/** Explains why nodes refuse a client's requests. C3: each refusal comes from a single node, with a reason. */
import { DEFAULT_INVOCATION, type Invocation } from '../base/hint.ts';
import { wildcardWarning } from '../base/prefix.ts';
import { permittedPrefixes } from '../base/role.ts';
import { formatAge, groupDigits } from '../base/text.ts';
import type { ClientRecord } from '../consensus/model/configuration.ts';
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
  const cause = diagnoseRequests(view, client, others, keepsHistory, run);
  if (limit === undefined) return cause;
  // L2: a limit on connections is always named, whichever key asks, because the refused key cannot ask.
  const text = [...(cause === null ? [] : [cause.text]), describeRefusal(view, limit)].join('; ');
  return { code: cause?.code ?? limit.code, text, detail: { ...cause?.detail, refusals: recent } };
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
