/** Formats figures with as many digits as are reliable and useful. */
import type { Pace } from '../contract.ts';
import type { Figure } from '../figures/statistics.ts';

const DIGITS = [
  { from: 100, decimals: 0 },
  { from: 10, decimals: 1 },
  { from: 0.1, decimals: 2 },
];

/** @returns `12,345`, `123`, `12.3`, `1.23`, `0.012` */
export function formatNumber(value: number): string {
  if (value === 0) return '0';
  const decimals = DIGITS.find(({ from }) => Math.abs(value) >= from)?.decimals ?? 3;
  const [whole = '', fraction] = value.toFixed(decimals).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+$)/gu, ',');
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}

/** @param figure its median; a dash for none */
export function formatFigure(figure: Figure | undefined): string {
  return figure === undefined ? '–' : formatNumber(figure.median);
}

/** @param figure `11,900–12,400`; empty for none, or one round */
export function formatSpread(figure: Figure | undefined): string {
  if (figure === undefined || figure.min === figure.max) return '';
  return `${formatNumber(figure.min)}–${formatNumber(figure.max)}`;
}

/** @returns `× 0.85` */
export function formatRatio(value: number): string {
  return `× ${value.toFixed(2)}`;
}

/**
 * Says how often figures differ by chance.
 *
 * @param odds `oddsApart` of their rounds
 */
export function chanceText(odds: number): string {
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

export function paceText({ rounds, seconds }: Pace): string {
  return rounds === 1 ? `one round of ${seconds} s` : `medians of ${rounds} rounds of ${seconds} s`;
}
