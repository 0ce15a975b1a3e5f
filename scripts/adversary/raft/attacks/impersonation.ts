/**
 * In plain Raft, nodes trust everything that arrives over a member's link, even messages in the name of other members.
 */
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import { RatePacer } from '../../pace.ts';
import { sendEntriesAsCommitted } from './fraudulent-election.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';

const PER_SECOND = 2.5;
const KEPT = 64;

type Leader = NonNullable<RaftTraitor['overheard']['leader']>;

/** Acts now and then, while another node leads. */
export function underLeader(
  act: (me: RaftTraitor, leader: Leader) => void,
): RaftAttackDescriptor['make'] {
  return (me) => {
    const pace = new RatePacer(PER_SECOND);
    return {
      onTick: () => {
        const { leader } = me.overheard;
        if (leader === null || leader.node === me.id || pace.due(me.nowMs) === 0) return;
        act(me, leader);
      },
    };
  };
}

/** An AppendEntries names no leader, so its receiver takes the sender for the leader (5.2). */
export const impersonateRaftLeader: RaftAttackDescriptor['make'] = underLeader((me, leader) => {
  const victim = me.random.pick(me.peers.filter((other) => other !== leader.node));
  const previous = me.overheard.entryIdAt(me.overheard.commitSentTo(me.id));
  if (previous === null) return;
  me.log(`sends entry ${previous.index + 1} to ${victim}, posing as the leader ${leader.node}`);
  sendEntriesAsCommitted(me, victim, leader.term, previous, [
    me.entry(previous, leader.term, [me.anyRequest()]),
  ]);
});

/** Relays received messages to other nodes, which attribute them to this member. */
export const replayRaftMessages: RaftAttackDescriptor['make'] = (me) => {
  const heard: RaftMessage[] = [];
  const repeat = underLeader(() => {
    if (heard.length === 0) return;
    const message = me.random.pick(heard);
    const to = me.random.pick(me.peers);
    me.log(`replays to ${to} the ${message.kind} that it received`);
    me.send(to, message);
  });
  return {
    ...repeat(me),
    onOverhear: (from, to, message) => {
      if (from === me.id || to !== me.id) return;
      heard.push(message);
      if (heard.length > KEPT) heard.shift();
    },
  };
};
