/** B3: a restored cluster's log is hash-linked to the old one, whose epochs and terms it repeats. None of that counts. */
import { expect, test } from 'vitest';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { FetchedEntriesBody } from '../../src/consensus/model/message.ts';
import { checkCertificate } from '../../src/crypto/certificates.ts';
import {
  batchOf,
  bundleOf,
  certificateOf,
  entryOn,
  makeTestCluster,
  requestOf,
  responseOf,
} from '../../scripts/lib/fixtures/crypto.ts';
import { epochProofOf, signedChange, signedContent } from '../support/changes.ts';

const cluster = makeTestCluster(4, { administrators: 1 });
const CONTENTS = {
  batch: batchOf(requestOf(cluster)),
  term: { kind: 'term', bundle: bundleOf(cluster, 1) },
  change: signedContent(signedChange(cluster)),
} as const;

/** The old log from entry 2 on, written as `kind epoch.term`, and the founding entry. */
function restoredAfter(...old: string[]): Entry[] {
  const log = [entryOn(cluster.genesis, CONTENTS.change, { index: 1 })];
  for (const text of [...old, 'change 0.1']) {
    const [kind, epoch, term] = text.split(/[ .]/u);
    log.push(
      entryOn(log.at(-1)!, CONTENTS[kind as 'term'], { epoch: Number(epoch), term: Number(term) }),
    );
  }
  return log.slice(1);
}

const headersOf = (entries: readonly Entry[]) => entries.map(({ header }) => header);

function answer([first, ...later]: readonly Entry[], commit: FetchedEntriesBody['commit'] = null) {
  const body = { entries: [first!], headers: headersOf(later), leader: null, commit };
  return cluster.signer(cluster.nodes[3]!).signBody({ kind: 'entries', body });
}

test.for([
  ['begins with another genesis', ['batch 0.1'], 0],
  ['has a later term', ['term 0.1', 'term 0.5'], 1],
  ['has a later epoch', ['term 0.1', 'batch 0.1', 'change 0.1', 'term 1.2'], 1],
  ['ends with a change', ['term 0.1', 'batch 0.1', 'change 0.1'], 1],
] as const)('B3, E5: a new node takes no old entries if the old log %s', ([, old, from]) => {
  const log = restoredAfter(...old).slice(from);
  const founding = log.at(-1)!;
  const commit = certificateOf(cluster, 'commit', [founding]);
  expect(cluster.verifier.peerMessage(answer([founding], commit)).type).toBe('verified');
  expect(cluster.verifier.peerMessage(answer(log, commit)).type).toBe('unknown');
  expect(cluster.verifier.peerMessage(answer(log), [positionOf(founding)]).type).toBe('unknown');
});

test('B3, M4: the founding entry does not vouch for the votes of the old epoch 1', () => {
  const log = restoredAfter('change 0.1', 'term 1.7').slice(1);
  expect(cluster.makeVerifier(log.at(-1)).peerMessage(answer(log)).type).toBe('other-epoch');
});

test.for([[], ['term 1.2'], ['term 1.2', 'batch 1.2']])(
  'B3, G5: the founding certificate proves no change of the old cluster (%#)',
  (later) => {
    const log = restoredAfter('term 0.1', 'change 0.1', ...later).slice(1);
    const [entry, top] = [log[0]!, log.length - 1];
    const extended = (reach: number[]) => ({
      entry,
      headers: [],
      certificate: certificateOf(cluster, 'commit', log, reach),
    });
    const forged = [
      epochProofOf(cluster, entry, log.slice(1)),
      extended([top, top, top]),
      extended([0, top, top]),
    ];
    expect(forged.map((proof) => cluster.verifier.epoch(proof).type)).toEqual([
      'invalid',
      'invalid',
      'invalid',
    ]);
    expect(cluster.verifier.epoch(epochProofOf(cluster, log[top]!)).type).toBe('verified');
  },
);

test('B3: a cluster can be restored from a log that has only its genesis', () => {
  expect(cluster.verifier.epoch(epochProofOf(cluster, restoredAfter()[0]!)).type).toBe('verified');
});

test('B3, N5: Responses certify no old entry of the same epoch and term', () => {
  const [old, founding] = restoredAfter('change 0.1', 'term 1.2').slice(1);
  const opening = entryOn(founding!, CONTENTS.term, { epoch: 1, term: 2 });
  const responses = cluster.quorum.map((id) =>
    responseOf(cluster, id, 2, positionOf(opening), undefined, 1),
  );
  const check = (chain: Entry[]) =>
    checkCertificate(
      { phase: 'prepare', hash: chain[0]!.hash, headers: headersOf(chain), responses },
      cluster.makeVerifier(founding).signatures,
    );
  expect(check([opening])).toBeNull();
  expect(check([old!, founding!, opening])).toMatchObject({ type: 'invalid' });
});

test('G5: a stored proof stays valid although one signer has invented a header above it', () => {
  const entry = entryOn(cluster.genesis, CONTENTS.change, { term: 1 });
  const chain = [entry, entryOn(entry, CONTENTS.batch, { epoch: 9 })];
  const certificate = certificateOf(cluster, 'commit', chain, [0, 0, 1]);
  expect(cluster.verifier.epoch({ entry, headers: [], certificate }).type).toBe('verified');
});
