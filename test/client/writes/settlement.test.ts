/**
 * C2, C6: drives a session in any order against the model of the nodes. Whenever the session calls the abandoned writes
 * settled, the nodes get all of them, and must execute none.
 */
import { expect, test } from 'vitest';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { Random } from '../../../src/base/random.ts';
import {
  ClientProcessSession,
  type ClientProcessSessionDeps,
} from '../../../src/client/writes/session.ts';
import type { RequestStatement } from '../../../src/consensus/model/statement.ts';
import { lowerLimit } from '../../support/limits.ts';
import { sized } from '../../support/size.ts';

/** Returns how many abandoned writes were void. */
function play(seed: number): number {
  const random = new Random(seed);
  const model = new KeyValueModel();
  const client = { role: 'writer' };
  let [nowMs, index, voided] = [1, 0, 0];
  const deps = {
    identity: { client },
    clock: { wallMs: () => nowMs },
    randomBytes: (length: number) => Uint8Array.from({ length }, () => random.below(256)),
  } as unknown as ClientProcessSessionDeps;
  let session = new ClientProcessSession(deps);
  /** The answer to the session's query, while it is in transit. */
  let used: bigint | null = null;
  /** `after` has the writes that were abandoned when the request was signed. */
  const inFlight: { request: RequestStatement; after: RequestStatement[] }[] = [];
  const abandoned = new Set<RequestStatement>();
  // C6 covers earlier processes only if the key may write.
  const variant = random.pick(['restarts', 'shared session', 'roles', 'plain', 'plain']);

  const deliver = (request: Pick<RequestStatement, 'session' | 'first' | 'acknowledged'>) => {
    const rest = { client: 'ana', role: 'writer', digest: String(request.first), commands: [null] };
    return model.applyEntry([{ ...request, ...rest }], [], ++index)[0]!;
  };
  const expectSettled = (writes: Iterable<RequestStatement>) => {
    for (const write of writes) {
      if (!abandoned.delete(write)) continue;
      const outcome = deliver(write);
      if (outcome.index === index) expect.fail(`seed ${seed}: a settled write is executed`);
      if (outcome.index === 0) voided++;
    }
  };
  const oldest = () => inFlight[0]?.request.first;
  const take = () => inFlight.splice(random.below(inFlight.length || 1), 1);
  const steps: Record<string, () => void> = {
    send() {
      const step = session.nextStep(oldest());
      if (step === 'open') used ??= model.clients.get('ana')?.numbers.executed ?? 0n;
      if (step !== 'send' || session.capacity(oldest()) === 0) return;
      const request = { ...session.takeNumbers(1, oldest()), count: 1 } as RequestStatement;
      inFlight.push({ request, after: [...abandoned] });
    },
    open() {
      if (used !== null) session.open(used, oldest());
      used = null;
    },
    answer() {
      for (const { request, after } of take()) {
        const { index: at, results } = deliver(request);
        if (at === 0) session.onVoid((results[0] as { code: string }).code);
        else {
          session.onExecuted(request);
          expectSettled(after);
        }
      }
    },
    abandon() {
      for (const { request } of take()) {
        session.abandon(request, 'put');
        abandoned.add(request);
      }
    },
    /** Their first requests were delayed, too, so they void or evict only some of those in flight. */
    otherProcesses() {
      const times = [...inFlight.map(({ request }) => request.first), BigInt(nowMs) * 1_000n];
      const isShared = variant === 'shared session' && random.chance(1, 2);
      for (const time of times.slice(0, random.between(1, times.length))) {
        const first = time + 1n;
        deliver({ ...(!isShared && { session: String(index) }), first, acknowledged: time });
      }
    },
    change() {
      if (variant === 'roles') client.role = random.pick(['reader', 'writer']);
      if (variant !== 'restarts' || random.chance(2, 3)) return;
      for (const { request } of inFlight.splice(0)) abandoned.add(request);
      [session, used] = [new ClientProcessSession(deps), null];
    },
  };
  let enabled: (() => void)[] = [];
  for (; nowMs < 500; nowMs++) {
    // Each phase leaves out some steps. Otherwise requests would never pile up, and other processes would void them all.
    if (nowMs % 20 === 1)
      enabled = [steps['send']!, ...Object.values(steps).filter(() => random.chance(1, 2))];
    random.pick(enabled)();
    if (session.isSettled) expectSettled(abandoned);
  }
  return voided;
}

test('C6: no abandoned write is executed once it is settled', () => {
  lowerLimit('clientRequestsMax', 1);
  let voided = 0;
  for (let seed = 1; seed <= sized(2_000, 50_000); seed++) voided += play(seed);
  expect(voided).toBeGreaterThan(1_000);
});

test('C6: a session that is lost while it asks for free numbers waits for its outstanding requests', () => {
  let ids = 0;
  const session = new ClientProcessSession({
    identity: { client: { role: 'writer' } },
    clock: { wallMs: () => 1 },
    randomBytes: (length: number) => new Uint8Array(length).fill(++ids),
  } as unknown as ClientProcessSessionDeps);
  session.open(0n, undefined);
  const first = session.takeNumbers(1);
  const [second, third] = [1, 2].map(() => session.takeNumbers(1, first.first));
  session.onVoid('superseded');
  expect(session.nextStep(second!.first)).toBe('open');
  session.onVoid('too-old');

  // No request of a new session could void the third one, if the program abandoned it later.
  expect(session.open(0n, third!.first)).toBe(false);
  expect(session.id).toBe(first.session);
  expect(session.open(0n, undefined)).toBe(true);
  expect(session.id).not.toBe(first.session);
});
