/** Evidence, explained for readers who see it for the first time (docs/operations.md). */
import type { EvidenceOverview, ClusterOverview } from '../../health/overview.ts';
import { htmlElement } from './elements.ts';

const SHOWN_PER_CULPRIT = 3;

const MEANING =
  'An honest node never signs two different entries for one index of the log, not even after a crash. So either this node lies, or somebody else has its key, or its data was rolled back to an older copy. Anybody can verify its signatures; nothing that was acknowledged is lost as long as no more nodes lie than the cluster tolerates.';

export function renderEvidence({ evidence }: ClusterOverview): readonly Node[] {
  const culprits = [...new Set(evidence.map(({ culprit }) => culprit))].sort();
  if (culprits.length === 0)
    return [
      htmlElement('p', { class: 'quiet' }, 'No node is known to have signed contradictions.'),
    ];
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
    .map(({ id, text }) =>
      htmlElement('li', {}, `${text}. `, htmlElement('code', {}, id.slice(0, 8))),
    );
  const more = pieces.length - items.length;
  return htmlElement(
    'article',
    {},
    htmlElement('h3', {}, `${culprit} signed contradictory statements`),
    htmlElement('ul', {}, items, more > 0 ? [htmlElement('li', {}, `and ${more} more`)] : []),
    htmlElement('p', {}, MEANING),
    htmlElement(
      'p',
      {},
      'Stop the node, find the cause, and let it rejoin only with a new key. See both statements with ',
      htmlElement('code', {}, `tangaroa evidence show ${first} --explain`),
    ),
  );
}
