/** Attacks on clients' requests and replies, which plain Raft accepts from any node. */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { ClientReply } from '../../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../../src/consensus/model/request.ts';
import { EMPTY_SIGNATURE } from '../../../../src/crypto/sign.ts';
import { encodeResults } from '../../../../src/wire/client.ts';
import { falseReplyStatement, inventResults } from '../../attacks/false-replies.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';

/** The number of counter keys that the attack increments. Honest clients use the same keys. */
const COUNTERS = 4;

/** Forwards made-up requests to the leader, which orders them because it cannot check who made them. */
const forger: RaftAttackDescriptor = {
  name: 'forged-forward',
  tries:
    'forwards requests in the name of clients that never made them (C1: requests are not signed)',
  make: (me) => ({
    onTick: () => {
      const { leader } = me.overheard;
      if (leader === null || leader.node === me.id || !me.random.chance(1, 10)) return;
      const client = me.random.pick(me.clients);
      const key = utf8(`counter ${me.random.below(COUNTERS)}`);
      me.log(`increments a counter in the name of client ${client.slice(0, 8)}`);
      const request = me.request(client, [{ type: 'increment', key, by: 1n }]);
      me.send(leader.node, { kind: 'forward', requests: [request] });
    },
  }),
};

export function forgeRaftReply(me: RaftTraitor, request: ClientRequest): ClientReply {
  const index = me.status.committed.index + 1;
  const results = inventResults(request, index);
  const resultsDigest = me.context.digest(encodeResults(results));
  const statement = { ...falseReplyStatement(me.status.epoch, request, index), resultsDigest };
  const signed = { signer: me.id, statement, signature: EMPTY_SIGNATURE };
  return { kind: 'client-reply', signed, results };
}

/** Acknowledges requests and drops them. A client of plain Raft trusts the node that it asked. */
export const raftFalseReplyAttack: RaftAttackDescriptor = {
  name: 'false-acknowledgement',
  tries:
    'tells clients that their writes are done, and discards them (C3: a single answer is trusted)',
  make: (me) => ({
    onReceive: (message) => {
      if (message.kind !== 'client-request') return [message];
      const { client, first } = message.request.statement;
      me.log(`tells ${client.slice(0, 8)} that request ${first} is done, and throws it away`);
      me.reply(client, forgeRaftReply(me, message.request));
      return [];
    },
  }),
};

export const RAFT_CLIENT_ATTACKS: readonly RaftAttackDescriptor[] = [forger, raftFalseReplyAttack];
