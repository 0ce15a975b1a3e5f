/** Explains why nodes refuse a client's requests. C3: each refusal comes from a single node, with a reason. */
import { DEFAULT_INVOCATION, type Invocation } from '../../base/hint.ts';
import { wildcardWarning } from '../../base/prefix.ts';
import { permittedPrefixes } from '../../base/role.ts';
import { formatAge, groupDigits } from '../../base/text.ts';
import type { ClientRecord } from '../../consensus/model/configuration.ts';
import type { RefusalSummary } from '../../wire/report.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import { highestConfirmedValue, type ClusterView } from './cluster-view.ts';
import { spaceUsageByPrefix, describeSpaceUsed, diagnoseNoSpace } from './space.ts';

/** Refusals older than this are ignored, because they do not explain present problems. */
const RECENT_MS = 600_000;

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
  if (client.role === 'reader')
    return {
      code: 'forbidden',
      text: `the client ${client.name} has the role reader, so all its writes are refused`,
    };
  const refusals = [...view.reports].flatMap(([node, { refused }]) =>
    refused.filter(({ agoMs }) => agoMs <= RECENT_MS).map((refusal) => ({ ...refusal, node })),
  );
  refusals.sort((a, b) => a.agoMs - b.agoMs);
  const own = refusals.filter((refusal) => refusal.client === client.id);
  const [last] = own.length === 0 ? refusals : own;
  const noSpace = diagnoseNoSpace(view, keepsHistory, run);
  if (noSpace !== null && (own.length === 0 || last?.code === noSpace.code)) return noSpace;
  if (last === undefined) return null;
  const { node, code, detail, agoMs, count } = last;
  const isSame = (other: RefusalSummary): boolean => other.code === code && other.detail === detail;
  const listed = view.configuration.clients.find(({ id }) => id === last.client);
  // If the client is no longer listed, only its id is known.
  const name = listed?.name ?? last.client;
  const often = count === 1 ? '' : `, the last of ${groupDigits(count)} such refusals`;
  // The detail is shown only if enough nodes report it. A single faulty node could otherwise insert false advice.
  const isAgreed = highestConfirmedValue(view, ({ refused }) => Number(refused.some(isSame))) > 0;
  const why = isAgreed ? `: ${detail}${often}` : `${often}; --json shows the reason that it gives`;
  const text = `${node} refused a request of ${name} ${formatAge(agoMs)} ago (${code})${why}`;
  const context = [
    ...(code === 'forbidden' && listed !== undefined ? roleText(listed) : []),
    ...(code === 'no-space' ? spaceUsageByPrefix(view).map(describeSpaceUsed) : []),
  ];
  return { code, text: [text, ...context].join('; '), detail: { refusals } };
}
