/** The table of attacks and variants, in the terminal and on the page. */
import { expect, test } from 'vitest';
import { htmlReport } from '../../scripts/attack/report/page.ts';
import { comparisonText, textReport } from '../../scripts/attack/report/text.ts';
import type { LabRunOptions } from '../../scripts/attack/result.ts';
import { makeAttackResult, makeLabReport } from './reports.ts';
import { FOLLOWER_ATTACK, LEADER_ATTACK, makeAudit, makeRound } from './rounds.ts';

function fallen(options: Partial<LabRunOptions>) {
  const round = makeRound({ audits: [makeAudit({ foreign: 1 })] });
  return makeLabReport([makeAttackResult(LEADER_ATTACK, [round], { options })], options);
}

const WEAKENED = fallen({ without: 'signatures' });
const REPORTS = [
  fallen({ protocol: 'raft' }),
  makeLabReport(
    [LEADER_ATTACK, FOLLOWER_ATTACK].map((one) => makeAttackResult(one, [makeRound()])),
  ),
  WEAKENED,
];

test('the terminal shows each verdict, and what each variant really lacks', () => {
  expect(comparisonText(REPORTS).replaceAll(/ +\n/gu, '\n'))
    .toBe(`attack    plain Raft  Tangaroa  Tangaroa without signatures
liar      fell        held      fell
nuisance  –           held      –

plain Raft: lacks every defence except the signed handshake.
Tangaroa: lacks no defence.
Tangaroa without signatures: lacks the check of a client's signature on a request. Nodes still check each other's
signatures.
`);
});

test('the report of a weakened build cannot be taken for that of the real one', () => {
  const text = textReport(WEAKENED);
  expect(text).toMatch(/^Tangaroa without signatures, 4 nodes/u);
  expect(text).toContain('This build lacks the defence signatures, so nothing is guaranteed.');
  expect(text).toContain('again: npm run attack -- liar --without signatures --seed 7');
});

test('the page has the same table, and a colour for each variant', () => {
  const page = htmlReport(REPORTS);
  const [table = ''] = /<section class="comparison">.*?<\/section>/su.exec(page) ?? [];
  const words = (text: string): string =>
    text.replaceAll(/<[^>]+>|\s/gu, '').replaceAll(/&#39;|&apos;/gu, "'");
  expect(words(table)).toBe(words(`Attacks and variants${comparisonText(REPORTS)}`));
  expect(page.match(/Some Processor/gu)).toHaveLength(1);
  const legend = [...page.matchAll(/<span class="series-(\d)">/gu)].slice(0, 3);
  expect(new Set(legend.map(([, color]) => color)).size).toBe(3);
  expect(htmlReport([WEAKENED])).not.toContain('Attacks and variants');
});
