/** Attacks that omit messages. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { TangaroaAttackDescriptor } from '../traitor.ts';

/** Sends nothing, like a crashed node, although its links stay up (S1 `silent`). */
const silent: TangaroaAttackDescriptor = {
  name: 'silent',
  tries: 'sends nothing at all (S1: the others form a quorum)',
  make: () => ({
    onSend: (_message, _to, me) => {
      me.log('keeps silent');
      return [];
    },
  }),
};

/** Sends only to some peers, which change after a while. */
const selective: TangaroaAttackDescriptor = {
  name: 'selective',
  tries: 'sends to some peers only (N2: the others fetch; S1)',
  make: (me) => {
    let favoured: ReadonlySet<NodeId> = new Set();
    let untilMs = 0;
    const choose = (): void => {
      if (me.nowMs < untilMs) return;
      untilMs = me.nowMs + me.random.between(500, 5_000);
      favoured = new Set(me.coordinator.order.filter(() => me.random.chance(1, 2)));
    };
    return {
      onSend: (message, to) => {
        choose();
        if (favoured.has(to)) return [message];
        me.log(`leaves ${to} out`);
        return [];
      },
    };
  },
};

const mute: TangaroaAttackDescriptor = {
  name: 'mute',
  tries: 'never sends one or two kinds of messages (votes, acknowledgements, fetch answers …)',
  make: (me) => {
    const kinds = new Set([
      me.random.pick(['append-entries', 'append-entries-response', 'entries', 'vote']),
      me.random.pick(['suspect', 'vote-refusal', 'proof', 'forward', 'request-vote']),
    ]);
    return {
      onSend: (message) => {
        if (!kinds.has(message.kind)) return [message];
        me.log(`swallows a ${message.kind}`);
        return [];
      },
    };
  },
};

export const OMISSION_ATTACKS: readonly TangaroaAttackDescriptor[] = [silent, selective, mute];
