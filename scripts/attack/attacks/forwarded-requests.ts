/** Followers that forward requests which would change the data if the leader ordered them (C1, C2). */
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { makeRequest } from '../../../src/wire/request.ts';
import { throttle } from '../../adversary/pace.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../../adversary/traitor.ts';

const REPLAY_EVERY_MS = 100;
const REPLAYED_AT_ONCE = 4;
/** Each forgery makes the leader close the link. */
const FORGE_EVERY_MS = 700;
/** The leader drops a request unverified if it has executed one with the same number. */
const NUMBERS_AHEAD = 500n;

function forwarding(
  everyMs: number,
  what: string,
  choose: (me: Traitor, overheard: readonly ClientRequest[]) => readonly ClientRequest[],
): TangaroaAttackDescriptor['make'] {
  return (me) => ({
    onTick: throttle(everyMs, () => {
      const { requests } = me.coordinator.overheard;
      const leader = me.coordinator.candidateOf(me.status.term);
      if (requests.length === 0 || leader === me.id) return;
      me.log(`forwards ${what} to ${leader}`);
      const body = { requests: choose(me, requests) };
      me.send(leader, me.forge.body(me.id, { kind: 'forward', body }));
    }),
  });
}

export const replayClientRequests = forwarding(
  REPLAY_EVERY_MS,
  'requests that were executed',
  (me, overheard) => Array.from({ length: REPLAYED_AT_ONCE }, () => me.random.pick(overheard)),
);

export const forgeFutureRequests = forwarding(
  FORGE_EVERY_MS,
  'a forged request with an unused number',
  (me, overheard) =>
    overheard.slice(-1).map(({ statement, signature, commands }) => {
      const forged = { ...statement, first: statement.first + NUMBERS_AHEAD };
      return makeRequest(forged, signature, commands, me.coordinator.context);
    }),
);
