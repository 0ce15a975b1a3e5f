/** The latest events, and the clients that may send requests. */
import type { NumberedEvent } from '../health/events.ts';
import type { ClusterOverview } from '../health/overview.ts';
import { el } from './elements.ts';
import { formatTimeOfDay } from './time-axis.ts';

const EVENTS_SHOWN = 12;

export function renderEvents(events: readonly NumberedEvent[]): HTMLElement {
  const newest = events.toReversed().slice(0, EVENTS_SHOWN);
  const items = newest.map(({ type, text, timeMs }) =>
    el('li', { 'data-type': type }, el('time', {}, formatTimeOfDay(timeMs)), el('span', {}, text)),
  );
  return el('ol', { class: 'events' }, ...items);
}

export function renderClients({ clients }: ClusterOverview): HTMLElement {
  const rows = clients.map(({ name, role, key }) =>
    el(
      'tr',
      {},
      el('th', { scope: 'row' }, name),
      el('td', {}, role),
      el('td', {}, el('code', {}, key)),
    ),
  );
  return el('table', {}, el('tbody', {}, ...rows));
}
