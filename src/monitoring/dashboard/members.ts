/** The table of the cluster's nodes. */
import { age, grouped } from '../../base/text.ts';
import type { MemberOverview, Overview } from '../health/overview.ts';
import { el } from './elements.ts';

const COLUMNS = ['Node', 'State', 'Log', 'Behind', 'Heard', 'Address', 'Key'] as const;

/** Shorter ages are shown as `now`, because they change constantly. */
const RECENT_MS = 5_000;

export function membersOf(overview: Overview): HTMLElement {
  const highest = Math.max(
    overview.committed,
    ...overview.members.map((each) => each.prepared ?? 0),
  );
  const titles = COLUMNS.map((title) =>
    el('th', { scope: 'col', class: title.toLowerCase() }, title),
  );
  const rows = overview.members.map((member) => rowOf(member, overview, highest));
  return el(
    'table',
    { class: 'members' },
    el('thead', {}, el('tr', {}, ...titles)),
    el('tbody', {}, ...rows),
  );
}

function rowOf(member: MemberOverview, overview: Overview, highest: number): HTMLElement {
  const { leader, node, stalled } = overview;
  const { id, address, key, accepted, standing, state } = member;
  const notes = [
    ...(id === leader && (stalled === null || state === 'up') ? ['leads'] : []),
    ...(standing === 'voter' ? [] : [standing]),
    ...(id === node ? ['this node'] : []),
  ];
  const tags = notes.map((note) => el('span', { class: `tag ${note.split(' ')[0]}` }, note));
  const behind = accepted === null ? null : Math.max(0, highest - accepted);
  const cells: readonly (readonly (Node | string)[])[] = [
    [id, ...tags],
    stateOf(member),
    [accepted === null ? '–' : grouped(accepted)],
    [behind === null ? '–' : grouped(behind)],
    [heardOf(member)],
    [address],
    [el('code', {}, key.slice(0, 16))],
  ];
  const items = cells.map((content, at) => {
    const name = COLUMNS[at] ?? '';
    const attributes = { class: name.toLowerCase(), 'data-title': name };
    return at === 0
      ? el('th', { ...attributes, scope: 'row' }, ...content)
      : el('td', attributes, ...content);
  });
  return el('tr', { 'data-state': state }, ...items);
}

/** Shows the state as a shape, a colour and a word, so that it does not depend on colour alone. */
function stateOf({ state, fault }: MemberOverview): readonly (Node | string)[] {
  const mark = el('span', { class: `mark ${state}`, 'aria-hidden': 'true' });
  return [mark, el('span', {}, fault ?? 'up')];
}

function heardOf({ heardAgoMs, fault }: MemberOverview): string {
  if (heardAgoMs === null) return 'never';
  return heardAgoMs < RECENT_MS && fault === null ? 'now' : `${age(heardAgoMs)} ago`;
}
