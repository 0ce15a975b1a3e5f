/** Formats figures with as many digits as are reliable and useful. */
import { isSignificant, type Ratio } from '../figures/ratio.ts';
import type { MedianAndRange } from '../figures/statistics.ts';

const DIGITS = [
  { from: 100, decimals: 0 },
  { from: 10, decimals: 1 },
  { from: 0.1, decimals: 2 },
];

const groupDigits = (text: string): string => text.replace(/(?<!\.\d*)\B(?=(\d{3})+\b)/gu, ',');

/** Returns, for example, `12,345`, `123`, `12.3`, `1.23` or `0.012`. */
export function formatNumber(value: number): string {
  if (value === 0) return '0';
  const decimals = DIGITS.find(({ from }) => Math.abs(value) >= from)?.decimals ?? 3;
  return groupDigits(value.toFixed(decimals));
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
export function formatFactor(value: number): string {
  return `× ${formatNumber(value)}`;
}

/** Returns, for example, `0.85 (0.80–0.91)`. A ratio without a significant difference ends with `~`. */
export function formatRatio(ratio: Ratio | null): string {
  if (ratio === null) return '–';
  if (ratio.interval === null) return `${formatNumber(ratio.value)} (no interval)`;
  const interval = ratio.interval.map(formatNumber).join('–');
  return `${formatNumber(ratio.value)} (${interval})${isSignificant(ratio) ? '' : ' ~'}`;
}

/** Like `formatRatio`, for a sentence. */
export function describeRatio(ratio: Ratio): string {
  const factor = formatFactor(ratio.value);
  if (ratio.interval === null) return `${factor} (no confidence interval)`;
  const interval = ratio.interval.map(formatNumber).join('–');
  return `${factor} (${interval}${isSignificant(ratio) ? '' : ', not significant'})`;
}

/** Explains the cells that `formatRatio` writes. */
export const RATIO_LEGEND =
  'Parentheses hold the 95 % confidence interval; ~ marks a ratio that shows no significant difference.';

/** Formats a number on an axis, without needless digits. */
export function formatTick(value: number): string {
  return groupDigits(String(Number(value.toPrecision(6))));
}
