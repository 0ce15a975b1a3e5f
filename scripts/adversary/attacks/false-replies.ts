/** Attacks on clients: answers that no honest node gives. */
import { utf8 } from '../../../src/base/bytes.ts';
import type { ClientId, Epoch, LogIndex } from '../../../src/consensus/model/ids.ts';
import type {
  ClientReply,
  NodeToClientMessage,
  SharedReply,
} from '../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { ReplyStatement } from '../../../src/consensus/model/statement.ts';
import { decodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import { decodeResult, encodeResult, type KeyValueResult } from '../../../src/key-value/result.ts';
import type { Revision } from '../../../src/key-value/value.ts';
import { errorResult } from '../../../src/machine/error-result.ts';
import { BUILT_IN_QUERY_CODE } from '../../../src/machine/built-in-query.ts';
import { encodeResults } from '../../../src/wire/client.ts';
import { replyLeafHash } from '../../../src/wire/shared-reply.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { sendFalseEarlyReplies, falsifyEarlyReply } from './false-early-replies.ts';

/** Returns a wrong result: an increment's value plus one, or an error for any other result. */
function otherResult(bytes: Uint8Array): Uint8Array {
  const decoded = decodeResult(bytes);
  if (!decoded.ok || decoded.value.type !== 'increment')
    return encodeResult(errorResult('too-old'));
  return encodeResult({ ...decoded.value, value: decoded.value.value + 1n });
}

export function signReply(
  me: Traitor,
  statement: ReplyStatement,
  results: readonly Uint8Array[],
): ClientReply {
  const resultsDigest = me.coordinator.context.digest(encodeResults(results));
  return { kind: 'client-reply', signed: me.signer.sign({ ...statement, resultsDigest }), results };
}

/** All traitors send the same wrong reply to a request, so that f replies are equal. */
function lieAbout(me: Traitor, { signed, results }: ClientReply): ClientReply {
  const { statement } = signed;
  switch (Number.parseInt(statement.requestDigest.slice(0, 2), 16) % 5) {
    case 0:
      return signReply(me, { ...statement, index: (statement.index + 1) as LogIndex }, results);
    case 1:
      return signReply(me, { ...statement, epoch: (statement.epoch + 1) as Epoch }, results);
    case 2:
      return signReply(
        me,
        { ...statement, index: 0 as LogIndex },
        results.map(() => encodeResult(errorResult('sequence-reused'))),
      );
    default:
      return signReply(me, statement, results.map(otherResult));
  }
}

/**
 * C10: falsifies a shared reply in the same way for all traitors. One variant keeps the right results but has a wrong
 * Merkle path, which makes the client close the link.
 */
function lieShared(me: Traitor, truth: SharedReply): SharedReply {
  const { digest } = me.coordinator.context;
  const { statement } = truth.signed;
  const kind = Number.parseInt(truth.requestDigest.slice(0, 2), 16) % 5;
  if (kind === 0) return { ...truth, path: truth.path.toReversed(), place: truth.place ^ 1 };
  const results = kind === 1 ? truth.results : truth.results.map(otherResult);
  const index = (kind === 1 ? statement.index + 1 : statement.index) as LogIndex;
  const root = replyLeafHash({ ...truth, results }, digest);
  const signed = me.signer.sign({ ...statement, index, count: 1, root });
  return { ...truth, signed, results, place: 0, path: [] };
}

/**
 * Sends made-up results before a request is executed, and wrong results afterwards. Sometimes a client gets a reply
 * that was meant for another request.
 */
const lie: TangaroaAttackDescriptor = {
  name: 'wrong-results',
  tries:
    'sends clients wrong results, indexes and terms, whether their requests are executed, prepared or neither (C3, C7)',
  make: (me) => {
    const drops = me.random.chance(1, 3);
    let another: ClientReply | null = null;
    const about = (client: ClientId, message: NodeToClientMessage): NodeToClientMessage => {
      if (message.kind === 'refusal' || message.kind === 'succession') return message;
      if (message.kind === 'read-reply') {
        const early = falsifyEarlyReply(message, otherResult);
        if (early !== null) {
          me.log(`lies early to ${client.slice(0, 8)}`);
          for (const one of me.allTraitors)
            if (one !== me && one.isUp) one.reply(client, early(one));
          return early(me);
        }
        const result = message.result.slice(0, -1);
        const { statement } = message.signed;
        const resultDigest = me.coordinator.context.digest(result);
        me.log(`truncates a read reply to ${client.slice(0, 8)}`);
        return { ...message, signed: me.signer.sign({ ...statement, resultDigest }), result };
      }
      if (message.kind === 'shared-reply') {
        me.log(`lies to ${client.slice(0, 8)} about entry ${message.signed.statement.index}`);
        return lieShared(me, message);
      }
      me.log(`lies to ${client.slice(0, 8)} about ${message.signed.statement.first}`);
      const before = another;
      another = message;
      return before !== null && me.random.chance(1, 8) ? before : lieAbout(me, message);
    };
    return {
      onReply: (message, client) => [about(client, message)],
      onReceive: (message) => {
        if (message.kind !== 'client-request') return [message];
        const { request } = message;
        const { client, first } = request.statement;
        me.log(`answers ${client.slice(0, 8)} before request ${first} was ordered`);
        const { index } = me.status.committed;
        me.reply(
          client,
          signReply(
            me,
            falseReplyStatement(me.coordinator.epoch, request, index),
            inventResults(request, index),
          ),
        );
        sendFalseEarlyReplies(me, request, (next) => inventResults(request, next));
        return drops ? [] : [message];
      },
    };
  },
};

/** Changes the value or the revision in a result. */
export function falsifyResult(bytes: Uint8Array): Uint8Array {
  const decoded = decodeResult(bytes);
  if (!decoded.ok) return bytes;
  const { value } = decoded;
  switch (value.type) {
    case 'get': {
      const revision = value.found?.revision ?? { index: 2, order: 0 };
      return encodeResult({ type: 'get', found: { value: utf8('a lie'), revision } });
    }
    case 'put': {
      const revision = { ...value.revision, index: value.revision.index + 1 };
      return encodeResult({ type: 'put', revision });
    }
    default:
      return otherResult(bytes);
  }
}

/** A plausible result of a command that was not executed. Reads return `found`. */
function plausible(
  command: KeyValueCommand,
  revision: Revision,
  found: Uint8Array | null,
): KeyValueResult {
  switch (command.type) {
    case 'put':
      return { type: 'put', revision };
    case 'increment':
      return { type: 'increment', value: command.by, revision };
    case 'delete':
      return { type: 'delete', existed: false };
    case 'transaction': {
      const results = command.else.map((operation) => plausible(operation, revision, found));
      return { type: 'transaction', succeeded: false, results } as KeyValueResult;
    }
    default:
      return { type: 'get', found: found === null ? null : { value: found, revision } };
  }
}

/** Makes up results for a request that was not executed, as if the entry at `index` had executed it. */
export function inventResults(
  { commands }: ClientRequest,
  index: number,
  found: Uint8Array | null = null,
): readonly Uint8Array[] {
  return commands.map((bytes, order) => {
    const decoded = decodeCommand(bytes);
    if (!decoded.ok) return encodeResult(errorResult('invalid-command'));
    return encodeResult(plausible(decoded.value, { index, order }, found));
  });
}

export function falseReplyStatement(
  epoch: Epoch,
  { statement, digest }: ClientRequest,
  index: number,
): ReplyStatement {
  const { client, first } = statement;
  return {
    kind: 'client-reply',
    epoch,
    client,
    first,
    requestDigest: digest,
    index: index as LogIndex,
    resultsDigest: digest,
  };
}

/** Makes every traitor send the same made-up reply, before any honest voter can answer. */
function replyFromAllTraitors(me: Traitor, request: ClientRequest, found: Uint8Array | null): void {
  const { client, first } = request.statement;
  const index = Number(first);
  const results = inventResults(request, index, found);
  const statement = falseReplyStatement(me.coordinator.epoch, request, index);
  for (const one of me.allTraitors) one.reply(client, signReply(one, statement, results));
}

/** Executes requests normally, but sends the clients made-up results. */
export const wrongResultsAttack: TangaroaAttackDescriptor['make'] = (me) => ({
  onReceive: (message) => {
    if (message.kind !== 'client-request') return [message];
    const { client, first } = message.request.statement;
    me.log(`sends ${client.slice(0, 8)} a made-up result for request ${first}`);
    replyFromAllTraitors(me, message.request, utf8('a lie'));
    return [message];
  },
  onReply: (message) =>
    message.kind === 'client-reply' || message.kind === 'shared-reply' ? [] : [message],
});

/** Flips a bit in each reply to a batched query. Clients must notice when they compare it with other nodes' replies. */
export const wrongReadsAttack: TangaroaAttackDescriptor['make'] = (me) => ({
  onReply: (message, client) => {
    if (message.kind !== 'read-reply' || message.result[0] !== BUILT_IN_QUERY_CODE.all)
      return [message];
    const result = message.result.slice();
    const at = 1 + me.random.below(result.length - 1);
    result[at] = (result[at] ?? 0) ^ 1;
    const { statement } = message.signed;
    const resultDigest = me.coordinator.context.digest(result);
    me.log(`flips a bit in a read reply to ${client.slice(0, 8)}`);
    return [{ ...message, signed: me.signer.sign({ ...statement, resultDigest }), result }];
  },
});

/** Acknowledges requests to their clients, and drops them. */
export const falseAcknowledgementAttack: TangaroaAttackDescriptor['make'] = (me) => ({
  onReceive: (message) => {
    if (message.kind !== 'client-request') return [message];
    const { client, first } = message.request.statement;
    me.log(`tells ${client.slice(0, 8)} that request ${first} is done, and throws it away`);
    replyFromAllTraitors(me, message.request, null);
    return [];
  },
});

export const FALSE_REPLY_ATTACKS: readonly TangaroaAttackDescriptor[] = [lie];
