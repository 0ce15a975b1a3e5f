/** Runs the lab's watcher against a leader in memory whose watches do one harm, and judges that round. */
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'vitest';
import { ClientHistory } from '../../../scripts/attack/load/history.ts';
import { measureService } from '../../../scripts/attack/load/service.ts';
import { LoadWatcher } from '../../../scripts/attack/load/watcher.ts';
import { resultToAnswer } from '../../../src/client/answers.ts';
import type { GetAnswer, PutOptions } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import type { KeyValueCommand, TransactionCommand } from '../../../src/key-value/command.ts';
import type { KeyValueResult } from '../../../src/key-value/result.ts';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { makeAttackResult } from '../reports.ts';
import { LEADER_ATTACK, load, makeRound } from '../rounds.ts';

const LIMITS = { ...makeRound().limits, waitMs: 500 };

/** Returns what a watch reports instead of the true answer; null for nothing. */
type Lie = (answer: GetAnswer, last: GetAnswer | null) => GetAnswer | null;

interface LeaderFlaws {
  /** How far the leader's clock is behind. */
  readonly behindMs?: number;
  /** Whether its gets still show a value that has expired. */
  readonly showsExpired?: boolean;
}

async function judge(
  lie: Lie,
  { behindMs = 0, showsExpired = false }: LeaderFlaws = {},
): Promise<string> {
  const [model, history] = [new KeyValueModel(), new ClientHistory()];
  let [index, watches] = [0, 0];
  let expiring: KeyValueResult | undefined;
  const execute = (command: KeyValueCommand, showsOld = false) => {
    let result = model.execute(command, { index: ++index, order: 0, nowMs: Date.now() - behindMs });
    if (result.type === 'get' && result.found?.expiresAtMs !== undefined) expiring = result;
    if (result.type === 'get' && result.found === null && showsOld) result = expiring ?? result;
    const provenance = { index: BigInt(index), verified: false, node: null };
    return Promise.resolve(resultToAnswer(command.type, result, provenance));
  };
  const leader = {
    put: (key: Uint8Array, value: Uint8Array, { expiresAtMs }: PutOptions) =>
      execute({ type: 'put', key, value, expiresAtMs }),
    get: (key: Uint8Array) => execute({ type: 'get', key }, showsExpired),
    delete: (key: Uint8Array) => execute({ type: 'delete', key }),
    transaction: (steps: Omit<TransactionCommand, 'type'>) =>
      execute({ type: 'transaction', ...steps }),
    async *watch(key: Uint8Array) {
      if (++watches > 1) watcher.end();
      let last: GetAnswer | null = null;
      for (let hidden = 0; hidden < 20; await sleep(1)) {
        const answer = (await execute({ type: 'get', key })) as GetAnswer;
        if (answer.revision === last?.revision) continue;
        const reported = lie(answer, last);
        if (reported === null) await sleep(50, hidden++);
        else yield reported;
        if (reported !== null) last = answer;
      }
      watcher.end();
      throw clientError('aborted', 'the load has ended');
    },
  };
  const watcher = new LoadWatcher(leader as unknown as TangaroaClient, history);
  await watcher.run();
  const phase = { fromMs: 0, toMs: 1 };
  const phases = { before: phase, during: phase, after: phase };
  const { watch } = measureService(
    [{ name: '', inFlight: 1, done: [] }],
    watcher.waits,
    phases,
    [],
    LIMITS,
  );
  const service = { ...load().service, watch };
  // An honest watch is as slow as the machine.
  const limits = lie === HONEST ? { ...LIMITS, waitMs: Infinity } : LIMITS;
  const round = makeRound({ load: { ...load(), service, answers: history.result }, limits });
  const { verdict, reasons } = makeAttackResult(LEADER_ATTACK, [round], {
    options: { protocol: 'raft' },
  });
  return `${verdict}: ${reasons.join('; ')}`;
}

const HONEST: Lie = (answer) => answer;

test.concurrent.for<[what: string, lie: Lie, verdict: RegExp]>([
  ['is honest', HONEST, /^held/u],
  [
    'reports a false value',
    (answer, last) => (last && answer.value ? { ...answer, value: 7n } : answer),
    /^fell: .*false answers .*watched.*value is 7/u,
  ],
  [
    'goes back to an older value',
    (answer, last) =>
      last?.value && !last.expiresAtMs ? { ...last, index: answer.index } : answer,
    /^fell: .*false answers .*value is "written", not null/u,
  ],
  [
    'hides that a value is gone',
    (answer, last) => (last?.value ? null : answer),
    /^fell: a watch did not report a change for \d+ ms/u,
  ],
])('a watch that %s', async ([, lie, verdict], { expect }) => {
  expect(await judge(lie)).toMatch(verdict);
});

test.concurrent(
  "a value may outlive its time if the leader's clock is behind",
  async ({ expect }) => {
    expect(await judge(HONEST, { behindMs: 400 })).toMatch(/^held/u);
  },
);

test.concurrent(
  'a value that outlives the time of the log is a false answer',
  async ({ expect }) => {
    expect(await judge(HONEST, { showsExpired: true })).toMatch(
      /^fell: .*false answers .*value is "expires", not null/u,
    );
  },
);
