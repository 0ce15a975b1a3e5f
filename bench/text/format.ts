/** Formats figures with as many digits as are reliable and useful. */
import type { RoundTiming } from '../contract.ts';
import type { MedianAndRange } from '../figures/statistics.ts';

const DIGITS = [
  { from: 100, decimals: 0 },
  { from: 10, decimals: 1 },
  { from: 0.1, decimals: 2 },
];

/** Returns, for example, `12,345`, `123`, `12.3`, `1.23` or `0.012`. */
export function formatNumber(value: number): string {
  if (value === 0) return '0';
  const decimals = DIGITS.find(({ from }) => Math.abs(value) >= from)?.decimals ?? 3;
  const [whole = '', fraction] = value.toFixed(decimals).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+$)/gu, ',');
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}

/** Formats the median, or returns a dash for a missing figure. */
export function formatFigure(figure: MedianAndRange | undefined): string {
  return figure === undefined ? '–' : formatNumber(figure.median);
}

/** Returns a range such as `11,900–12,400`. It is empty if the figure is missing or all its rounds are equal. */
export function formatRange(figure: MedianAndRange | undefined): string {
  if (figure === undefined || figure.min === figure.max) return '';
  return `${formatNumber(figure.min)}–${formatNumber(figure.max)}`;
}

/** Returns, for example, `× 0.85`. */
export function formatRatio(value: number): string {
  return `× ${value.toFixed(2)}`;
}

/** Says how often figures differ by chance. `odds` is the result of `falsePositiveOdds`. */
export function describeFalsePositiveOdds(odds: number): string {
  return odds === 1
    ? 'With one round each, a difference may be noise.'
    : `Even if nothing has changed, about one figure in ${formatTick(odds)} differs this clearly by chance.`;
}

/** Formats a number on an axis, without needless digits. */
export function formatTick(value: number): string {
  const [whole = '', fraction] = String(Number(value.toPrecision(6))).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+$)/gu, ',');
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}

export function describeTiming({ rounds, seconds }: RoundTiming): string {
  return rounds === 1 ? `one round of ${seconds} s` : `medians of ${rounds} rounds of ${seconds} s`;
}
