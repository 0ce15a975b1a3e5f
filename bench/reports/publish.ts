/** The run whose figures the manual quotes. `publish/pages.ts` writes them. */
import { ABLATION_SUBJECTS } from '../ablation/index.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import { subjectInfo, systemOf } from '../cluster/subjects.ts';
import type { MeasuredRow } from '../run/result.ts';
import { makeWorkload } from '../workloads.ts';
import { ETCD_INSTALL_HINT, figureMatrix, missingPeers } from './peers.ts';
import {
  makeRows,
  planRows,
  ROW_OUTPUT_FLAGS,
  selectSubjects,
  selectWorkloads,
  selectWorkloadsWithManyClients,
  type BenchReport,
} from './plan.ts';
import { closedLoopInFlight } from './plots.ts';
import { groupedBarChart, ratioSections, summarizeComparison, type SubjectPair } from './ratios.ts';
import { detailSections } from './sections.ts';

export const PUBLISHED_ROUNDS_MIN = 5;
export const PRODUCT = 'tangaroa:4';
const PLAIN_RAFT = 'raft:3';
const COMPARED = [PLAIN_RAFT, 'etcd:3', 'cometbft:4', PRODUCT];
/** The tutorial's cluster is encrypted, which makes gets cheaper (L7). */
export const ENCRYPTED_PAIR: SubjectPair = { base: 'raft-tls:3', other: 'encrypted:4' };
export const PLAIN_PAIR: SubjectPair = { base: PLAIN_RAFT, other: PRODUCT };
export const ETCD_PAIR: SubjectPair = { base: 'etcd:3', other: PRODUCT };
/** Each system on encrypted links, beside itself on plain ones. */
export const LINK_PAIRS: readonly SubjectPair[] = [
  { base: PLAIN_RAFT, other: ENCRYPTED_PAIR.base },
  { base: PRODUCT, other: ENCRYPTED_PAIR.other },
];
const ENCRYPTED = [ENCRYPTED_PAIR.base, ENCRYPTED_PAIR.other];
const ABLATION_IN_FLIGHT = [1, 256];
const SECONDS = 3.2;
const READ_PERCENT = 90;
/** The run takes up to two hours on two cores, and cannot be published if its time limit ends it. */
const MINUTES = 180;
/** The manual compares with a current etcd, and distributions ship much older ones. */
const ETCD_VERSION_MIN = { major: 3, minor: 6 };

export const PUBLISHED_PAIRS: readonly SubjectPair[] = [
  PLAIN_PAIR,
  ETCD_PAIR,
  { base: 'cometbft:4', other: PRODUCT },
];

export const comparedRows = (rows: readonly MeasuredRow[]): MeasuredRow[] =>
  rows.filter(({ subject }) => COMPARED.includes(subject.id));

/** The rows of the ablation. Its last step is the product itself, which is measured only once. */
export function ablationRows(rows: readonly MeasuredRow[]): MeasuredRow[] {
  return ABLATION_SUBJECTS.flatMap((step) =>
    rows
      .filter(
        (row) =>
          row.subject.id === step.id && ABLATION_IN_FLIGHT.includes(closedLoopInFlight(row) ?? 0),
      )
      .map((row) => ({ ...row, subject: subjectInfo(step) })),
  );
}

/** A sentence if the installed etcd is too old or names no version; none if it is recent enough or missing. */
function outdatedEtcd(): string[] {
  const version = etcdVersion();
  if (version === null) return [];
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const least = ETCD_VERSION_MIN;
  if (major > least.major || (major === least.major && minor >= least.minor)) return [];
  return [
    `published figures need etcd ${least.major}.${least.minor} or newer, but the version in the PATH is ${version}, so nothing was measured. ${ETCD_INSTALL_HINT}`,
  ];
}

export const publishReport: BenchReport = {
  name: 'publish',
  summary:
    'plain Raft, etcd, CometBFT, Tangaroa and the ablation; rewrites the figures of README and manual',
  title: 'The published figures',
  flags: ['seconds', 'warm-up', 'rounds', 'windows', 'minutes', ...ROW_OUTPUT_FLAGS],
  plan: (options) => {
    if (options.rounds !== null && options.rounds < PUBLISHED_ROUNDS_MIN)
      throw new RangeError(`published figures need at least ${PUBLISHED_ROUNDS_MIN} --rounds`);
    const steps = ABLATION_SUBJECTS.filter(({ id }) => id !== PRODUCT).toReversed();
    const subjects = selectSubjects(options, COMPARED);
    const puts = selectWorkloadsWithManyClients(options, [1, 64, 256]);
    // With a client for each operation, no system batches, and etcd is compared on equal terms.
    const unbatched = puts.filter(({ clients }) => clients > 1);
    const reads = unbatched.map((load) =>
      makeWorkload({ ...load, operation: 'mixed', readPercent: READ_PERCENT }),
    );
    const readers = subjects.filter((subject) => systemOf(subject) !== 'cometbft');
    const rows = [
      ...makeRows(subjects, puts),
      ...makeRows(readers, reads),
      ...makeRows(selectSubjects(options, ENCRYPTED), [...unbatched, ...reads]),
      ...makeRows(steps, selectWorkloads(options, ABLATION_IN_FLIGHT)),
    ];
    const problems = [...outdatedEtcd(), ...missingPeers().values()];
    if (problems.length > 0) throw new Error(problems.join('. '));
    return { ...planRows(options, rows, { seconds: SECONDS }), minutes: MINUTES };
  },
  lead: ({ rows }) => summarizeComparison(rows, PUBLISHED_PAIRS),
  sections: ({ rows }) => [
    {
      title: 'Operations per second',
      plot: () => groupedBarChart(comparedRows(rows), 'perSecond', 'operations per second'),
      table: figureMatrix(comparedRows(rows), 'perSecond'),
    },
    ...ratioSections(rows, [...PUBLISHED_PAIRS, ENCRYPTED_PAIR, ...LINK_PAIRS]),
    ...detailSections(rows),
  ],
};
