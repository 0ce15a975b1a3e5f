/** Evidence, explained for readers who see it for the first time (docs/operations.md). */
import type { EvidenceOverview, ClusterOverview } from '../health/overview.ts';
import { el } from './elements.ts';

const SHOWN_PER_CULPRIT = 3;

const MEANING =
  'An honest node never signs two different entries for one index of the log, not even after a crash. So either this node lies, or somebody else has its key, or its data was rolled back to an older copy. What it signed proves it to everybody; nothing that was acknowledged is lost as long as no more nodes lie than the cluster tolerates.';

export function renderEvidence({ evidence }: ClusterOverview): readonly Node[] {
  const culprits = [...new Set(evidence.map(({ culprit }) => culprit))].sort();
  if (culprits.length === 0)
    return [el('p', { class: 'quiet' }, 'No node is known to have signed contradictions.')];
  return culprits.map((culprit) =>
    renderCulprit(
      culprit,
      evidence.filter((each) => each.culprit === culprit),
    ),
  );
}

function renderCulprit(culprit: string, pieces: readonly EvidenceOverview[]): HTMLElement {
  const first = pieces[0]?.id.slice(0, 8) ?? '';
  const items = pieces
    .slice(0, SHOWN_PER_CULPRIT)
    .map(({ id, text }) => el('li', {}, `${text}. `, el('code', {}, id.slice(0, 8))));
  const more = pieces.length - items.length;
  return el(
    'article',
    {},
    el('h3', {}, `${culprit} contradicted itself under its own signature`),
    el('ul', {}, ...items, ...(more > 0 ? [el('li', {}, `and ${more} more`)] : [])),
    el('p', {}, MEANING),
    el(
      'p',
      {},
      'Stop the node, find out which it is, and let it return only under a new key. See both statements with ',
      el('code', {}, `tangaroa evidence show ${first} --explain`),
    ),
  );
}
