/** Attacks with clients' requests: forwarded without a valid signature, altered, or repeated. */
import { utf8 } from '../../../src/base/bytes.ts';
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeCommands, makeRequest } from '../../../src/wire/request.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/** The traitor rarely forges a request, because each forgery makes the receiver close the link. */
const FORGE_EVERY_MS = 500;
const REPEAT_EVERY_MS = 100;
/** The size of the value in an occasional forged request, close to the largest allowed request. */
const LARGE_BYTES = 1_000_000;

/** Replaces a request's commands, but keeps its client, its sequence numbers and its now invalid signature. */
function altered(me: Traitor, real: ClientRequest, valueBytes: number): ClientRequest {
  const { statement, signature } = real;
  const value = new Uint8Array(valueBytes);
  const key = utf8('counter 0');
  const commands = Array.from({ length: statement.count }, (_, i) =>
    i === 0 && valueBytes > 0
      ? encodeCommand({ type: 'put', key, value })
      : encodeCommand({ type: 'increment', key, by: 1n }),
  );
  const { digest } = me.coordinator.context;
  const commandsDigest = digest(encodeCommands(commands));
  return makeRequest({ ...statement, commandsDigest }, signature, commands, me.coordinator.context);
}

/** Changes a request's client or sequence numbers, but keeps its now invalid signature. */
function relabelled(me: Traitor, { statement, signature, commands }: ClientRequest): ClientRequest {
  const client = me.coordinator.context.digest(utf8('nobody')) as string as ClientId;
  const first = statement.first + BigInt(me.random.between(1, 200));
  const other = me.random.chance(1, 2) ? { ...statement, client } : { ...statement, first };
  return makeRequest(other, signature, commands, me.coordinator.context);
}

/** Sends the leader requests that no client signed, and requests that were ordered long ago. */
const forgedForward: TangaroaAttackDescriptor = {
  name: 'forged-forward',
  tries:
    'forwards requests that no client signed, altered ones, and old ones over and over (C1, C2, S4)',
  make: (me) => {
    let forgeMs = 0;
    let repeatMs = 0;
    const forward = (to: NodeId, requests: readonly ClientRequest[], what: string): void => {
      me.log(`forwards ${what} to ${to}`);
      me.send(to, me.forge.body(me.id, { kind: 'forward', body: { requests } }));
    };
    return {
      onTick: () => {
        const { requests } = me.coordinator.overheard;
        const leader = me.coordinator.candidateOf(me.status.term);
        if (requests.length === 0 || leader === me.id) return;
        const real = me.random.pick(requests);
        if (me.nowMs >= forgeMs) {
          forgeMs = me.nowMs + FORGE_EVERY_MS;
          const made = me.random.pick([
            () => [altered(me, real, 0)],
            () => [relabelled(me, real)],
            () => [real, altered(me, real, me.random.chance(1, 8) ? LARGE_BYTES : 10)],
          ])();
          forward(leader, made, 'forged requests');
        } else if (me.nowMs >= repeatMs) {
          repeatMs = me.nowMs + REPEAT_EVERY_MS;
          const some = Array.from({ length: 4 }, () => me.random.pick(requests));
          forward(
            me.random.chance(3, 4) ? leader : me.random.pick(me.coordinator.honest),
            some,
            'old requests',
          );
        }
      },
    };
  },
};

export const FORGED_REQUEST_ATTACKS: readonly TangaroaAttackDescriptor[] = [forgedForward];
