import { describe, expect, test } from 'vitest';
import { DEFAULT_ROUND_OPTIONS, type RunAttacksCommand } from '../../scripts/attack/arguments.ts';
import type { RoundMeasurements, AttackRoundOptions } from '../../scripts/attack/lab/round.ts';
import { formatReproduceCommand } from '../../scripts/attack/report/command.ts';
import { describeRunSetup } from '../../scripts/attack/report/words.ts';
import { runAttackSession } from '../../scripts/attack/session.ts';
import { load, makeAudit, makeRound, FOLLOWER_ATTACK, LEADER_ATTACK } from './rounds.ts';

function asked(change: Partial<RunAttacksCommand> = {}): RunAttacksCommand {
  const telling = { json: null, html: null, verbose: false, table: false, evidence: null };
  return {
    type: 'play',
    name: 'all',
    scripts: [],
    variants: [{ protocol: 'tangaroa' }],
    seed: 9,
    ...DEFAULT_ROUND_OPTIONS,
    ...telling,
    ...change,
  };
}

interface Scene {
  readonly request?: Partial<RunAttacksCommand>;
  readonly stop?: AbortController;
  readonly play?: (plan: AttackRoundOptions) => RoundMeasurements;
}

async function session({ request, stop = new AbortController(), play = () => makeRound() }: Scene) {
  const plans: AttackRoundOptions[] = [];
  let said = '';
  const reports = await runAttackSession([LEADER_ATTACK, FOLLOWER_ATTACK], asked(request), {
    play: async (plan) => {
      plans.push(plan);
      return Promise.resolve(play(plan));
    },
    stop: stop.signal,
    say: (text) => void (said += text),
  });
  return { plans, reports, report: reports[0]!, said };
}

test('a session runs each attack once in every round, with the seed of the round', async () => {
  const { plans, report, said } = await session({ request: { rounds: 2, nodes: 7, rogues: 2 } });
  expect(plans.map(({ attack, seed }) => [attack.name, seed])).toEqual([
    ['liar', 9],
    ['nuisance', 9],
    ['liar', 10],
    ['nuisance', 10],
  ]);
  expect(plans[0]).toMatchObject({ nodes: 7, rogues: 2, seconds: DEFAULT_ROUND_OPTIONS.seconds });
  expect(report.results.map(({ attack, rounds }) => [attack.name, rounds.length])).toEqual([
    ['liar', 2],
    ['nuisance', 2],
  ]);
  expect(said).toContain('round 2 of 2, 1 of 2: liar … held, 1000/s before, 1000/s during\n');
});

test('each attack meets all variants in turn, with one seed, and only the real build is promised anything', async () => {
  const variants = [
    { protocol: 'raft' },
    { protocol: 'tangaroa' },
    { protocol: 'tangaroa', without: 'signatures' },
  ] as const;
  const { plans, reports, said } = await session({
    request: { variants, seed: null },
    play: () => makeRound({ audits: [makeAudit({ foreign: 1 })] }),
  });
  expect(plans).toMatchObject(
    ['liar', 'nuisance'].flatMap((name) => variants.map((one) => ({ ...one, attack: { name } }))),
  );
  expect(new Set(plans.map(({ seed }) => seed)).size).toBe(1);
  expect(reports.map(({ results }) => results[0]?.verdict)).toEqual(['fell', 'broken', 'fell']);
  expect(said).toContain('3 of 6: liar against Tangaroa without signatures … fell');
});

describe('rounds that judge the throughput have no clients that compete for keys', () => {
  const request = { rounds: 3 };

  test('so an extra round has them, with a seed of its own', async () => {
    const sharing = async (rounds: number, attack: unknown) =>
      (await session({ request: { rounds } })).plans
        .filter((plan) => plan.attack === attack)
        .map(({ seed, sharesKeys }) => `${seed} ${sharesKeys}`);
    expect(await sharing(2, FOLLOWER_ATTACK)).toEqual(['9 true', '10 true']);
    expect(await sharing(3, LEADER_ATTACK)).toEqual(['9 true', '10 true', '11 true']);
    expect(await sharing(3, FOLLOWER_ATTACK)).toEqual([
      '12 true',
      '9 false',
      '10 false',
      '11 false',
    ]);
  });

  test('a lie that only they can see breaks the verdict', async () => {
    const lied = { ...load().answers, wrong: 1, examples: ['two clients won one swap'] };
    const play = ({ seed, sharesKeys }: AttackRoundOptions) =>
      makeRound({ seed, load: { ...load(), ...(sharesKeys && { answers: lied }) } });
    const { report, said } = await session({ request, play });
    const result = report.results[1]!;
    expect(result.verdict).toBe('broken');
    expect(result.reasons.join()).toContain('two clients won one swap');
    expect(said).toContain('extra round, 1 of 1: nuisance … broken');
    expect(formatReproduceCommand(report.options, result)).toBe(
      'npm run attack -- nuisance --seed 12',
    );
  });

  test('the throughput of the extra round does not count', async () => {
    // Counted, the extra round would move the median to a loss of 35 %.
    const play = ({ seed, sharesKeys }: AttackRoundOptions) =>
      makeRound({ load: load({ during: { perSecond: sharesKeys || seed === 9 ? 300 : 1_000 } }) });
    const { report } = await session({ request, play });
    expect(report.results[1]).toMatchObject({ verdict: 'held', medians: { during: 1_000 } });
    expect(describeRunSetup(report)).toContain('medians of 3 rounds');
  });
});

test('seeds wrap around', async () => {
  const { plans } = await session({ request: { rounds: 2, seed: 2 ** 32 - 1 } });
  expect(plans.map(({ seed }) => seed)).toEqual([2 ** 32 - 1, 2 ** 32 - 1, 0, 0]);
});

test('a failed round does not end the others', async () => {
  const play = ({ attack, seed }: AttackRoundOptions): RoundMeasurements => {
    if (attack === LEADER_ATTACK && seed === 9) throw new Error('no quorum\nand more');
    return makeRound();
  };
  const { report, said } = await session({ request: { rounds: 2 }, play });
  expect(report.results[0]).toMatchObject({
    verdict: 'failed',
    failures: [{ seed: 9, message: 'no quorum' }],
    reasons: ['the round with seed 9: no quorum'],
  });
  expect(report.results[0]?.rounds).toHaveLength(1);
  expect(report.results[1]).toMatchObject({ verdict: 'held' });
  expect(said).toContain('no quorum\nand more');
});

describe('a session reports the finished rounds', () => {
  test('when it is stopped during a round', async () => {
    const stop = new AbortController();
    const play = ({ attack }: AttackRoundOptions): RoundMeasurements => {
      if (attack === LEADER_ATTACK) return makeRound();
      stop.abort();
      throw new Error('the process ended');
    };
    const { report, plans } = await session({ request: { rounds: 2 }, stop, play });
    expect(plans).toHaveLength(2);
    expect(report.results.map(({ attack }) => attack.name)).toEqual(['liar']);
    expect(report.notes.at(-1)).toBe('1 of 4 rounds ran before it was stopped');
  });

  test('when the time limit is reached', async () => {
    const { report, plans } = await session({ request: { rounds: 3, minutes: 1e-9 } });
    expect(plans).toEqual([]);
    expect(report.results).toEqual([]);
    expect(report.notes.at(-1)).toMatch(/^0 of 7 rounds ran before/u);
  });
});
