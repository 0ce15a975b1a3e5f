/**
 * Attacks on clients that query all voters while the state changes (C5, C8, W19). Each false reply is plausible: it has
 * an honest node's result from another time, or claims another revision or index.
 */
import { ByteWriter } from '../../../src/base/writer.ts';
import type { ClientId, LogIndex } from '../../../src/consensus/model/ids.ts';
import type { ReadReply } from '../../../src/consensus/model/message.ts';
import {
  decodeEtcdAnswer,
  etcdAnswerWriter,
  type EtcdAnswer,
} from '../../../src/etcd/machine/query.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineResult,
} from '../../../src/machine/custom-encoding.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
} from '../../../src/machine/built-in-query.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/** How far a false reply raises the revision. No run reaches this many revisions. */
const AHEAD = 1_000;
const REPEAT_OLD_MS = 1_000;
/** The longest time that the traitor waits for the honest nodes' replies to the same query. */
const LATE_MS = 8;

type Change = (result: Uint8Array) => Uint8Array;

/** Applies `change` to each etcd result in the reply to a batched query. */
function inEach(change: (answer: EtcdAnswer) => EtcdAnswer): Change {
  const inOne: Change = (result) => {
    const framed = decodeCustomMachineResult(result);
    const answer =
      framed.ok && framed.value.type === 'answer' && decodeEtcdAnswer(framed.value.bytes);
    if (answer === false || !answer.ok) return result;
    const bytes = ByteWriter.toBytes(etcdAnswerWriter(change(answer.value)));
    return encodeCustomMachineResult({ type: 'answer', bytes });
  };
  return (result) => {
    const decoded = decodeBuiltInQueryResult(result);
    if (!decoded.ok || decoded.value.type !== 'all') return result;
    return encodeBuiltInQueryResult({ type: 'all', results: decoded.value.results.map(inOne) });
  };
}

const raiseRevisions: Change = inEach((answer) => ({
  ...answer,
  revision: answer.revision + AHEAD,
}));

/** Truncates a history before its second write, and claims that no old revisions were deleted. */
const truncateHistories: Change = inEach((answer) => {
  const [first, second] = answer.type === 'history' ? answer.writes : [];
  if (answer.type !== 'history' || !first || !second) return { ...answer, swept: 0 };
  return { ...answer, writes: [first], next: { revision: second.revision, place: second.place } };
});

type ReplyOverrides = Pick<ReadReply, 'result'> & {
  readonly applied?: LogIndex;
  readonly prepared?: LogIndex;
};

/** Signs a reply to the same query with another result or other indexes. */
function signFalseReply(
  me: Traitor,
  { signed }: ReadReply,
  { result, ...claims }: ReplyOverrides,
): ReadReply {
  const resultDigest = me.coordinator.context.digest(result);
  const statement = { ...signed.statement, ...claims, resultDigest };
  return { kind: 'read-reply', signed: me.signer.sign(statement), result };
}

/** Defines an attack that falsifies replies to batched queries. */
function readReplyAttack(
  name: string,
  tries: string,
  make: (me: Traitor) => (message: ReadReply, client: ClientId) => ReadReply | null,
): TangaroaAttackDescriptor {
  return {
    name,
    tries,
    make: (me) => {
      const change = make(me);
      return {
        onReply: (message, client) => {
          if (message.kind !== 'read-reply') return [message];
          const decoded = decodeBuiltInQueryResult(message.result);
          const isShared = decoded.ok && decoded.value.type === 'all';
          const answer = isShared ? change(message, client) : message;
          return answer === null ? [] : [answer];
        },
      };
    },
  };
}

/**
 * Waits for the honest nodes' replies, takes the result with the lowest applied index, and sends it after applying
 * `change`.
 */
function copySlowestReply(
  me: Traitor,
  change: Change,
): ReturnType<Parameters<typeof readReplyAttack>[2]> {
  return (message, client) => {
    me.delay(me.random.between(1, LATE_MS), () => {
      const replies = me.coordinator.overheard.repliesTo(message.signed.statement.nonce);
      const [slowest = message] = replies.toSorted(
        (a, b) => a.signed.statement.applied - b.signed.statement.applied,
      );
      me.log('copies the reply of the node that lags most');
      me.reply(client, signFalseReply(me, message, { result: change(slowest.result) }));
    });
    return null;
  };
}

export const READ_REPLY_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  readReplyAttack(
    'read-ahead',
    'names a revision in its answers that is too high (W19)',
    (me) => (message) => {
      me.log('names a revision that is too high');
      return signFalseReply(me, message, { result: raiseRevisions(message.result) });
    },
  ),
  readReplyAttack(
    'read-behind',
    'answers from an older state, and calls that state the newest (C5, C8)',
    (me) => {
      const old = new Map<string, { readonly atMs: number; readonly result: Uint8Array }>();
      return (message) => {
        const { queryDigest } = message.signed.statement;
        const known = old.get(queryDigest);
        if (known === undefined || me.nowMs - known.atMs > REPEAT_OLD_MS) {
          old.set(queryDigest, { atMs: me.nowMs, result: message.result });
          return message;
        }
        me.log('returns a stale result');
        return signFalseReply(me, message, { result: known.result });
      };
    },
  ),
  readReplyAttack(
    'read-low',
    'reports applied and prepared indexes that are far too low (C5, C8)',
    (me) => (message) => {
      me.log('claims a low log index');
      const low = me.random.below(2) as LogIndex;
      return signFalseReply(me, message, { result: message.result, applied: low, prepared: low });
    },
  ),
  readReplyAttack(
    'read-high',
    'reports applied and prepared indexes that are too high (C5, C8)',
    (me) => (message) => {
      me.log('claims a high log index');
      const high = (message.signed.statement.applied + me.random.between(1, 1_000)) as LogIndex;
      return signFalseReply(me, message, { result: message.result, applied: high, prepared: high });
    },
  ),
  readReplyAttack('read-echo', 'answers reads like the node that lags most (C5, W19)', (me) =>
    copySlowestReply(me, (result) => result),
  ),
  readReplyAttack(
    'read-parrot',
    'answers reads with the stale result of the node that lags most, but claims a later etcd revision (W19)',
    (me) => copySlowestReply(me, raiseRevisions),
  ),
  readReplyAttack(
    'read-short',
    'truncates the histories that it returns, and claims that nothing is compacted (W19)',
    (me) => (message) => {
      me.log('returns a truncated history');
      return signFalseReply(me, message, { result: truncateHistories(message.result) });
    },
  ),
];
