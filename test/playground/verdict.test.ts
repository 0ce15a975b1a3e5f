/** Tests that each kind of harm gives its verdict, and that faults without harm give none. */
import { expect, test } from 'vitest';
import { parsePageRoute } from '../../scripts/playground/run/link.ts';
import { PlaygroundRun } from '../../scripts/playground/run/run.ts';
import { clusterVerdictAt } from '../../scripts/playground/run/verdict.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';

/** The verdict at a moment, as a function, after actions that are written as in a link. */
async function play(protocol: ProtocolName, untilMs: number, texts: readonly string[]) {
  const link = new URLSearchParams([
    ['seed', '41'],
    ...texts.map((text): [string, string] => ['do', text]),
  ]);
  const route = parsePageRoute(link.toString());
  if (route?.type !== 'run') throw new Error('no run');
  const { setup, actions } = route;
  const planned = actions.map(({ action }) => action);
  const run = new PlaygroundRun({ setup, protocols: [protocol], runtime: NODE_RUNTIME, planned });
  for (const { atMs, action } of actions) {
    await run.advance(atMs);
    await run.act(action, atMs);
  }
  await run.advance(untilMs);
  return (ms = untilMs): string => {
    const { headline, sentences } = clusterVerdictAt(
      run.clusters[0]!.recorder.record,
      protocol,
      ms,
    );
    return `${headline}. ${sentences.join(' ')}`;
  };
}

const WRITE = '900 write Ana leader x 1';

test.for([
  {
    lie: 'n1 false-acknowledgement wrong-results',
    raft: 'Broken: a lost write. Ana was told “done” for x=1, but no honest node has executed it. n1 lied',
    tangaroa: 'every answer is true, although n1 lies.',
  },
  {
    lie: 'n3 forged-forward forged-forward',
    raft: /^Broken: a forged write\. Honest n1 has executed counter \d\+1, which no client sent/u,
    tangaroa: 'although n3 lies.',
  },
  {
    lie: 'n1 double-talk equivocate',
    raft: 'Broken: a forged write and logs that differ. Honest n3 has executed x=fake, which no client sent. Honest nodes have committed different entries at index 3.',
    tangaroa: 'n1 was caught lying, and honest nodes hold the proof. This is the defence at work.',
  },
  {
    lie: 'n1 vote-flood silent',
    raft: 'Stalled. Ana has waited over 2.5 s for an answer to x=1.',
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
    'Honest n3 gives a false answer to “x?”.',
  );
});

test('a node that halts is harm', async () => {
  const actions = ['700 write Ana leader a 1', '900 lie n3 usurp -', WRITE];
  expect((await play('raft', 3_000, actions))()).toContain('Honest n1 has halted permanently');
});

test('Tangaroa breaks, too, with more traitors than it tolerates', async () => {
  const lies = ['n1', 'n2', 'n3'].map((node) => `700 lie ${node} - wrong-results`);
  expect((await play('tangaroa', 2_000, [...lies, WRITE]))()).toMatch(
    /^Broken: a (lost write|false answer)\..* n1, n2 and n3 lied, but 4 voters tolerate only 1\.$/u,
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
