/** Tests that the verdict agrees with the picture, in random sequences of the page's actions. */
import { expect, test } from 'vitest';
import { TANGAROA_ATTACKS } from '../../scripts/adversary/catalogue.ts';
import { RAFT_ATTACKS } from '../../scripts/adversary/raft/catalogue.ts';
import { EQUIVALENT_ATTACK_PAIRS } from '../../scripts/playground/run/attack-pairs.ts';
import { clusterVerdictAt } from '../../scripts/playground/run/verdict.ts';
import { Random } from '../../src/base/random.ts';
import { findContradictions } from './plain-reading.ts';
import { linkOf, playLink } from './play.ts';

function randomRun(seed: number): { link: string; untilMs: number } {
  const random = new Random(seed);
  const nodes = random.pick([3, 4, 4, 4, 5, 7]);
  const node = () => `n${1 + (random.chance(1, 3) ? 0 : random.below(nodes))}`;
  const link = () => `n1 n${2 + random.below(nodes - 1)}`;
  const request = () =>
    `${random.pick(['Ana', 'Ben'])} ${random.pick(['leader', node()])} ${random.pick(['x', 'x', 'y'])}`;
  const pair = () => Object.values(random.pick(EQUIVALENT_ATTACK_PAIRS).attacks).join(' ');
  const any = () => `${random.pick(RAFT_ATTACKS).name} ${random.pick(TANGAROA_ATTACKS).name}`;
  const write = () => `write ${request()} v${random.below(100)}`;
  const read = () => `read ${request()}`;
  const lie = () => `lie ${node()} ${random.chance(3, 4) ? pair() : any()}`;
  const others = [
    () => `${random.pick(['kill', 'kill', 'restart', 'honest', 'split'])} ${node()}`,
    () => `${random.pick(['kill', 'restart', 'honest'])} ${node()}`,
    () => `${random.pick(['cut', 'slow', 'mend'])} ${link()}`,
    () =>
      random.pick([
        'heal',
        `add n${nodes + 1}`,
        `standby n${nodes + 1}`,
        `remove ${node()}`,
        `replace ${node()} n${nodes + 2}`,
      ]),
  ];
  let atMs = 400;
  const actions = Array.from({ length: 12 }, () => {
    atMs += random.below(400);
    return `${atMs} ${random.pick([write, write, write, read, read, lie, lie, ...others])()}`;
  });
  return { link: linkOf(seed, nodes, atMs + 1_000, actions), untilMs: atMs + 1_000 };
}

/** Returns the headlines that occurred. */
async function check(from: number, to: number): Promise<string> {
  const headlines = new Set<string>();
  for (let seed = from; seed < to; seed++)
    for (const protocol of ['raft', 'tangaroa'] as const) {
      const { link, untilMs } = randomRun(seed);
      const record = await playLink(protocol, link);
      for (let ms = untilMs; ms >= 0; ms -= 97) {
        const verdict = clusterVerdictAt(record, protocol, ms);
        const where = `${protocol} at ${ms} ms of ${link}: ${JSON.stringify(verdict)}`;
        const contradictions = findContradictions(verdict, record, protocol, ms);
        expect.soft(contradictions, where).toEqual([]);
        if (contradictions.length > 0) break;
        headlines.add(verdict.headline);
      }
    }
  return [...headlines].join();
}

test(
  'the verdict agrees with the picture, in runs with each kind of verdict',
  { tags: 'long', timeout: 900_000 },
  async () => {
    const headlines = await check(1, 100);
    const harms = ['forged', 'differ', 'halted', 'lost', 'false', 'premature'];
    for (const word of ['Nothing', 'Waiting', 'Stopped', 'Stalled', ...harms])
      expect(headlines).toContain(word);
  },
);

test('the plain reading contradicts a verdict of another moment', async () => {
  const lies = ['700 lie n1 double-talk -', '700 write Ana leader x 1', '900 read Ben n3 x'];
  const more = [
    '1100 lie n1 false-acknowledgement -',
    '1100 write Ana n1 y 1',
    '1300 kill n1',
    '1300 kill n2',
  ];
  const record = await playLink('raft', linkOf(41, 4, 1_400, [...lies, ...more]));
  const contradictions = (verdictMs: number, ms: number) =>
    findContradictions(clusterVerdictAt(record, 'raft', verdictMs), record, 'raft', ms);
  expect(contradictions(1_400, 1_400)).toEqual([]);
  expect(contradictions(690, 1_400)).toEqual([
    'a split is named, and no other',
    'a forged write is named, and no other',
    'a lost write is named, and no other',
    'an answer before the commit is named',
    'answers that no order explains are named',
    'green needs a leader with a quorum',
    'too few voters are named',
  ]);
  expect(contradictions(1_400, 690)).toEqual(
    expect.arrayContaining(['a false answer has a cause', 'harm needs a liar']),
  );
});
