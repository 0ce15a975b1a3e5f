import { describe, expect, test } from 'vitest';
import { throughputChart } from '../../scripts/attack/report/curve.ts';
import { htmlReport } from '../../scripts/attack/report/page.ts';
import { makeLabReport, makeAttackResult } from './reports.ts';
import {
  makeRound,
  makeAudit,
  FOLLOWER_ATTACK,
  LEADER_ATTACK,
  load,
  OUTSIDER_ATTACK,
} from './rounds.ts';

const raft = { options: { protocol: 'raft' } } as const;
const lost = makeRound({ audits: [makeAudit({ lost: 3, examples: ['lost load1 5'] })] });
const tangaroa = makeLabReport([
  makeAttackResult(LEADER_ATTACK, [makeRound(), makeRound()]),
  makeAttackResult(OUTSIDER_ATTACK, [makeRound()]),
]);

/** Counts the elements, and throws unless they are opened and closed in order. */
function wellFormed(html: string): number {
  const VOID = new Set(['meta', '!doctype']);
  const open: string[] = [];
  let count = 0;
  for (const [, slash, name = ''] of html.matchAll(/<(\/?)([!a-z][a-z0-9]*)[^<>]*>/giu)) {
    if (VOID.has(name)) continue;
    if (slash === '') {
      open.push(name);
      count++;
    } else if (open.pop() !== name) throw new Error(`</${name}> closes nothing`);
  }
  if (open.length > 0) throw new Error(`${open.join(', ')} are not closed`);
  return count;
}

test('a page is well-formed and self-contained, and has no script', () => {
  const page = htmlReport([tangaroa]);
  expect(wellFormed(page)).toBeGreaterThan(100);
  expect(page).toMatch(/^<!doctype html>\n<html lang="en">/u);
  expect(page).not.toMatch(/<script|\b(?:src|srcset|action)=|https?:|url\(|@import/iu);
  expect([...page.matchAll(/href="([^"]*)"/gu)].map(([, to]) => to)).toEqual([
    '#liar',
    '#stranger',
  ]);
  for (const id of ['liar', 'stranger']) expect(page).toContain(`id="${id}"`);
});

test('the page describes each attack, its outcome, and how to reproduce it', () => {
  const page = htmlReport([makeLabReport([makeAttackResult(LEADER_ATTACK, [lost])])]);
  for (const text of [
    LEADER_ATTACK.tries,
    LEADER_ATTACK.holds,
    'an acknowledged write is missing at node2 (3 at node2, such as load1 5)',
    'node1 was convicted by its own signatures: 3 of 3 honest nodes hold the proof.',
    'Data was damaged: 3 records lost',
    'npm run attack -- liar --seed 7',
    '<span class="verdict broken">broken</span>',
  ])
    expect(page).toContain(text);
});

test('two protocols are shown side by side, with each attack once', () => {
  const other = makeLabReport(
    [
      makeAttackResult(LEADER_ATTACK, [lost], raft),
      makeAttackResult(FOLLOWER_ATTACK, [lost], raft),
    ],
    raft.options,
  );
  const page = htmlReport([tangaroa, other]);
  wellFormed(page);
  expect(page.match(/id="liar"/gu)).toHaveLength(1);
  expect(page.match(/class="outcome"/gu)).toHaveLength(4);
  expect(page).toContain('The cluster fell to liar, nuisance.');
  expect(page).toContain('nothing is guaranteed');
  expect(page.match(/<svg/gu)).toHaveLength(3);
});

test('the page escapes every text of a report file', () => {
  const evil = '"><script>alert(1)</script><img src=x>';
  const round = makeRound({
    rogue: { did: { [evil]: 1 }, broke: [evil], late: [], said: [evil] },
    rogueIds: [evil],
    audits: [makeAudit({ lost: 1, examples: [evil] })],
    fallen: [evil],
  });
  const attack = { ...LEADER_ATTACK, name: evil, tries: evil, holds: evil };
  const report = makeLabReport(
    [makeAttackResult(attack, [round], { failures: [{ seed: 1, message: evil }] })],
    {
      name: evil,
    },
  );
  const page = htmlReport([{ ...report, notes: [evil] }]);
  wellFormed(page);
  expect(page).not.toMatch(/<script|<img/iu);
  expect(page).toContain('&lt;script&gt;');
});

describe('curves', () => {
  const chart = (...rounds: ReturnType<typeof makeRound>[]): string | null =>
    throughputChart('liar', [
      { options: { protocol: 'tangaroa' }, result: makeAttackResult(LEADER_ATTACK, rounds) },
    ]);

  test('phases are marked', () => {
    const svg = chart(makeRound())!;
    for (const name of ['before', 'attacked', 'after']) expect(svg).toContain(`>${name}</text>`);
    expect(svg.match(/class="span"/gu)).toHaveLength(1);
  });

  test('a client that an attack targets has its own curve', () => {
    expect(chart(makeRound())).not.toContain('targeted');
    const censored = load({}, { during: { perSecond: 6 } });
    expect(chart(makeRound({ load: censored }))).toContain('the targeted client');
    const all = load({ during: { perSecond: 100 } }, { during: { perSecond: 6 } });
    expect(chart(makeRound({ load: all }))).not.toContain('targeted');
  });

  test('the page of a report without rounds or results is well-formed', () => {
    const failed = makeLabReport([
      makeAttackResult(LEADER_ATTACK, [], { failures: [{ seed: 42, message: 'no quorum' }] }),
    ]);
    wellFormed(htmlReport([failed]));
    wellFormed(htmlReport([makeLabReport([])]));
  });
});
