/** The columns of the table of results, for the terminal and the page. */
import type { AttackResult } from '../result.ts';
import {
  formatEvidenceHolders,
  formatMebibytes,
  p99AfterMs,
  formatThroughputChange,
  formatRounded,
} from './words.ts';

interface Column {
  readonly title: string;
  readonly meaning: string;
  readonly left?: true;
  readonly of: (result: AttackResult) => string;
}

const IN_PHASES = 'before → during → after the attack';

/** The padding aligns the arrows of all rows in a terminal. */
function formatPhases(width: number, ...figures: readonly (number | null | undefined)[]): string {
  return figures.map((figure) => formatRounded(figure).padStart(width)).join(' → ');
}

export const RESULT_COLUMNS: readonly Column[] = [
  {
    title: 'operations/s',
    meaning: `acknowledged operations per second, ${IN_PHASES}`,
    of: ({ medians }) => formatPhases(5, medians?.before, medians?.during, medians?.after),
  },
  {
    title: 'change',
    meaning: "how the attack changed the throughput, apart from the attacker's own use of the CPU",
    of: ({ medians }) => formatThroughputChange(medians?.taken),
  },
  {
    title: 'p99 ms',
    meaning: `the 99th percentile of the latency, ${IN_PHASES}`,
    of: (result) =>
      formatPhases(3, result.medians?.p99BeforeMs, result.medians?.p99DuringMs, p99AfterMs(result)),
  },
  {
    title: 'gap ms',
    meaning: 'the longest time without an acknowledged operation',
    of: ({ medians }) => formatRounded(medians?.gapMs),
  },
  {
    title: 'peak MiB',
    meaning: 'the most memory that an honest node used',
    of: ({ medians }) => formatMebibytes(medians?.peakBytes),
  },
  {
    title: 'evidence',
    meaning: 'how many of the honest nodes hold evidence, and against whom',
    left: true,
    of: formatEvidenceHolders,
  },
];
