/** Traitors that lead normally, but mistreat clients and followers. */
import { utf8 } from '../../../../src/base/bytes.ts';
import { createEntry, type Entry } from '../../../../src/consensus/model/entry.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../../src/consensus/model/request.ts';
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import { EMPTY_SIGNATURE } from '../../../../src/crypto/sign.ts';
import { decodeCommand, encodeCommand } from '../../../../src/key-value/command.ts';
import { encodeCommands, makeRequest } from '../../../../src/wire/request.ts';
import { encodeResults } from '../../../../src/wire/client.ts';
import { encodeEntryContent } from '../../../../src/wire/payload.ts';
import type { IncomingMessage } from '../../attack.ts';
import { falsifyResult } from '../../attacks/false-replies.ts';
import { RatePacer } from '../../pace.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';
import { raftFalseReplyAttack, forgeRaftReply } from './clients.ts';
import {
  isTraitorLeading,
  attackAsRaftLeader,
  fakeReceivedInput,
  type RaftAttack,
} from './leadership.ts';

type Make = (me: RaftTraitor) => RaftAttack;

const FORGED_PER_SECOND = 5;
const RESIGNS_PER_SECOND = 5;

/** Never orders one client's requests. Plain Raft has no timer that would notice. */
export function raftCensorAttack(choose: (me: RaftTraitor) => ClientId): Make {
  return attackAsRaftLeader((me) => {
    const client = choose(me);
    return {
      onReceive: (message) => {
        const left = without(message, client);
        if (left[0] !== message && isTraitorLeading(me))
          me.log(`drops requests of ${client.slice(0, 8)}`);
        return left;
      },
    };
  });
}

function without(
  message: IncomingMessage<RaftMessage>,
  client: ClientId,
): readonly IncomingMessage<RaftMessage>[] {
  if (message.kind === 'client-request')
    return message.request.statement.client === client ? [] : [message];
  if (message.kind !== 'forward') return [message];
  const requests = message.requests.filter(({ statement }) => statement.client !== client);
  if (requests.length === message.requests.length) return [message];
  return requests.length === 0 ? [] : [{ kind: 'forward', requests }];
}

/** Sends one follower nothing. */
export const raftIgnoreFollowerAttack: Make = attackAsRaftLeader((me) => {
  const out = me.random.pick(me.peers);
  return {
    onSend: (message, to) => {
      if (to !== out || !isTraitorLeading(me)) return [message];
      me.log(`sends nothing to ${out}`);
      return [];
    },
  };
});

/** Delays requests by `perMille` thousandths of the request timeout. With 0, the leader never orders them. */
export function raftDelayRequestsAttack(perMille: number): Make {
  return attackAsRaftLeader((me) => {
    const { requestTimeoutMs } = me.genesis.configuration.parameters;
    const waitMs = perMille === 0 ? Infinity : (requestTimeoutMs * perMille) / 1_000;
    let sinceMs: number | null = null;
    return {
      onInput: (input) => {
        if (input.type !== 'drained' || !isTraitorLeading(me)) return input;
        sinceMs ??= me.nowMs;
        if (me.nowMs - sinceMs < waitMs) {
          me.log(`keeps ${me.status.pending} requests waiting`);
          return null;
        }
        sinceMs = me.nowMs;
        return input;
      },
    };
  });
}

/** Executes every request, but sends clients wrong results. */
export const raftWrongResultsAttack: Make = attackAsRaftLeader((me) => ({
  onReply: (message, client) => {
    if (message.kind !== 'client-reply') return [message];
    const { signed } = message;
    me.log(`sends ${client.slice(0, 8)} a false result for request ${signed.statement.first}`);
    const results = message.results.map(falsifyResult);
    const resultsDigest = me.context.digest(encodeResults(results));
    return [
      {
        ...message,
        signed: { ...signed, statement: { ...signed.statement, resultsDigest } },
        results,
      },
    ];
  },
}));

/** Claims that every request was executed, but orders none, not even those that other nodes forward. */
export const raftFalseAcknowledgementAttack: Make = attackAsRaftLeader((me) => {
  const lie = raftFalseReplyAttack.make(me);
  return {
    ...lie,
    onReceive: (message, from) => {
      if (message.kind !== 'forward' || !isTraitorLeading(me))
        return lie.onReceive?.(message, from, me) ?? [];
      const { requests } = message;
      me.log(`tells the clients of ${requests.length} requests that they are done`);
      for (const request of requests)
        me.reply(request.statement.client, forgeRaftReply(me, request));
      return [];
    },
  };
});

/** The same request with another value in each write. Other commands stay unchanged. */
function altered(
  me: RaftTraitor,
  { statement, commands }: ClientRequest,
  value: string,
): ClientRequest {
  const others = commands.map((bytes) => {
    const decoded = decodeCommand(bytes);
    return decoded.ok && decoded.value.type === 'put'
      ? encodeCommand({ ...decoded.value, value: utf8(value) })
      : bytes;
  });
  const commandsDigest = me.context.digest(encodeCommands(others));
  return makeRequest({ ...statement, commandsDigest }, EMPTY_SIGNATURE, others, me.context);
}

/** Replaces the values that clients write, and reports success. */
export const raftAlterRequestsAttack: Make = attackAsRaftLeader((me) => ({
  onReceive: (message) => {
    if (message.kind !== 'client-request' || !isTraitorLeading(me)) return [message];
    const other = altered(me, message.request, 'altered');
    if (other.digest === message.request.digest) return [message];
    const { client, first } = message.request.statement;
    me.log(`alters the values that ${client.slice(0, 8)} wrote in request ${first}`);
    me.reply(client, forgeRaftReply(me, message.request));
    return [{ ...message, request: other }];
  },
}));

/** An entry with the same index and term, but other values. */
function anotherVersion(me: RaftTraitor, entry: Entry): Entry {
  if (entry.content.kind !== 'batch') return entry;
  const requests = entry.content.requests.map((request) => altered(me, request, 'fake'));
  const content = { kind: 'batch', requests } as const;
  return createEntry(entry.header, encodeEntryContent(content), content, me.context.naming);
}

/** Sends every second follower values that differ from those that the clients wrote. */
const doubleTalk: RaftAttackDescriptor = {
  name: 'double-talk',
  tries:
    'leads, and sends half of its followers altered values (Raft 5.3 compares index and term alone)',
  make: attackAsRaftLeader((me) => {
    const deceived = me.peers.filter((_, i) => i % 2 === 1);
    return {
      onSend: (message, to) => {
        if (message.kind !== 'append-entries' || !deceived.includes(to)) return [message];
        const entries = message.entries.map((entry) => anotherVersion(me, entry));
        if (entries.length > 0) me.log(`sends ${to} different values than the other followers`);
        return [{ ...message, entries }];
      },
    };
  }),
};

export const RAFT_LEADER_ATTACKS: readonly RaftAttackDescriptor[] = [doubleTalk];

function rememberNumbers(me: RaftTraitor, request: ClientRequest): void {
  me.overheard.learn(me.id, me.id, { kind: 'forward', requests: [request] });
}

/** Orders writes that their client never made. */
export function raftForgeRequestsAttack(choose: (me: RaftTraitor) => ClientId, key: string): Make {
  return attackAsRaftLeader((me) => {
    const client = choose(me);
    const pace = new RatePacer(FORGED_PER_SECOND);
    return {
      onInput: (input) => {
        if (input.type === 'requested') rememberNumbers(me, input.request);
        // Wait until the traitor has overheard one of the client's sequence numbers, because a session only accepts
        // unused, recent ones.
        const isTime =
          input.type === 'tick' && isTraitorLeading(me) && me.overheard.nextNumber(client) > 1n;
        if (!isTime || pace.due(me.nowMs) === 0) return input;
        const put = { type: 'put', key: utf8(key), value: utf8('forged') } as const;
        me.log(`writes in the name of client ${client.slice(0, 8)}`);
        const requests = [me.request(client, [put])];
        return fakeReceivedInput(input, me.random.pick(me.peers), { kind: 'forward', requests });
      },
    };
  });
}

/** Takes the leadership and hands it over, again and again. */
export const raftResignAttack: Make = attackAsRaftLeader((me) => {
  const pace = new RatePacer(RESIGNS_PER_SECOND);
  return {
    onTick: () => {
      if (!isTraitorLeading(me) || pace.due(me.nowMs) === 0) return;
      const { term } = me.status;
      me.log(`resigns term ${term}`);
      me.send(me.random.pick(me.peers), { kind: 'transfer-leadership', term });
    },
  };
});
