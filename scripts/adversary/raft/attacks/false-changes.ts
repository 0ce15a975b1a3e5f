/** Attacks on feeds, watches and scans. A client of plain Raft asks only the leader, and accepts its answer. */
import { falsifyPollResult, FEED_LIES } from '../../attacks/false-changes.ts';
import type { RaftAttackDescriptor } from '../traitor.ts';
import { attackAsRaftLeader } from './leadership.ts';

export const RAFT_FALSE_CHANGE_ATTACKS: readonly RaftAttackDescriptor[] = FEED_LIES.map((lie) => ({
  name: lie.name,
  tries: lie.tries,
  make: attackAsRaftLeader((me) => ({
    onReply: (message) => {
      if (message.kind !== 'read-reply') return [message];
      const result = falsifyPollResult(message, lie);
      if (result === null) return [message];
      me.log(lie.action);
      const statement = { ...message.signed.statement, resultDigest: me.context.digest(result) };
      return [{ ...message, signed: { ...message.signed, statement }, result }];
    },
  })),
}));
