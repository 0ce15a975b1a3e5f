/** `tangaroa evidence list|show|export|verify|watch`. */
import { pluralize } from '../../base/text.ts';
import { shortHex } from '../../base/bytes.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import type { EvidenceVerdict } from '../../client/admin/evidence-proof.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { describeEquivocation } from '../../health/evidence.ts';
import { CliError } from '../cli-error.ts';
import {
  VERIFICATION_FAILURES,
  fetchEvidence,
  requireEvidenceSupport,
  findEvidenceById,
  fetchProvenEvidence,
  warnIfNodesUnreachable,
  verifyEvidenceFile,
} from '../cluster/evidence.ts';
import { loadClusterFiles, writeNewFile } from '../cluster/files.ts';
import { cliHandlerWithClient, withClient, type CliSession } from '../cluster/session.ts';
import type { ExitCodeName } from '../exit-codes.ts';
import {
  CLUSTER_FLAG,
  JSON_FLAG,
  STATUS_QUERY_FLAGS,
  durationFlag,
  type JsonFlags,
  type ClusterFlags,
  type ClientFlags,
} from '../flags.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { explainEvidence } from '../output/evidence-explain.ts';
import {
  evidenceJson,
  evidenceTables,
  evidenceListJson,
  evidenceSummaryJson,
} from '../output/evidence.ts';
import { EvidenceWatchFormatter } from '../output/evidence-watch.ts';
import { formatFields, joinLines, printResult, verifiedLabel } from '../output/text.ts';
import { repeatUntilAborted } from '../stop.ts';

const WATCH_MS = 1_000;
/** If the user names the wrong file, every line is unreadable. So only the first few such lines are shown. */
const UNREADABLE_SHOWN = 5;

const EVIDENCE = `
Examples:
  $ tangaroa evidence list
  $ tangaroa evidence show 8f3a90c2 --explain
  $ tangaroa evidence export --output node3.jsonl     # for anybody with the genesis document
  $ tangaroa evidence verify node3.jsonl --cluster genesis.json
  $ tangaroa evidence watch --json
`;

const LIST = `
This command has verified everything under PROOF. The list of nodes that hold it comes from the
nodes themselves. An id may be shortened if no other id begins with the same digits. Exit code 6
if no node answers.

Examples:
  $ tangaroa evidence list
  $ tangaroa evidence list --json | jq -r '.evidence[].culprit' | sort | uniq -c
`;

const SHOW = `
An id may be shortened if no other id begins with the same digits, and omitted if there is only
one piece. --json always shows both statements completely.

Examples:
  $ tangaroa evidence show 8f3a90c2
  $ tangaroa evidence show 8f3a90c2 --explain
  $ tangaroa evidence show --file node3.jsonl --explain --cluster genesis.json
`;

const VERIFY = `
Needs no running node. Prints a line for each piece: what it proves, or why it proves nothing.
Exit code 0 if all pieces are valid. Otherwise the first invalid piece decides: 3 if it cannot be
read, 9 if it belongs to another cluster, 13 if it proves nothing. It warns if the key that signed
has been replaced since, which it learns from epochs.json beside the genesis document.

Examples:
  $ tangaroa evidence verify node3.jsonl
  $ tangaroa evidence verify - --cluster genesis.json < node3.jsonl
  $ tangaroa evidence verify node3.jsonl --json | jq -r 'select(.ok) | .culprit'
`;

const EXPORT = `
Writes one JSON object per line (docs/command-line.md). Anybody who has the genesis document can
verify the file with tangaroa evidence verify. Without an id, all evidence is written.

Examples:
  $ tangaroa evidence export > evidence.jsonl
  $ tangaroa evidence export 8f3a90c2 --output node3.jsonl
`;

const WATCH = `
Existing evidence comes first. Nodes that do not answer are reported on standard error, and asked
again. Ctrl-C ends the command with exit code 0.

Examples:
  $ tangaroa evidence watch
  $ tangaroa evidence watch --json | while read -r line; do page-somebody "$line"; done
`;

async function list(session: CliSession): Promise<void> {
  const view = await fetchEvidence(session);
  warnIfNodesUnreachable(view, session);
  await printResult(session, evidenceListJson(view), evidenceTables(view, session.out.style));
  if (view.cluster.reports.size === 0) throw new CliError('unavailable');
}

function summary(evidence: HeldEvidence): string {
  const { id, culprit, epoch, term, kind, index, hashes, heldBy } = evidence;
  const fields = {
    id,
    culprit,
    'epoch, term': `${epoch}, ${term}`,
    statements: kind,
    index,
    'first hash': hashes[0],
    'second hash': hashes[1],
    ...(heldBy.length === 0 ? {} : { 'held by': heldBy.join(', ') }),
  };
  return `${describeEquivocation(evidence)}\n\n${formatFields(fields)}`;
}

function replacedKeyWarnings(line: number, replaced: readonly NodeId[]): readonly string[] {
  return replaced.map(
    (culprit) =>
      `line ${line}: the key with which ${culprit} signed has been replaced since. Anyone who has kept that key could have made this evidence later, and it says nothing of a newer key`,
  );
}

/** Reads and verifies all evidence in a file. Throws if any line is invalid. */
async function readEvidenceFile(
  cli: CliContext<ClusterFlags>,
  file: string,
): Promise<HeldEvidence[]> {
  const cluster = await loadClusterFiles(cli.flags.cluster, cli.cwd);
  const all: HeldEvidence[] = [];
  for await (const { number, verdict, replaced } of verifyEvidenceFile(file, cluster, cli)) {
    if (!verdict.ok)
      throw new CliError(
        VERIFICATION_FAILURES[verdict.fault].exit,
        `${file}:${number}: ${verdict.reason}`,
        {
          code: verdict.fault,
          hint: 'the evidence could not be verified, so it is not shown',
        },
      );
    cli.warnings.add(replacedKeyWarnings(number, replaced));
    all.push({ ...verdict.evidence, heldBy: [] });
  }
  return all;
}

interface ShowFlags extends ClientFlags {
  readonly explain?: boolean;
  readonly file?: string;
}

async function show(cli: CliContext<ShowFlags>, id: string | undefined): Promise<void> {
  const showOne = (all: readonly HeldEvidence[], where: string): Promise<void> => {
    const evidence = findEvidenceById(all, id, where);
    const { style } = cli.out;
    const text = cli.flags.explain === true ? explainEvidence(evidence, style) : summary(evidence);
    return printResult(cli, evidenceJson(evidence), text);
  };
  const { file } = cli.flags;
  if (file !== undefined) return showOne(await readEvidenceFile(cli, file), file);
  await withClient(cli, 'local', async (session) =>
    showOne(await fetchProvenEvidence(session), 'the cluster'),
  );
}

interface ExportFlags extends ClientFlags {
  readonly output?: string;
}

async function exportEvidence(
  session: CliSession<ExportFlags>,
  ids: readonly string[],
): Promise<void> {
  const { flags, out, err } = session;
  const { output } = flags;
  const proven = await fetchProvenEvidence(session);
  const picked = new Set(ids.map((id) => findEvidenceById(proven, id, 'the cluster')));
  const chosen = ids.length === 0 ? proven : [...picked];
  const text = joinLines(chosen.map(({ line }) => line));
  // An empty file does not verify, so none is written if there is no evidence.
  const file = chosen.length === 0 ? undefined : output;
  if (output === undefined) await out.write(text);
  if (file !== undefined) await writeNewFile(session, file, text);
  if (flags.json === true && output !== undefined)
    return printResult(session, { file: file ?? null, pieces: chosen.length }, '');
  const where = file === undefined ? '' : ` to ${file}`;
  await err.write(
    chosen.length === 0
      ? 'there is no evidence: nothing was written\n'
      : `exported ${pluralize(chosen.length, 'piece')} of evidence${where}\n`,
  );
}

function verdictText(verdict: EvidenceVerdict, out: CliContext['out']): string {
  if (!verdict.ok)
    return `${out.style('red', VERIFICATION_FAILURES[verdict.fault].text)}: ${verdict.reason}`;
  const { evidence } = verdict;
  return `${verifiedLabel(out)}: ${shortHex(evidence.id)} ${describeEquivocation(evidence)}`;
}

async function verify(cli: CliContext<ClusterFlags & JsonFlags>, file: string): Promise<void> {
  const { out, err, flags } = cli;
  const cluster = await loadClusterFiles(flags.cluster, cli.cwd);
  let exit: ExitCodeName = 'ok';
  let [all, holding, unreadable] = [0, 0, 0];
  for await (const { number, verdict, replaced } of verifyEvidenceFile(file, cluster, cli)) {
    all++;
    if (verdict.ok) holding++;
    else if (exit === 'ok') ({ exit } = VERIFICATION_FAILURES[verdict.fault]);
    const isReadable = verdict.ok || verdict.fault !== 'unreadable';
    if (!isReadable) unreadable++;
    const isShown = isReadable || unreadable <= UNREADABLE_SHOWN;
    const text = isShown ? `line ${number}  ${verdictText(verdict, out)}\n` : '';
    const { ok, ...fault } = verdict;
    const fields = verdict.ok ? { ...evidenceSummaryJson(verdict.evidence), replaced } : fault;
    cli.warnings.add(replacedKeyWarnings(number, replaced));
    await printResult(cli, { line: number, ok, ...fields }, text);
  }
  if (flags.json !== true) {
    const more = unreadable - UNREADABLE_SHOWN;
    if (more > 0)
      await err.write(`${more} more lines cannot be read: is this an exported evidence file?\n`);
    const { document, clusterId } = cluster.genesis;
    await err.write(
      `valid lines: ${holding} of ${all}, under the keys of ${document.name}, cluster ${shortHex(clusterId)}…\n`,
    );
  }
  if (exit !== 'ok') throw new CliError(exit);
}

interface WatchFlags extends ClientFlags {
  readonly every: number;
}

function watch(session: CliSession<WatchFlags>): Promise<void> {
  const { stop, flags } = session;
  session.endWithReader();
  const watcher = new EvidenceWatchFormatter();
  return repeatUntilAborted(stop, flags.every, async () => {
    const view = await fetchEvidence(session);
    stop.throwIfAborted();
    requireEvidenceSupport(view);
    const { out, err } = watcher.formatUpdates(view, flags.json === true);
    if (err !== '') await session.err.write(err);
    if (out !== '') await session.out.write(out);
  });
}

export function registerCliCommands(program: CliCommand): void {
  const evidence = program
    .command('evidence')
    .summary('proof that a node broke the protocol')
    .description(
      'Shows, exports and verifies evidence: two contradictory statements signed by the same node (docs/operations.md says what to do).',
    )
    .addHelpText('after', EVIDENCE);

  evidence
    .command('list')
    .alias('ls')
    .summary('list all evidence that the nodes hold, and unproven suspicions')
    .description('Asks every node. Lists proven evidence first, and claims without proof below it.')
    .flags(...STATUS_QUERY_FLAGS)
    .addHelpText('after', LIST)
    .run(cliHandlerWithClient('local', list));

  evidence
    .command('show')
    .summary('show a piece of evidence, and what it proves')
    .description('Verifies and shows a piece of evidence, from the cluster or from a file.')
    .argument('[id]', 'the evidence id, or a prefix of it')
    .option('--explain', 'both statements side by side, what differs, and which rule forbids it')
    .option('-f, --file <file>', 'read the evidence from a file; - is standard input')
    .flags(...STATUS_QUERY_FLAGS)
    .addHelpText('after', SHOW)
    .run(show);

  evidence
    .command('verify')
    .summary('verify a file of evidence')
    .description('Verifies a file with a genesis document, without asking any node.')
    .argument('<file>', 'a file from evidence export; - is standard input')
    .flags(CLUSTER_FLAG, JSON_FLAG)
    .addHelpText('after', VERIFY)
    .run(verify);

  evidence
    .command('export')
    .summary('write evidence to a file that anybody can verify')
    .description('Verifies evidence, and writes it as lines that anybody can verify again.')
    .argument('[id...]', 'evidence ids, or prefixes of them (default: all)')
    .option('-o, --output <file>', 'write to this file, which must not exist')
    .flags(...STATUS_QUERY_FLAGS)
    .addHelpText('after', EXPORT)
    .run(cliHandlerWithClient('local', exportEvidence));

  evidence
    .command('watch')
    .summary('print evidence as it appears')
    .description('Polls the nodes, and prints each new piece of evidence.')
    .flags(durationFlag('--every', 'polling interval', WATCH_MS), ...STATUS_QUERY_FLAGS)
    .addHelpText('after', WATCH)
    .run(cliHandlerWithClient('local', watch));
}
