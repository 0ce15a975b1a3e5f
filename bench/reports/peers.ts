/** Compares Tangaroa with etcd, and with CometBFT, which also tolerates Byzantine faults. */
import { cometbftVersion } from '../cluster/cometbft.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatFigure } from '../text/format.ts';
import { makeTable } from '../text/table.ts';
import type { TextTable } from '../text/table.ts';
import { withClientKeys } from '../workloads.ts';
import { makeRows, planRows, selectSubjects, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { distinctSubjects, latencyPlot, throughputPlot } from './plots.ts';
import {
  describeBatching,
  groupedBarChart,
  pairWithLastSubject,
  ratioSections,
  summarizeComparison,
} from './ratios.ts';
import { figureSections, omitAbsentSections } from './sections.ts';

export const ETCD_INSTALL_HINT = 'On Debian and Ubuntu: apt-get install etcd-server';
export const ETCD_MISSING_MESSAGE = `etcd is not on this machine, so nothing was measured. ${ETCD_INSTALL_HINT}`;
const INSTALL_COMETBFT = 'With Go: go install github.com/cometbft/cometbft/cmd/cometbft@v0.40.1';

/** These systems are measured if they are installed. */
const PEERS = [
  { id: 'etcd:3', name: 'etcd', version: etcdVersion, install: ETCD_INSTALL_HINT },
  { id: 'cometbft:4', name: 'CometBFT', version: cometbftVersion, install: INSTALL_COMETBFT },
];

const IN_FLIGHT = [1, 16, 64, 256, 1_000];
/** This load is also measured with a client key for each put, so that no two puts share a signature. */
const SPREAD = 64;

interface Guarantee {
  faults: (nodes: number) => string;
  trusts: string;
  checks: string;
  syncs: string;
}

const crashed = (nodes: number) => `${Math.floor((nodes - 1) / 2)} crashed`;
const ofAnyKind = (nodes: number) => `${Math.floor((nodes - 1) / 3)} of any kind`;

/** The guarantee behind an acknowledged put, by the name of the subject. */
const GUARANTEES: Readonly<Record<string, Guarantee>> = {
  etcd: {
    faults: crashed,
    trusts: 'the node that it asks',
    checks: 'none',
    syncs: 'the log entry, on a majority',
  },
  raft: {
    faults: crashed,
    trusts: 'the node that it asks',
    checks: 'none',
    syncs: 'the log entry, on a majority',
  },
  cometbft: {
    faults: ofAnyKind,
    trusts: 'f+1 nodes that announce the same block',
    checks: "the nodes' proposals and votes; kvstore has no signatures of clients",
    syncs: 'the block and the votes for it, on a quorum',
  },
  tangaroa: {
    faults: ofAnyKind,
    trusts: 'equal signed replies of a quorum, or of f+1 after the commit',
    checks: "the client's request, and the nodes' messages",
    syncs: 'the log entry and the proof that a quorum has it, on a quorum',
  },
};

const guaranteeOf = ({ id }: { id: string }) => GUARANTEES[id.split(':')[0] ?? ''];

/** Returns a name such as `64 in flight, 64 client keys`. */
const loadName = ({ label }: MeasuredRow['workload']): string =>
  label.slice(label.indexOf(', ') + 2);

const rowOf = (rows: readonly MeasuredRow[], subject: string, workload: string) =>
  rows.find((row) => row.subject.id === subject && row.workload.id === workload);

/** A table with one line for each subject, and one column for each load. */
function rateTable(rows: readonly MeasuredRow[]): TextTable {
  const loads = new Map(rows.map(({ workload }) => [workload.id, loadName(workload)]));

  type Subject = MeasuredRow['subject'];

  return makeTable(
    [
      { title: '', left: true, of: ({ label }) => label },
      {
        title: 'faults tolerated',
        of: (subject) => guaranteeOf(subject)?.faults(subject.nodes) ?? '–',
      },
      ...[...loads].map(([load, title]) => ({
        title,
        of: ({ id }: Subject) => {
          const rate = rowOf(rows, id, load)?.figures['perSecond'];
          return rate === undefined ? '–' : `${formatFigure(rate)}/s`;
        },
      })),
    ],
    distinctSubjects(rows),
  );
}

function guaranteeTable(rows: readonly MeasuredRow[]): TextTable {
  const known = distinctSubjects(rows).flatMap((subject) => {
    const guarantee = guaranteeOf(subject);
    return guarantee === undefined ? [] : [{ label: subject.label, ...guarantee }];
  });
  return makeTable(
    [
      { title: '', left: true, of: ({ label }) => label },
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
  lead: ({ rows }) => summarizeComparison(rows, pairWithLastSubject(rows)),
  plan: (options) => {
    const missing =
      options.subjects === null ? PEERS.filter(({ version }) => version() === null) : [];
    const notes = missing.map(({ name, install }) => `${name} is not on this machine. ${install}`);
    if (missing.length === PEERS.length)
      return { unavailable: `nothing to compare with. ${notes.join('. ')}` };
    const installed = PEERS.filter((peer) => !missing.includes(peer)).map(({ id }) => id);
    const loads = selectWorkloads(options, IN_FLIGHT).flatMap((load) =>
      options.clients === null && load.loop.type === 'closed' && load.loop.inFlight === SPREAD
        ? [load, withClientKeys(load, SPREAD)]
        : [load],
    );
    const rows = makeRows(selectSubjects(options, ['raft:3', ...installed, 'tangaroa:4']), loads);
    const { pace, measure } = planRows(rows, options);
    return {
      pace,
      measure: async (context) => {
        const findings = await measure(context);
        return { ...findings, notes: [...notes, ...findings.notes] };
      },
    };
  },
  sections: ({ rows }) => {
    const plotted = rows.filter(({ workload }) => workload.group === rows[0]?.workload.group);
    return omitAbsentSections([
      {
        title: 'Puts per second, by how many are in flight',
        text: describeBatching(rows),
        plot: () => throughputPlot(plotted),
        table: rateTable(rows),
      },
      {
        title: 'What is done before a put is acknowledged',
        text: `Tangaroa’s client signs waiting puts together as one request. With ${SPREAD} in flight from ${SPREAD} client keys, each put has its own signature.`,
        table: guaranteeTable(rows),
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
      ...ratioSections(rows, pairWithLastSubject(rows)),
      ...figureSections(rows),
    ]);
  },
};
