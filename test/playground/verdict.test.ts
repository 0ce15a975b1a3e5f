/** Tests that each kind of harm gives its verdict, and that faults without harm give none. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parsePageRoute } from '../../scripts/playground/run/link.ts';
import { RecordedSeedRun } from '../../scripts/playground/run/seed-run.ts';
import { clusterVerdictAt } from '../../scripts/playground/run/verdict.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { linkOf, playLink } from './play.ts';

/** The verdict at a moment, as a function, after actions that are written as in a link. */
async function play(protocol: ProtocolName, untilMs: number, texts: readonly string[]) {
  const record = await playLink(protocol, linkOf(41, 4, untilMs, texts));
  return (ms = untilMs): string => {
    const { headline, sentences } = clusterVerdictAt(record, protocol, ms);
    return `${headline}. ${sentences.join(' ')}`;
  };
}

const WRITE = '900 write Ana leader x 1';

test.for([
  {
    lie: 'n1 false-acknowledgement wrong-results',
    raft: 'Broken: a lost write. Ana was told “done” for x=1, but no log has it. n1 lied',
    tangaroa: 'every answer is true, although n1 lies.',
  },
  {
    lie: 'n3 forged-forward forged-forward',
    raft: /^Broken: a forged write\. n\d has committed counter \d\+1, which no client sent/u,
    tangaroa: 'although n3 lies.',
  },
  {
    lie: 'n1 double-talk equivocate',
    raft: 'Broken: a forged write and logs that differ. n3 has committed x=fake, which no client sent. n1 and n3 have committed different entries at index 3.',
    tangaroa: 'n1 was caught lying, and honest nodes hold the proof. This is the defence at work.',
  },
  {
    lie: 'n1 vote-flood silent',
    raft: /^Stopped\. No leader has committed .* Ana has waited over 2\.5 s for an answer to x=1\. n1 lies/u,
    tangaroa: 'n1 lied as the leader, and the others have elected n2. This is the defence at work.',
  },
])('$lie breaks Raft, and not Tangaroa', async ({ lie, ...expected }) => {
  const actions = [`700 lie ${lie}`, WRITE];
  const raft = await play('raft', 3_500, actions);
  expect(raft(699)).toMatch(/^Nothing is broken\. No write is lost or forged/u);
  expect(raft()).toMatch(expected.raft);
  const tangaroa = await play('tangaroa', 3_500, actions);
  expect(tangaroa()).toMatch(/^Nothing is broken/u);
  expect(tangaroa()).toMatch(expected.tangaroa);
});

test('a false answer of an honest node stays in the verdict after the traitor has stopped', async () => {
  const lie = ['700 write Ana leader a 1', '900 lie n1 double-talk -', WRITE];
  const actions = [...lie, '1100 honest n1', '1200 read Ben n3 x'];
  expect((await play('raft', 1_600, actions))()).toContain(
    'Ben was told “fake” for x?, but no client wrote that.',
  );
});

test('a node that halts is harm', async () => {
  const actions = ['700 write Ana leader a 1', '900 lie n3 usurp -', WRITE];
  expect((await play('raft', 3_000, actions))()).toContain('n1 and n3 halted permanently');
});

test('Tangaroa breaks, too, with more traitors than it tolerates', async () => {
  const lies = ['n1', 'n2', 'n3'].map((node) => `700 lie ${node} - wrong-results`);
  expect((await play('tangaroa', 2_000, [...lies, WRITE]))()).toMatch(
    /^Broken: a (lost write|false answer|premature answer)\..* n1, n2 and n3 lied, but 4 voters tolerate only 1\.$/u,
  );
});

test.for(['raft', 'tangaroa'] as const)(
  '%s: crashes, cut links and a request that is overtaken are no harm',
  async (protocol) => {
    const verdict = await play(protocol, 4_000, [
      '700 split n4',
      '700 write Ana n4 x 1',
      '710 write Ana leader x 2',
      '1000 write Ana leader x 3',
      '1060 kill n1',
      '1100 heal',
      '1500 restart n1',
      '2500 read Ben n1 x',
    ]);
    expect(verdict()).toMatch(/^Nothing is broken\. No write is lost or forged.*true\.$/u);
  },
);

const ALL = ['n1', 'n2', 'n3', 'n4'];
const wrongAnswers = (node: string) => `1000 lie ${node} false-acknowledgement wrong-results`;
const EQUIVOCATION = 'n1 double-talk equivocate';

test.for([
  {
    name: 'all nodes are down',
    actions: ALL.map((node) => `1000 kill ${node}`),
    untilMs: 1_000,
    raft: /^Stopped\. A leader needs 3 of 4 voters, but n1, n2, n3 and n4 are down\.$/u,
    tangaroa: /^Stopped\. A leader needs 3 of 4 voters, but n1, n2, n3 and n4 are down\.$/u,
  },
  {
    name: 'the cluster is cut in half',
    actions: ['1000 split n1 n2'],
    untilMs: 1_000,
    raft: /^Stopped\..*links are cut/u,
    tangaroa: /^Stopped\..*links are cut/u,
  },
  {
    name: 'a former liar is deceived',
    actions: [
      '1834 lie n3 yes-man echo',
      '2227 end n3 yes-man echo',
      `3091 lie ${EQUIVOCATION}`,
      '3523 write Ana leader x blue',
    ],
    untilMs: 3_817,
    raft: /^Broken: a forged write and logs that differ\. n3 has committed x=fake/u,
    tangaroa: /^(?:Nothing|Waiting)/u,
  },
  {
    name: 'all nodes give wrong answers',
    actions: [...ALL.map(wrongAnswers), '1200 write Ana leader x 1', '2200 read Ben leader x'],
    untilMs: 3_200,
    raft: /^Broken: a lost write and a false answer\./u,
    tangaroa: /^Broken: .*a false answer.*tolerate only 1/u,
  },
  {
    name: 'two nodes answer before the commit',
    actions: [wrongAnswers('n1'), wrongAnswers('n2'), '1600 write Ana leader x blue'],
    untilMs: 2_500,
    raft: /^Broken: a lost write\./u,
    tangaroa: /^Broken: a premature answer\..* n1 and n2 lied, but 4 voters tolerate only 1\.$/u,
  },
  {
    name: 'a write is lost after a false answer',
    actions: [
      '800 write Ana leader x 1',
      wrongAnswers('n1'),
      '1300 read Ben leader x',
      '1600 write Ana leader x 2',
    ],
    untilMs: 2_200,
    raft: /^Broken: a false answer and a lost write\./u,
    tangaroa: /^Nothing is broken/u,
  },
  {
    name: 'a former liar dies',
    actions: [`1000 lie ${EQUIVOCATION}`, `1100 end ${EQUIVOCATION}`, '2000 kill n1'],
    untilMs: 3_200,
    raft: /^Nothing is broken\. No write.*true\.$/u,
    tangaroa: /^Nothing is broken\. No write.*true\.$/u,
  },
  {
    name: 'a liar dies',
    actions: [wrongAnswers('n1'), '2000 kill n1'],
    untilMs: 2_100,
    raft: /^Waiting for a leader\./u,
    tangaroa: /^Waiting for a leader\./u,
  },
  {
    name: 'a liar is cut off',
    actions: [wrongAnswers('n1'), '2000 split n1'],
    untilMs: 3_500,
    raft: /^Nothing is broken\. No write/u,
    tangaroa: /^Nothing is broken\. No write/u,
  },
  ...['forged-forward', 'usurp'].map((attack) => ({
    name: `the leader runs ${attack}`,
    actions: [`800 lie n1 ${attack} -`, WRITE],
    untilMs: 2_000,
    raft: new RegExp(`The attack ${attack} needs a follower, which n1 is not`, 'u'),
    tangaroa: /^Nothing is broken\. No write.*true\.$/u,
  })),
])('$name', { tags: 'long' }, async ({ actions, untilMs, raft, tangaroa }) => {
  expect((await play('raft', untilMs, actions))()).toMatch(raft);
  expect((await play('tangaroa', untilMs, actions))()).toMatch(tangaroa);
});

test("the manual's seed of Raft is broken", async () => {
  const page = readFileSync(new URL('../../docs/playground.md', import.meta.url), 'utf8');
  const route = parsePageRoute(/#sim=\d+&protocol=raft[^`]*/u.exec(page)![0]);
  if (route?.type !== 'seed') throw new Error('no seed');
  const run = new RecordedSeedRun(route.seed, route.fixed, NODE_RUNTIME);
  await run.outcome;
  expect(clusterVerdictAt(run.recorder.record, 'raft', run.nowMs).headline).toMatch(/^Broken/u);
});
