/** The table of the cluster's nodes, and the row of markers for its voters. */
import { maxOf } from '../../base/collections.ts';
import { formatAge, groupDigits } from '../../base/text.ts';
import type { MemberOverview, ClusterOverview } from '../../health/overview.ts';
import { htmlElement } from './elements.ts';
import { describeVoters } from './health.ts';

const COLUMNS = ['Node', 'State', 'Log', 'Behind', 'Heard', 'Address', 'Key'] as const;

/** Shorter ages are shown as `now`, because they change constantly. */
const RECENT_MS = 5_000;

export function renderMembers(overview: ClusterOverview): HTMLElement {
  const highest = maxOf(
    overview.members.map((each) => each.prepared ?? 0),
    overview.committed,
  );
  const titles = COLUMNS.map((title) =>
    htmlElement('th', { scope: 'col', class: title.toLowerCase() }, title),
  );
  const rows = overview.members.map((member) => renderRow(member, overview, highest));
  return htmlElement(
    'table',
    { class: 'members' },
    htmlElement('thead', {}, htmlElement('tr', {}, titles)),
    htmlElement('tbody', {}, rows),
  );
}

function renderRow(
  member: MemberOverview,
  overview: ClusterOverview,
  highest: number,
): HTMLElement {
  const { leader, node, stalled } = overview;
  const { id, address, key, accepted, standing, state } = member;
  const notes = [
    ...(id === leader && (stalled === null || state === 'up') ? ['leads'] : []),
    ...(standing === 'voter' ? [] : [standing]),
    ...(id === node ? ['this node'] : []),
  ];
  const tags = notes.map((note) =>
    htmlElement('span', { class: `tag ${note.split(' ')[0]}` }, note),
  );
  const behind = accepted === null ? null : Math.max(0, highest - accepted);
  const cells: readonly (readonly (Node | string)[])[] = [
    [id, ...tags],
    renderState(member),
    [accepted === null ? '–' : groupDigits(accepted)],
    [behind === null ? '–' : groupDigits(behind)],
    [formatLastHeard(member)],
    [address],
    [htmlElement('code', {}, key.slice(0, 16))],
  ];
  const items = cells.map((content, at) => {
    const name = COLUMNS[at] ?? '';
    const attributes = { class: name.toLowerCase(), 'data-title': name };
    return at === 0
      ? htmlElement('th', { ...attributes, scope: 'row' }, content)
      : htmlElement('td', attributes, content);
  });
  return htmlElement('tr', { 'data-state': state }, items);
}

/** Shows the state as a shape, a colour and a word, so that it does not depend on colour alone. */
function renderState({ state, fault }: MemberOverview): readonly (Node | string)[] {
  const mark = htmlElement('span', { class: `mark ${state}`, 'aria-hidden': 'true' });
  return [mark, htmlElement('span', {}, fault ?? 'up')];
}

function formatLastHeard({ heardAgoMs, fault }: MemberOverview): string {
  if (heardAgoMs === null) return 'never';
  return heardAgoMs < RECENT_MS && fault === null ? 'now' : `${formatAge(heardAgoMs)} ago`;
}

/** A marker for each voter, working ones first, and the size of a quorum. */
export function renderVoters(overview: ClusterOverview): HTMLElement {
  const { members } = overview;
  const voters = members.filter(({ standing }) => standing === 'voter' || standing === 'leaving');
  const order = ['up', 'stuck', 'silent', 'faulty'];
  const sorted = voters.toSorted((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  const marks = sorted.map(({ id, state }) =>
    htmlElement('li', { class: `mark ${state}`, title: `${id} is ${state}` }),
  );
  return htmlElement(
    'div',
    { class: 'voters' },
    htmlElement('ul', { 'aria-hidden': 'true' }, marks),
    htmlElement('span', {}, describeVoters(overview)),
  );
}
