/**
 * Makes a traitor's honest core the leader. The core gets a forged leadership transfer (Raft dissertation, 3.10), so it
 * campaigns at once, although a leader is active. An attack then changes its messages.
 */
import type { CoreInput } from '../../../../src/consensus/core.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import type { Verified } from '../../../../src/consensus/model/verified.ts';
import type { Attack } from '../../attack.ts';
import type { RaftTraitor } from '../traitor.ts';

export type RaftAttack = Attack<RaftMessage, RaftTraitor>;

/**
 * The traitor campaigns twice in quick succession, because the first campaign may fail for lack of the newest entries.
 * Then it pauses, so that it does not interrupt a slow election on a busy computer.
 */
const AGAIN_MS = 400;
const PAUSE_MS = 1_500;

export function isTraitorLeading(me: RaftTraitor): boolean {
  return me.status.role === 'leader';
}

/**
 * Builds a core input that delivers `message` as if `from` had sent it. Attacks pass it to the core in place of a tick.
 */
export function fakeReceivedInput(
  { now }: CoreInput<RaftMessage>,
  from: NodeId,
  message: RaftMessage,
): CoreInput<RaftMessage> {
  return { type: 'received', now, from, message: message as Verified<RaftMessage> };
}

/** Wraps an attack so that the traitor seizes the leadership whenever it does not lead. */
export function attackAsRaftLeader(
  make: (me: RaftTraitor) => RaftAttack,
): (me: RaftTraitor) => RaftAttack {
  return (me) => {
    let nextMs = -Infinity;
    let campaigns = 0;
    const attack = make(me);
    const campaign = (input: CoreInput<RaftMessage>): CoreInput<RaftMessage> => {
      const { leader } = me.overheard;
      if (isTraitorLeading(me) || leader === null || me.nowMs < nextMs) return input;
      nextMs = me.nowMs + (campaigns++ % 2 === 0 ? AGAIN_MS : PAUSE_MS);
      const { term } = me.status;
      return fakeReceivedInput(input, leader.node, { kind: 'transfer-leadership', term });
    };
    return {
      ...attack,
      onInput: (input) => {
        const replaced = input.type === 'tick' ? campaign(input) : input;
        return attack.onInput === undefined ? replaced : attack.onInput(replaced, me);
      },
    };
  };
}

/** Wraps an attack that needs another leader: if the traitor leads, it first transfers the leadership. */
export function attackAsRaftFollower(
  make: (me: RaftTraitor) => RaftAttack,
): (me: RaftTraitor) => RaftAttack {
  return (me) => {
    let handedOver = -1;
    const attack = make(me);
    return {
      ...attack,
      onTick: () => {
        const { term } = me.status;
        if (isTraitorLeading(me) && term !== handedOver) {
          handedOver = term;
          me.send(me.random.pick(me.peers), { kind: 'transfer-leadership', term });
        }
        attack.onTick?.(me);
      },
    };
  };
}
