/** The text of `--help`. */
import type { BenchFlag } from './arguments.ts';
import { SYSTEM_NAMES } from './cluster/subjects.ts';
import { KEY_DISTRIBUTIONS } from './contract.ts';
import { WARM_UP_LIMIT_FACTOR } from './load/warm-up.ts';
import { REPORTS, reportsAccepting } from './reports/index.ts';
import { PART_NAMES } from './reports/publish.ts';
import { TERMINAL_WIDTH, wrapText } from '../scripts/lib/text/table.ts';

/** For each flag: its value, and what it does. The help adds the reports that accept it, unless most of them do. */
const FLAG_GROUPS: Readonly<Record<string, Partial<Record<BenchFlag, readonly [string, string]>>>> =
  {
    'What to measure': {
      subjects: [
        'LIST',
        `such as tangaroa:4,raft:3 (name:nodes). The names are ${SYSTEM_NAMES.join(', ')}; ablation also knows its steps, such as chain:4`,
      ],
      cluster: [
        'DIR',
        'the directory of a running cluster, once for each subject. The benchmark writes only below tangaroa-bench/, and deletes its keys afterwards',
      ],
      before: ['DIR', 'a built clone of Tangaroa, which the subject before runs'],
      rows: [
        'LIST',
        'only these rows, such as library/scan, or all of an interface, such as gateway',
      ],
      part: [
        'NAME',
        `measures and publishes only one of ${PART_NAMES.join(', ')}. Without it, the files of the later parts have the part's name before their extension`,
      ],
      'in-flight': ['LIST', 'operations in flight, closed loop'],
      rates: ['LIST', 'operations due each second, open loop; each has 3 s to succeed'],
      clients: [
        'N',
        'clients, each with its own connections and, where possible, its own key (default: one for each 256 in flight)',
      ],
      'value-bytes': [
        'N',
        'size of a value (default 200; for the state of backups: 65536); with --keys or --reads, no row has another size',
      ],
      keys: [
        'N',
        'number of keys (default 4096; snapshots: 100000; for the state of backups: 16000)',
      ],
      distribution: [
        'NAME',
        `how keys are chosen: ${KEY_DISTRIBUTIONS.join(', ')} (default: sequential for puts, uniform with gets)`,
      ],
      reads: ['PERCENT', 'replaces this share of the puts with linearizable gets'],
      data: ['FILE', 'adds a row that imports this file, which has the format of tangaroa export'],
      delay: ['TIME', 'delay of each link in each direction (default 40ms)'],
      kills: ['N', 'how often to kill the leader, and to let it hang (default 30)'],
      puts: ['N', 'puts while a node is down (default 1000000)'],
    },
    'The run': {
      quick: [
        '',
        'a shorter run, which starts each cluster once. Without a report, it compares Tangaroa with plain Raft in about four minutes',
      ],
      seconds: ['N', 'measured time of each row in each round (default 5)'],
      rounds: [
        'N',
        'how often each cluster is started (default 5); for features, how often each job runs (default 3)',
      ],
      windows: [
        'N',
        'splits that time into N windows, in which the subjects take turns (default: about 0.4 s each). With 1, one cluster runs at a time',
      ],
      'warm-up': [
        'N',
        `each new cluster, and then each row, warms up until the cost of an operation has settled, for N to ${WARM_UP_LIMIT_FACTOR} N seconds (default 1; with --quick 2)`,
      ],
      minutes: [
        'N',
        'begins no further measurement after N minutes (default 60; scale and failover 90; each part of publish 180)',
      ],
      directory: ['DIR', 'a directory on the disk to measure (default: the temporary directory)'],
    },
    Output: {
      verbose: ['', 'adds the tables of latencies, costs and messages'],
      processes: ['', 'adds the resources that each process used'],
      json: [
        '[FILE]',
        'writes all results, with every round. Without FILE, they go to standard output instead of the tables',
      ],
      csv: [
        'FILE',
        'writes a line for each row and round, or for each kill and its hang. Other trials are only in the JSON',
      ],
      html: ['FILE', 'writes a self-contained page with plots'],
      chart: ['FILE', 'writes the cost of each mechanism as an SVG file'],
      compare: [
        'FILE',
        "adds the ratios to an earlier run's JSON, for the rows with the same conditions",
      ],
      from: ['FILE', "measures nothing, but shows the results of an earlier run's JSON"],
    },
  };

function entry(name: string, text: string, indent: number): string {
  const lines = wrapText(text, TERMINAL_WIDTH - indent).join(`\n${' '.repeat(indent)}`);
  return `  ${name.padEnd(indent - 2)}${lines}`;
}

function flagEntry(flag: BenchFlag, [value, text]: readonly [string, string]): string {
  const accepting = reportsAccepting(flag);
  const only = accepting.length > REPORTS.length / 2 ? '' : ` [${accepting.join(', ')}]`;
  return entry(`--${flag} ${value}`, text + only, 23);
}

export function benchHelpText(): string {
  const groups = Object.entries(FLAG_GROUPS).map(([title, flags]) => {
    const lines = Object.entries(flags).map(([flag, help]) => flagEntry(flag as BenchFlag, help));
    return `${title}:\n${lines.join('\n')}`;
  });
  return `npm run bench -- [report] [options]

Measures real processes, with synced disks and real links.
A report refuses the options that it has no use for.

Reports:
${REPORTS.map(({ name, summary }) => entry(name, summary, 14)).join('\n')}

${groups.join('\n\n')}

Exit codes: 0 measured, 1 something failed or is not installed, 2 wrong arguments, 130 interrupted.
An interrupted run still reports what it has measured.
`;
}
