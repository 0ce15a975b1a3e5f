/** Attacks that bring validly signed requests into the log when their clients no longer expect it. */
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { throttle } from '../pace.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../traitor.ts';

const REPLAY_EVERY_MS = 125;
/** The fault model lets replays go on without end, but a run ends only when its log rests. */
const REPLAYS_MAX = 80;
/** So many requests of this size fit one entry, and a follower's share (S4). */
const BATCH = { requests: 16, requestBytesMax: 8_192 };
const HOLD_MS_MAX = 5_000;

/** Orders the requests if the traitor leads, and otherwise forwards them. */
function submit(me: Traitor, requests: readonly ClientRequest[], what: string): void {
  const { role, leader } = me.status;
  if (leader === null) return;
  me.log(`${role === 'leader' ? 'orders' : 'forwards'} ${what}`);
  if (role === 'leader') me.order(requests);
  else me.send(leader, me.forge.body(me.id, { kind: 'forward', body: { requests } }));
}

const oldRequests: TangaroaAttackDescriptor = {
  name: 'old-requests',
  tries:
    'orders or forwards executed and void requests again, so that honest voters answer them (C2, L2)',
  make: (me) => {
    let replays = 0;
    return {
      onTick: throttle(REPLAY_EVERY_MS, () => {
        if (replays === REPLAYS_MAX) return;
        const small = me.coordinator.overheard.requests.filter(
          ({ bytes }) => bytes.length <= BATCH.requestBytesMax,
        );
        const known = [...new Map(small.map((request) => [request.digest, request])).values()];
        if (known.length === 0) return;
        replays++;
        const some = new Set(Array.from({ length: BATCH.requests }, () => me.random.pick(known)));
        submit(me, [...some], `${some.size} old requests`);
      }),
    };
  },
};

const lateRequests: TangaroaAttackDescriptor = {
  name: 'late-requests',
  tries: 'keeps requests back, and orders or forwards them after their callers have given up (C6)',
  make: (me) => {
    const oneIn = me.random.pick([1, 4]);
    return {
      onReceive: (message) => {
        if (message.kind !== 'client-request' || !me.random.chance(1, oneIn)) return [message];
        const holdMs = me.random.below(HOLD_MS_MAX);
        me.delay(holdMs, () => submit(me, [message.request], `a request after ${holdMs} ms`));
        return [];
      },
    };
  },
};

export const OLD_REQUEST_ATTACKS: readonly TangaroaAttackDescriptor[] = [oldRequests, lateRequests];
