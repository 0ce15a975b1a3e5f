/** The timeline of leaders: a band for each term, and a gap where there was no leader or no write succeeded. */
import { groupDigits } from '../../base/text.ts';
import { htmlElement } from './elements.ts';
import { findLeaderPeriods, type LeaderPeriod, type DashboardHistory } from './leader-periods.ts';
import { formatTimeOfDay, positionOnAxis, type TimeAxis } from './time-axis.ts';

/** A band shows its leader's name only if it is wider than this fraction of the axis. */
const NAMED_SHARE = 0.12;

/** Renders the timeline of leaders. A leader's position in `members` determines its colour. */
export function renderLeaderTimeline(
  past: DashboardHistory,
  axis: TimeAxis,
  members: readonly string[],
): HTMLElement {
  const bands = findLeaderPeriods(past, axis);
  const elections = new Set(bands.map(({ term }) => term)).size - 1;
  const changes = elections === 1 ? 'one term change' : `${Math.max(0, elections)} term changes`;
  const strip = htmlElement(
    'ol',
    { class: 'bands' },
    bands.map((band) => renderBand(band, axis, members)),
  );
  return htmlElement(
    'figure',
    {},
    htmlElement(
      'figcaption',
      {},
      htmlElement('span', { class: 'title' }, 'Leaders'),
      htmlElement('span', {}, changes),
    ),
    strip,
  );
}

function renderBand(band: LeaderPeriod, axis: TimeAxis, members: readonly string[]): HTMLElement {
  const { term, fromMs, toMs, serves } = band;
  const leader = serves ? band.leader : null;
  const [from, to] = [positionOnAxis(axis, fromMs), positionOnAxis(axis, toMs)];
  const nobody = serves ? 'no leader' : 'no writes';
  const who = leader === null ? nobody : `${leader} leads`;
  const text = `${who}, term ${groupDigits(term)}, ${formatTimeOfDay(fromMs)} to ${formatTimeOfDay(toMs)}`;
  const name = to - from < NAMED_SHARE ? '' : `${leader ?? nobody} · term ${groupDigits(term)}`;
  const colour = leader === null ? 'none' : String(members.indexOf(leader) % 6);
  const item = htmlElement(
    'li',
    { title: text, 'data-leader': colour },
    htmlElement('span', { 'aria-hidden': 'true' }, name),
  );
  item.append(htmlElement('span', { class: 'unseen' }, text));
  item.style.left = `${100 * from}%`;
  item.style.width = `${100 * (to - from)}%`;
  return item;
}
