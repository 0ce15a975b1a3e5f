/**
 * The dashboard's script. It polls its node every two seconds, or less often in a hidden tab, and renders the answer.
 */
import { grouped, inBytes } from '../../base/text.ts';
import type { Overview } from '../health/overview.ts';
import { follow, listen } from './cursor.ts';
import { el, place, show } from './elements.ts';
import { evidenceOf } from './evidence.ts';
import { clientsOf, eventsOf } from './events.ts';
import { membersOf } from './members.ts';
import { plotsOf } from './plot.ts';
import type { Past } from './reigns.ts';
import { termsOf } from './terms.ts';
import { axisFor, clock } from './time-axis.ts';
import { moodOf, titleOf, verdictOf, votersOf } from './verdict.ts';

const ASK_MS = 2_000;
/** A hidden tab still polls, because its title shows the cluster's health. */
const ASK_HIDDEN_MS = 10_000;
const ANSWER_MS = 5_000;
const SAMPLES_MAX = 900;
const EVENTS_MAX = 1_000;

/** The node's history from before the page was opened, and everything that it has reported since. */
let known: Past = { samples: [], events: [] };
/** When the node last answered, by its own clock. */
let answeredMs: number | null = null;
let dashboards: Overview['dashboards'] = [];

interface Answer extends Past {
  readonly status: Overview | { readonly state: 'opening'; readonly node: string };
}

async function ask(afterMs: number): Promise<Answer> {
  const signal = AbortSignal.timeout(ANSWER_MS);
  const response = await fetch(`history?after=${afterMs}`, { signal });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Answer;
}

function tellConnection(text: string): void {
  if (text !== '') document.title = `No answer · ${place('cluster').textContent}`;
  const links = text === '' ? [] : dashboards;
  show('connection', [text, links], () => [
    text,
    ...links.flatMap(({ node, url }) => [' ', el('a', { href: url }, node)]),
  ]);
  document.body.classList.toggle('stale', text !== '');
}

/** `past` contains the reports after the last known sample. */
function remember(past: Past): void {
  const lastMs = known.samples.at(-1)?.timeMs ?? 0;
  const events = known.events.filter(({ timeMs }) => timeMs <= lastMs);
  known = {
    samples: [...known.samples, ...past.samples].slice(-SAMPLES_MAX),
    events: [...events, ...past.events].slice(-EVENTS_MAX),
  };
}

function draw(overview: Overview): void {
  const { samples, events } = known;
  const { cluster, node, timeMs, committed, pending, members } = overview;
  document.body.dataset['mood'] = moodOf(overview);
  const names = members.map(({ id }) => id);
  const axis = axisFor(samples[0]?.timeMs ?? events[0]?.timeMs, timeMs);
  show('cluster', cluster, () => [cluster]);
  show('seen-by', node, () => [`as ${node} sees it`]);
  const [title, verdict] = [titleOf(overview), verdictOf(overview)];
  document.title = `${title} · ${cluster}`;
  show('mood', title, () => [title]);
  show('verdict', verdict, () => [verdict]);
  show('voters', [members.map(({ state }) => state), overview.reserve], () => [votersOf(overview)]);
  const { disk } = overview;
  const facts = [
    `Term ${grouped(overview.term)}`,
    `log entries committed: ${grouped(committed)}`,
    `requests waiting: ${grouped(pending)}`,
    ...(disk === null ? [] : [`on disk: ${inBytes(disk.log + disk.state + disk.snapshots)}`]),
  ].join(', ');
  show('facts', facts, () => [facts]);
  const table = membersOf(overview);
  show('members', table.textContent, () => [table]);
  show('time', timeMs, () => [termsOf(known, axis, names), ...plotsOf(samples, axis)]);
  follow({ axis, samples });
  const [from, to] = [clock(axis.fromMs), clock(axis.toMs)];
  show('from', from, () => [from]);
  show('to', to, () => [to]);
  show('evidence', overview.evidence, () => evidenceOf(overview));
  show('events', events.at(-1), () => [eventsOf(events)]);
  show('clients', overview.clients, () => [clientsOf(overview)]);
}

async function refresh(): Promise<void> {
  try {
    const after = known.samples.at(-1)?.timeMs ?? 0;
    const { status: answer, ...past } = await ask(after);
    if (answer.state === 'opening')
      return tellConnection(`${answer.node} opens its log, or repairs it. This may take a while.`);
    answeredMs = answer.timeMs;
    ({ dashboards } = answer);
    tellConnection('');
    remember(past);
    draw(answer);
  } catch {
    // The next poll retries after any error.
    const text =
      answeredMs === null
        ? 'This node does not answer.'
        : `This node has not answered since ${clock(answeredMs)}, so this page shows the state at that time. Every node has its own dashboard.`;
    tellConnection(text);
  }
}

/** The timer for the next request. Undefined while a request runs, so that there is only one at a time. */
let next: number | undefined;

async function run(): Promise<void> {
  clearTimeout(next);
  next = undefined;
  await refresh();
  next = setTimeout(() => void run(), document.hidden ? ASK_HIDDEN_MS : ASK_MS);
}

place('starting').remove();
listen();
document.addEventListener('visibilitychange', () => {
  if (!document.hidden && next !== undefined) void run();
});
// A frozen page cannot poll, so its title must not keep showing an outdated health.
document.addEventListener('freeze', () => {
  document.title = place('cluster').textContent;
});
void run();
