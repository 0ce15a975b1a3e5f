/** The latest events, and the clients that may send requests. */
import type { NumberedClusterEvent } from '../../health/events.ts';
import type { ClusterOverview } from '../../health/overview.ts';
import { htmlElement } from './elements.ts';
import { formatTimeOfDay } from './time-axis.ts';

const EVENTS_SHOWN = 12;

export function renderEvents(events: readonly NumberedClusterEvent[]): HTMLElement {
  const newest = events.toReversed().slice(0, EVENTS_SHOWN);
  const items = newest.map(({ type, text, timeMs }) =>
    htmlElement(
      'li',
      { 'data-type': type },
      htmlElement('time', {}, formatTimeOfDay(timeMs)),
      htmlElement('span', {}, text),
    ),
  );
  return htmlElement('ol', { class: 'events' }, items);
}

export function renderClients({ clients }: ClusterOverview): HTMLElement {
  const rows = clients.map(({ name, role, key }) =>
    htmlElement(
      'tr',
      {},
      htmlElement('th', { scope: 'row' }, name),
      htmlElement('td', {}, role),
      htmlElement('td', {}, htmlElement('code', {}, key)),
    ),
  );
  return htmlElement('table', {}, htmlElement('tbody', {}, rows));
}
