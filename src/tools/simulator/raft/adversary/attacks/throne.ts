/**
 * Lets a traitor's honest core lead: it is told that the leader handed over (3.10), so it campaigns at once, and no
 * voter refuses. An attack then changes its messages as a leader.
 */
import type { Input } from '../../../../../consensus/core.ts';
import type { NodeId } from '../../../../../consensus/model/ids.ts';
import type { RaftMessage } from '../../../../../consensus/raft/message.ts';
import type { Verified } from '../../../../../consensus/model/verified.ts';
import type { Attack } from '../../../adversary/attack.ts';
import type { RaftTraitor } from '../traitor.ts';

export type RaftAttack = Attack<RaftMessage, RaftTraitor>;

/**
 * Its first campaign may depose a leader whose newest entries it lacks; after the second all logs agree. Then it waits,
 * because on a busy machine an election takes time, and another campaign would interrupt it.
 */
const AGAIN_MS = 400;
const PAUSE_MS = 1_500;

export function leads(me: RaftTraitor): boolean {
  return me.status.role === 'leader';
}

/** The input of its core in place of a tick. */
export function told(
  { now }: Input<RaftMessage>,
  from: NodeId,
  message: RaftMessage,
): Input<RaftMessage> {
  return { type: 'received', now, from, message: message as Verified<RaftMessage> };
}

/** An attack by a node that leads whenever it wants. */
export function ruling(make: (me: RaftTraitor) => RaftAttack): (me: RaftTraitor) => RaftAttack {
  return (me) => {
    let nextMs = -Infinity;
    let campaigns = 0;
    const attack = make(me);
    const campaign = (input: Input<RaftMessage>): Input<RaftMessage> => {
      const { leader } = me.overheard;
      if (leads(me) || leader === null || me.nowMs < nextMs) return input;
      nextMs = me.nowMs + (campaigns++ % 2 === 0 ? AGAIN_MS : PAUSE_MS);
      const { term } = me.status;
      return told(input, leader.node, { kind: 'transfer-leadership', term });
    };
    return {
      ...attack,
      onInput: (input) => {
        const heard = input.type === 'tick' ? campaign(input) : input;
        return attack.onInput === undefined ? heard : attack.onInput(heard, me);
      },
    };
  };
}

/** An attack that needs another leader: if the traitor leads, it first hands over. */
export function fromBelow(make: (me: RaftTraitor) => RaftAttack): (me: RaftTraitor) => RaftAttack {
  return (me) => {
    let handedOver = -1;
    const attack = make(me);
    return {
      ...attack,
      onTick: () => {
        const { term } = me.status;
        if (leads(me) && term !== handedOver) {
          handedOver = term;
          me.send(me.random.pick(me.peers), { kind: 'transfer-leadership', term });
        }
        attack.onTick?.(me);
      },
    };
  };
}
