/** Compares Tangaroa with etcd, and with CometBFT, which also tolerates Byzantine faults. */
import { cometbftVersion } from '../cluster/cometbft.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import { systemOf, toleratedFaults } from '../cluster/subjects.ts';
import type { BenchSubject, SubjectInfo, Workload } from '../contract.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatFigure } from '../../scripts/lib/text/format.ts';
import { makeTable, type TextTable } from '../../scripts/lib/text/table.ts';
import { mixName } from '../workloads.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjects,
  selectWorkloadsWithManyClients,
  type BenchReport,
} from './plan.ts';
import {
  closedLoopInFlight,
  distinctSubjects,
  distinctWorkloads,
  findRow,
  latencyPlot,
  throughputPlot,
} from './plots.ts';
import {
  describeClients,
  groupedBarChart,
  pairWithLastSubject,
  ratioSections,
  summarizeComparison,
} from './ratios.ts';
import { detailSections, omitAbsentSections } from './sections.ts';

export const ETCD_INSTALL_HINT =
  'Download etcd 3.6 or newer from https://github.com/etcd-io/etcd/releases, and put it first in the PATH';
const INSTALL_COMETBFT = 'With Go: go install github.com/cometbft/cometbft/cmd/cometbft@v0.40.1';

/** Throws if etcd is a subject, but not installed. */
export function requireEtcd(subjects: readonly BenchSubject[]): void {
  if (subjects.some((subject) => systemOf(subject) === 'etcd' && subject.version === undefined))
    throw new Error(`etcd is not installed, so nothing was measured. ${ETCD_INSTALL_HINT}`);
}

/** These systems are measured if they are installed. */
const PEERS = [
  { id: 'etcd:3', name: 'etcd', version: etcdVersion, install: ETCD_INSTALL_HINT },
  { id: 'cometbft:4', name: 'CometBFT', version: cometbftVersion, install: INSTALL_COMETBFT },
];

/** A sentence for each system that is missing, by the id of its subject. */
export function missingPeers(): Map<string, string> {
  const missing = PEERS.filter(({ version }) => version() === null);
  return new Map(
    missing.map(({ id, name, install }) => [id, `${name} is not installed. ${install}`]),
  );
}

const IN_FLIGHT = [1, 16, 64, 256, 1_000];

interface Guarantee {
  /** Follows the number of tolerated faults. */
  faults: string;
  trusts: string;
  checks: string;
  syncs: string;
}

const RAFT_GUARANTEE: Guarantee = {
  faults: 'crashed',
  trusts: 'the node that it asks',
  checks: 'none',
  syncs: 'the log entry, on a majority',
};

/** The guarantee behind an acknowledged put, by the name of the subject. */
const GUARANTEES: Readonly<Record<string, Guarantee>> = {
  etcd: RAFT_GUARANTEE,
  raft: RAFT_GUARANTEE,
  cometbft: {
    faults: 'of any kind',
    trusts: 'f+1 nodes that announce the same block',
    checks: "the nodes' proposals and votes; kvstore has no signatures of clients",
    syncs: 'the block and the votes for it, on a quorum',
  },
  tangaroa: {
    faults: 'of any kind',
    trusts: 'equal signed replies of a quorum, or of f+1 after the commit',
    checks: "the client's request, and the nodes' messages",
    syncs: 'the log entry and the proof that a quorum has it, on a quorum',
  },
};

const guaranteeOf = (subject: SubjectInfo) => GUARANTEES[systemOf(subject)];

/** A table of one figure, with a line for each load and a column for each subject. */
export function figureMatrix(rows: readonly MeasuredRow[], key: string): TextTable {
  const columns = distinctSubjects(rows).map(({ id, label }) => ({
    title: label,
    of: (workload: Workload) => formatFigure(findRow(rows, id, workload.id)?.figures[key]),
  }));
  return makeTable([{ title: '', left: true, of: mixName }, ...columns], distinctWorkloads(rows));
}

function guaranteeTable(rows: readonly MeasuredRow[]): TextTable {
  const known = distinctSubjects(rows).flatMap((subject) => {
    const guarantee = guaranteeOf(subject);
    return guarantee === undefined ? [] : [{ ...subject, ...guarantee }];
  });
  return makeTable(
    [
      { title: '', left: true, of: ({ label }) => label },
      {
        title: 'faults tolerated',
        left: true,
        of: (one) => `${toleratedFaults(one)} ${one.faults}`,
      },
      { title: 'the client trusts', left: true, of: ({ trusts }) => trusts },
      { title: 'signatures checked', left: true, of: ({ checks }) => checks },
      { title: 'synced to disk', left: true, of: ({ syncs }) => syncs },
    ],
    known,
  );
}

export const peersReport: BenchReport = {
  name: 'peers',
  summary: 'Tangaroa beside plain Raft, and beside etcd and CometBFT if they are installed',
  title: 'Beside plain Raft, etcd and CometBFT',
  flags: COMPARISON_FLAGS,
  plan: (options) => {
    const missing = options.subjects === null ? missingPeers() : new Map<string, string>();
    const notes = [...missing.values()];
    const names = ['raft:3', ...PEERS.map(({ id }) => id), 'tangaroa:4'].filter(
      (id) => !missing.has(id),
    );
    const rows = makeRows(
      selectSubjects(options, names),
      selectWorkloadsWithManyClients(options, IN_FLIGHT),
    );
    if (missing.size === PEERS.length)
      throw new Error(`nothing to compare with. ${notes.join('. ')}`);
    const plan = planRows(options, rows);
    return { ...plan, notes: [...plan.notes, ...notes] };
  },
  lead: ({ rows }) =>
    `${summarizeComparison(rows, pairWithLastSubject(rows))} ${describeClients(rows)}`,
  sections: ({ rows }) => {
    // A line has one point for each number in flight, so it leaves out the second load with 64.
    const pointOf = (row: MeasuredRow) => `${row.subject.id} ${closedLoopInFlight(row)}`;
    const plotted = rows.filter((row) => rows.find((one) => pointOf(one) === pointOf(row)) === row);
    return omitAbsentSections([
      {
        title: 'Puts per second',
        plot: () => throughputPlot(plotted),
        table: figureMatrix(rows, 'perSecond'),
      },
      {
        title: 'What is done before a put is acknowledged',
        table: guaranteeTable(rows),
        shownBy: 'verbose',
      },
      {
        title: 'How long a put takes, by how many are in flight',
        plot: () => latencyPlot(plotted),
      },
      plotted.some(({ figures }) => figures['nodesCpuUs'] !== undefined) && {
        title: 'CPU time of one put on all nodes, by how many are in flight',
        text: 'Without the load generator, which is a different program for each system. Each group has its own scale.',
        plot: () => groupedBarChart(plotted, 'nodesCpuUs', 'CPU of all nodes, µs per put'),
      },
      ...ratioSections(rows, pairWithLastSubject(rows), ''),
      ...detailSections(rows),
    ]);
  },
};
