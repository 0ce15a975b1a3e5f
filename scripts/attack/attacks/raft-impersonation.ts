/** The lab's impersonations in plain Raft. */
import { underLeader } from '../../adversary/raft/attacks/impersonation.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../../adversary/raft/traitor.ts';
import { forgedRequest } from '../attacker/forgeries.ts';

export {
  impersonateRaftLeader,
  replayRaftMessages,
} from '../../adversary/raft/attacks/impersonation.ts';

/** The leader orders every request that a node forwards, and cannot verify which client made it (C1). */
export function forgeForwards(me: RaftTraitor): ReturnType<RaftAttackDescriptor['make']> {
  let count = 0;
  const forge = underLeader((_, leader) => {
    const client = me.random.pick(me.clients);
    me.log(`forwards a write in the name of client ${client.slice(0, 8)}`);
    const requests = [forgedRequest(client, count++, me.context)];
    me.send(leader.node, { kind: 'forward', requests });
  });
  return forge(me);
}
