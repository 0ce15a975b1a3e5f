/** The cost of a receipt: compares puts with and without one. */
import { formatNumber, formatRatio } from '../text/format.mjs';
import { inFlightOf, rateBars } from './plots.mjs';
import { planLoads } from './plan.mjs';
import { chanceOf, operationsText, ratioOf } from './ratios.mjs';
import { figureSections } from './sections.mjs';

/** @typedef {import('../run/result.mjs').MeasuredRow} MeasuredRow */

/** The limit for the latency of a single put with a receipt, as a multiple of one without. */
const SLOWER_MAX = 2;
/** The limit for puts per second with receipts, as a share of those without. */
const SHARE_MIN = 0.1;

/**
 * A table with one row for each load.
 *
 * @param {readonly MeasuredRow[]} rows @returns {import('../text/table.mjs').Table}
 */
function costTable(rows) {
  const plain = rows.filter(({ workload }) => workload.operation === 'put');
  return {
    columns: [
      { title: '', left: true },
      { title: 'puts/s' },
      { title: 'with receipts/s' },
      { title: 'p50', meaning: 'with a receipt, to without one' },
      { title: 'puts/s', meaning: 'with receipts, to without' },
      { title: 'bound', left: true },
    ],
    rows: plain.flatMap((base) => {
      const inFlight = inFlightOf(base);
      const other = rows.find(
        (row) =>
          row.subject.id === base.subject.id &&
          row.workload.operation === 'put-receipt' &&
          inFlightOf(row) === inFlight,
      );
      if (other === undefined) return [];
      const slower = ratioOf(base, other, 'p50Ms') ?? Infinity;
      const share = ratioOf(base, other, 'perSecond') ?? 0;
      const isAlone = inFlight === 1;
      const isKept = isAlone ? slower <= SLOWER_MAX : share >= SHARE_MIN;
      const bound = isAlone ? `p50 at most ${SLOWER_MAX}` : `puts/s at least ${SHARE_MIN}`;
      /** @param {MeasuredRow} row */
      const rate = ({ figures }) => formatNumber(figures['perSecond']?.median ?? 0);
      return [
        [
          `${base.subject.label}, ${inFlight} in flight`,
          ...[rate(base), rate(other), formatRatio(slower), formatRatio(share)],
          `${bound}: ${isKept ? 'kept' : 'MISSED'}`,
        ],
      ];
    }),
  };
}

/** @type {import('./plan.mjs').Report} */
export const receipts = {
  name: 'receipts',
  summary: 'what a receipt costs: puts with one beside puts without',
  title: 'Receipts',
  lead: ({ rows }) => {
    const text = 'Puts with a receipt, compared with puts without';
    return `${operationsText(rows, { base: 'put', other: 'put-receipt', text })}A put with a receipt has its own request and signature, and a quorum of voters has to sign its result.`;
  },
  plan: (options) => planLoads(options, ['tangaroa:4'], [1, 64], ['put', 'put-receipt']),
  sections: ({ rows }) => {
    const text = `Medians of puts with a receipt, divided by those without. ${chanceOf(rows)}`;
    return [
      { title: 'What a receipt costs', text, plot: () => rateBars(rows), table: costTable(rows) },
      ...figureSections(rows),
    ];
  },
};
