/**
 * The dashboard's script. It polls its node every two seconds, or less often in a hidden tab, and renders the answer.
 */
import { groupDigits, formatBytes } from '../../base/text.ts';
import type { ClusterOverview } from '../../health/overview.ts';
import { updatePlotCursor, installPlotCursor } from './cursor.ts';
import { htmlElement, elementById, renderIfChanged } from './elements.ts';
import { renderEvidence } from './evidence.ts';
import { renderClients, renderEvents } from './events.ts';
import { renderMembers, renderVoters } from './members.ts';
import { renderPlots } from './plot.ts';
import type { DashboardHistory } from './leader-periods.ts';
import { renderLeaderTimeline } from './leader-timeline.ts';
import { timeAxisFor, formatTimeOfDay } from './time-axis.ts';
import { healthLevelOf, healthHeadline, describeHealth, describeVoters } from './health.ts';

const POLL_MS = 2_000;
/** A hidden tab still polls, because its title shows the cluster's health. */
const POLL_HIDDEN_MS = 10_000;
const REQUEST_TIMEOUT_MS = 5_000;
const SAMPLES_MAX = 900;
const EVENTS_MAX = 1_000;

/** The node's history from before the page was opened, and everything that it has reported since. */
let known: DashboardHistory = { samples: [], events: [] };
/** When the node last answered, by its own clock. */
let answeredMs: number | null = null;
let dashboards: ClusterOverview['dashboards'] = [];

interface HistoryResponse extends DashboardHistory {
  readonly status: ClusterOverview | { readonly state: 'opening'; readonly node: string };
}

async function fetchHistory(afterMs: number): Promise<HistoryResponse> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(`history?after=${afterMs}`, { signal });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as HistoryResponse;
}

function showConnectionStatus(text: string): void {
  if (text !== '') document.title = `No answer · ${elementById('cluster').textContent}`;
  const links = text === '' ? [] : dashboards;
  renderIfChanged('connection', [text, links], () => [
    text,
    ...links.flatMap(({ node, url }) => [' ', htmlElement('a', { href: url }, node)]),
  ]);
  document.body.classList.toggle('stale', text !== '');
}

/** Appends `past`, the samples and events that the node has recorded after the page's last sample. */
function remember(past: DashboardHistory): void {
  const lastMs = known.samples.at(-1)?.timeMs ?? 0;
  const events = known.events.filter(({ timeMs }) => timeMs <= lastMs);
  known = {
    samples: [...known.samples, ...past.samples].slice(-SAMPLES_MAX),
    events: [...events, ...past.events].slice(-EVENTS_MAX),
  };
}

function draw(overview: ClusterOverview): void {
  const { samples, events } = known;
  const { cluster, node, timeMs, committed, pending, members } = overview;
  document.body.dataset['mood'] = healthLevelOf(overview);
  const names = members.map(({ id }) => id);
  const axis = timeAxisFor(samples[0]?.timeMs ?? events[0]?.timeMs, timeMs);
  renderIfChanged('cluster', cluster, () => [cluster]);
  renderIfChanged('seen-by', node, () => [`as ${node} sees it`]);
  const [title, verdict] = [healthHeadline(overview), describeHealth(overview)];
  document.title = `${title} · ${cluster}`;
  renderIfChanged('mood', title, () => [title]);
  renderIfChanged('verdict', verdict, () => [verdict]);
  renderIfChanged('voters', [members.map(({ state }) => state), describeVoters(overview)], () => [
    renderVoters(overview),
  ]);
  const { disk } = overview;
  const facts = [
    `Term ${groupDigits(overview.term)}`,
    `log entries committed: ${groupDigits(committed)}`,
    `requests waiting: ${groupDigits(pending)}`,
    ...(disk === null ? [] : [`on disk: ${formatBytes(disk.log + disk.state + disk.snapshots)}`]),
  ].join(', ');
  renderIfChanged('facts', facts, () => [facts]);
  const table = renderMembers(overview);
  renderIfChanged('members', table.textContent, () => [table]);
  renderIfChanged('time', timeMs, () => [
    renderLeaderTimeline(known, axis, names),
    ...renderPlots(samples, axis),
  ]);
  updatePlotCursor({ axis, samples });
  const [from, to] = [formatTimeOfDay(axis.fromMs), formatTimeOfDay(axis.toMs)];
  renderIfChanged('from', from, () => [from]);
  renderIfChanged('to', to, () => [to]);
  renderIfChanged('evidence', overview.evidence, () => renderEvidence(overview));
  renderIfChanged('events', events.at(-1), () => [renderEvents(events)]);
  renderIfChanged('clients', overview.clients, () => [renderClients(overview)]);
}

async function refresh(): Promise<void> {
  try {
    const after = known.samples.at(-1)?.timeMs ?? 0;
    const { status: answer, ...past } = await fetchHistory(after);
    if (answer.state === 'opening')
      return showConnectionStatus(
        `${answer.node} is opening or repairing its log. This may take a while.`,
      );
    answeredMs = answer.timeMs;
    ({ dashboards } = answer);
    showConnectionStatus('');
    remember(past);
    draw(answer);
  } catch {
    // The next poll retries after any error.
    const text =
      answeredMs === null
        ? 'This node does not answer.'
        : `This node has not answered since ${formatTimeOfDay(answeredMs)}, so this page shows the state at that time. Every node has its own dashboard.`;
    showConnectionStatus(text);
  }
}

/** The timer for the next request. Undefined while a request runs, so that there is only one at a time. */
let next: number | undefined;

async function run(): Promise<void> {
  clearTimeout(next);
  next = undefined;
  await refresh();
  next = setTimeout(() => void run(), document.hidden ? POLL_HIDDEN_MS : POLL_MS);
}

elementById('starting').remove();
installPlotCursor();
document.addEventListener('visibilitychange', () => {
  if (!document.hidden && next !== undefined) void run();
});
// A frozen page cannot poll, so its title must not keep showing an outdated health.
document.addEventListener('freeze', () => {
  document.title = elementById('cluster').textContent;
});
void run();
