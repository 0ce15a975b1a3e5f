/**
 * Textbook lies to clients. Each must make plain Raft fall, in the lab and in the simulator. Tangaroa must hold, after
 * the script has really acted.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { verdictLabel } from '../../scripts/attack/result.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { compileScript } from '../../scripts/sim/attack-script-file.ts';
import { runScripted, seedsWithEffect } from '../../scripts/sim/run-scripted.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { SimFailure, type SimRunResult } from '../../scripts/sim/simulator/run.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { playInLab } from './lab-command.ts';

const FALSE_ANSWER = /clients accepted \d+ false answers/u;
const FORGED = /the log has a request that no client sent/u;

/** Each script, its harm in the lab, the simulator's checker that must detect it, and one that may end some seeds sooner. */
const LIES: readonly (readonly [file: string, harm: RegExp, checker: string, sooner?: string])[] = [
  ['examples/attacks/stale-get.js', FALSE_ANSWER, 'linearizable'],
  ['examples/attacks/two-winners.js', FALSE_ANSWER, 'linearizable'],
  ['test/fixtures/lies/stale-scan.mjs', FALSE_ANSWER, 'linearizable'],
  ['test/fixtures/lies/two-faced.mjs', FALSE_ANSWER, 'linearizable'],
  ['test/fixtures/lies/watch-suppressed.mjs', FALSE_ANSWER, 'linearizable'],
  // While no later entry deletes the value, the harm is a watch that never reports its expiry.
  ['test/fixtures/lies/expired-lives.mjs', FALSE_ANSWER, '(linearizable|liveness)'],
  ['test/fixtures/lies/deposed-leader.mjs', FALSE_ANSWER, 'linearizable'],
  // The leader may answer with the lowered count before an honest node has executed the forged request.
  ['test/fixtures/lies/lost-update.mjs', FORGED, 'sent requests', 'linearizable'],
  ['test/fixtures/lies/executed-twice.mjs', FORGED, 'sent requests'],
];
const FRONT_RUN = 'test/fixtures/lies/front-run.mjs';
const CHANGED_REPLIES_MIN = 20;
/** The load lets only about one value a second expire while a client reads it. */
const SECONDS: Readonly<Record<string, number>> = { 'expired-lives.mjs': 20 };
const SEEDS_MAX = 20;

describe('in the lab', () => {
  const play = (file: string) =>
    playInLab(
      [path.join(REPO_ROOT, file), '--protocol', 'raft,tangaroa'],
      SECONDS[path.basename(file)],
    );

  test.for(LIES)('%s', async ([file, harm]) => {
    const {
      results: [raft, tangaroa],
      output,
    } = await play(file);
    expect(
      [raft, tangaroa].map((one) => verdictLabel(one!)),
      output,
    ).toEqual(['fell', 'held']);
    expect(raft!.reasons.join('\n')).toMatch(harm);
    const changesReplies = readFileSync(path.join(REPO_ROOT, file), 'utf8').includes('onReply');
    const actions = tangaroa!.rounds[0]!.rogue.did[tangaroa!.attack.name];
    expect(actions).toBeGreaterThanOrEqual(changesReplies ? CHANGED_REPLIES_MIN : 1);
  });

  test('a leader may reorder its batches, and is not convicted', async () => {
    const { results, output } = await play(FRONT_RUN);
    expect(
      results.map((one) => [verdictLabel(one), one.evidence]),
      output,
    ).toEqual([
      ['held', []],
      ['held', []],
    ]);
  });
});

describe('in the simulator', () => {
  /** Runs seeds until one fails by another checker than `sooner`, or until the script has acted in `enough` of them. */
  async function simulate(file: string, protocol: ProtocolName, enough: number, sooner?: string) {
    const script = await compileScript(path.join(REPO_ROOT, file));
    const fixed = {
      ...NO_PLAN_OVERRIDES,
      protocol,
      nodes: 4,
      traitors: 1,
      attacks: [script.typed],
    };
    const passed: SimRunResult[] = [];
    for (let seed = 1; seed <= SEEDS_MAX && seedsWithEffect(script, passed) < enough; seed++)
      try {
        passed.push(await runScripted(seed, fixed, [script]));
      } catch (error) {
        if (!(error instanceof SimFailure)) throw error;
        if (error.checker !== sooner) return `${error.broken}\n${error.replay}`;
      }
    return seedsWithEffect(script, passed) > 0 ? 'held' : 'did not take place';
  }

  test.for(LIES)('%s', async ([file, , checker, sooner]) => {
    expect(await simulate(file, 'raft', SEEDS_MAX, sooner)).toMatch(
      new RegExp(`^${checker}: `, 'u'),
    );
    expect(await simulate(file, 'tangaroa', 2)).toBe('held');
  });

  test.for(['raft', 'tangaroa'] as const)(
    'a leader of %s may reorder its batches',
    async (protocol) => {
      expect(await simulate(FRONT_RUN, protocol, 4)).toBe('held');
    },
  );
});
