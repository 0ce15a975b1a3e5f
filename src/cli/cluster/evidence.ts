/** Loads evidence for commands, from the nodes of a cluster or from a file. */
import { shortHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { EvidenceReport, HeldEvidence } from '../../client/admin/evidence.ts';
import { EvidenceChecker, type EvidenceVerdict } from '../../client/admin/evidence-proof.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { EpochHistory } from '../../crypto/epochs.ts';
import { nativeDigest, bestNativeEd25519 } from '../../platform/native-crypto.ts';
import { CliError } from '../cli-error.ts';
import { readLines, type InputLine } from '../input/lines.ts';
import { openInput } from '../input/source.ts';
import type { CliContext } from '../command.ts';
import type { CliRuntime } from '../runtime.ts';
import type { ClusterFiles } from './files.ts';
import type { CliSession } from './session.ts';
import { recheckLaggingNodes, statusFromReports, type ClusterStatus } from './status.ts';

const IDS_SHOWN = 8;
const ID = /^[0-9a-f]{1,64}$/u;

export interface ClusterEvidence extends Omit<EvidenceReport, 'nodes'> {
  readonly cluster: ClusterStatus;
}

/** Queries every node for its evidence, and waits up to `--timeout`. */
export async function fetchEvidence(session: CliSession): Promise<ClusterEvidence> {
  const report = await session.client.evidence(session.call);
  return {
    ...report,
    cluster: await recheckLaggingNodes(session, statusFromReports(session, report.nodes)),
  };
}

export function warnIfNodesUnreachable(
  { cluster }: ClusterEvidence,
  { warnings }: CliContext,
): void {
  const { reports, nodes } = cluster;
  if (reports.size < nodes.length)
    warnings.add([
      `only ${reports.size} of ${nodes.length} nodes answered, so evidence held by the others is missing`,
    ]);
}

/** @throws CliError `not-found` if the cluster runs plain Raft, which has no evidence */
export function requireEvidenceSupport({ signs }: ClusterEvidence): void {
  const reason = 'the protocol is plain Raft: its nodes sign nothing, so there is no evidence';
  if (!signs) throw new CliError('not-found', reason, { code: 'no-evidence' });
}

/** @throws CliError `unavailable` if no node answers, `not-found` if there can be no evidence */
export async function fetchProvenEvidence(session: CliSession): Promise<readonly HeldEvidence[]> {
  const view = await fetchEvidence(session);
  const { reports, nodes } = view.cluster;
  if (reports.size === 0)
    throw new CliError('unavailable', `none of the ${nodes.length} nodes answered`, {
      code: 'unreachable',
      hint: `see ${session.asClient('status')}`,
      retryable: true,
    });
  requireEvidenceSupport(view);
  warnIfNodesUnreachable(view, session);
  return view.proven;
}

/**
 * Finds the piece of evidence whose id begins with `id`. If `id` is undefined, `all` must contain exactly one piece.
 *
 * @throws CliError `usage` if the id is invalid or ambiguous, `not-found` if nothing matches
 */
export function findEvidenceById(
  all: readonly HeldEvidence[],
  id: string | undefined,
  where: string,
): HeldEvidence {
  const text = id?.toLowerCase() ?? '';
  if (id !== undefined && !ID.test(text))
    throw new CliError(
      'usage',
      `'${id}' is not an evidence id, which has 1 to 64 hexadecimal digits`,
      { code: 'bad-id', hint: (run) => `see ${run.asClient('evidence list')}` },
    );
  const found = all.filter((evidence) => evidence.id.startsWith(text));
  const [first] = found;
  if (first === undefined) {
    const what = id === undefined ? 'no evidence' : `there is no evidence with the id ${id}`;
    throw new CliError('not-found', `${where} holds ${what}`, { code: 'no-evidence' });
  }
  if (found.length === 1) return first;
  const ids = found.slice(0, IDS_SHOWN).map((evidence) => shortHex(evidence.id));
  const more = found.length > IDS_SHOWN ? ` and ${found.length - IDS_SHOWN} more` : '';
  const what =
    id === undefined
      ? `${where} holds ${found.length} pieces of evidence`
      : `'${id}' matches ${found.length} pieces of evidence`;
  const hint = `choose one: ${ids.join(', ')}${more}`;
  throw new CliError('usage', what, { code: 'ambiguous-id', hint });
}

export const VERIFICATION_FAILURES = {
  unreadable: { text: 'cannot be read', exit: 'input' },
  'other-cluster': { text: 'is not judged', exit: 'damaged' },
  'not-proven': { text: 'DOES NOT HOLD', exit: 'not-proven' },
} as const;

interface VerifiedLine extends Pick<InputLine, 'number'> {
  readonly verdict: EvidenceVerdict;
  /** The culprit, if the key that signed has been replaced since. */
  readonly replaced: readonly NodeId[];
}

/**
 * Verifies each line of a file, or of standard input.
 *
 * @throws CliError if it cannot be read, is too large, or has no line
 */
export async function* verifyEvidenceFile(
  file: string,
  { genesis, epochs }: Pick<ClusterFiles, 'genesis' | 'epochs'>,
  runtime: CliRuntime,
): AsyncGenerator<VerifiedLine> {
  const { name, chunks } = await openInput(file, runtime);
  const deps = { digest: nativeDigest, ed25519: bestNativeEd25519() };
  const checker = new EvidenceChecker(genesis, deps, () => epochs);
  const history = new EpochHistory(genesis.entry, epochs);
  const bad = (what: string): CliError =>
    new CliError('input', `${name} ${what}`, { code: 'bad-evidence' });
  const options = {
    name,
    bytesMax: limits.evidenceLineBytesMax,
    advice: 'the line is too long to be evidence',
  };
  let isEmpty = true;
  for await (const line of readLines(chunks, options)) {
    if (line.endOffset > limits.evidenceFileBytesMax)
      throw bad(`has more than ${limits.evidenceFileBytesMax} bytes`);
    if (line.text === '') continue;
    isEmpty = false;
    const verdict = verifyLine(line, checker);
    const replaced = verdict.ok
      ? history.replacedSince(verdict.evidence.epoch, [verdict.evidence.culprit])
      : [];
    yield { number: line.number, verdict, replaced };
  }
  if (isEmpty) throw bad('holds no evidence: it is empty');
}

function verifyLine({ text, isEnded }: InputLine, checker: EvidenceChecker): EvidenceVerdict {
  if (text === null) return { ok: false, fault: 'unreadable', reason: 'not UTF-8' };
  const verdict = checker.line(text);
  const isTruncated = !isEnded && text.startsWith('{') && !text.endsWith('}');
  if (verdict.ok || verdict.fault !== 'unreadable' || !isTruncated) return verdict;
  return {
    ...verdict,
    reason: `${verdict.reason}. The file seems to be truncated: copy or export it again`,
  };
}
