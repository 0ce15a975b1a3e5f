/** Attacks on feeds, watches and scans (C18): false answers from the recent changes, under either protocol. */
import type { ReadReply } from '../../../src/consensus/model/message.ts';
import {
  decodeRecentChangesAnswer,
  encodeRecentChangesAnswer,
  type ChangesAnswer,
  type StoredChange,
} from '../../../src/key-value/recent-changes-query.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
} from '../../../src/machine/built-in-query.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import type { TangaroaAttackDescriptor } from '../traitor.ts';

/** It draws nothing, so that all traitors tell the same lie. */
export interface FeedLie {
  readonly name: string;
  readonly tries: string;
  /** The line in the trace. */
  readonly action: string;
  /** Returns null if the answer offers nothing to lie about. */
  readonly falsify: (truth: ChangesAnswer) => Uint8Array | null;
}

function withChanges(truth: ChangesAnswer, changes: readonly StoredChange[]): Uint8Array {
  return encodeRecentChangesAnswer({ ...truth, changes });
}

export const FEED_LIES: readonly FeedLie[] = [
  {
    name: 'omit-changes',
    tries: 'leaves a change out of its answers to feeds, watches and scans (C18)',
    action: 'omits a change',
    falsify: (truth) =>
      truth.changes.length === 0 ? null : withChanges(truth, truth.changes.slice(1)),
  },
  {
    name: 'forge-changes',
    tries: 'reports values that no client wrote to feeds, watches and scans (C18)',
    action: 'forges a change',
    falsify: (truth) => {
      const at = truth.changes.findLastIndex(({ record }) => record.length > 0);
      const change = truth.changes[at];
      if (change === undefined) return null;
      // A record ends with its value.
      const record = change.record.with(-1, (change.record.at(-1) as number) ^ 1);
      return withChanges(truth, truth.changes.with(at, { ...change, record }));
    },
  },
  {
    name: 'reorder-changes',
    tries: 'reverses the order of the changes in its answers (C18)',
    action: 'reorders changes',
    falsify: (truth) =>
      truth.changes.length < 2 ? null : withChanges(truth, truth.changes.toReversed()),
  },
  {
    name: 'false-history-loss',
    tries: 'claims to have lost its history, so that feeds and scans fail (C18)',
    action: 'claims that its history is lost',
    falsify: () => encodeError('history-lost'),
  },
];

/** Applies a lie to each answer from the recent changes in the reply to a poll. Returns null if that changes nothing. */
export function falsifyPollResult({ result }: ReadReply, { falsify }: FeedLie): Uint8Array | null {
  const decoded = decodeBuiltInQueryResult(result);
  if (!decoded.ok || decoded.value.type !== 'all') return null;
  const truths = decoded.value.results;
  const results = truths.map((bytes) => {
    const answer = decodeRecentChangesAnswer(bytes);
    return (answer?.type === 'changes' ? falsify(answer) : null) ?? bytes;
  });
  const isFalse = results.some((bytes, at) => bytes !== truths[at]);
  return isFalse ? encodeBuiltInQueryResult({ type: 'all', results }) : null;
}

export const FALSE_CHANGE_ATTACKS: readonly TangaroaAttackDescriptor[] = FEED_LIES.map((lie) => ({
  name: lie.name,
  tries: lie.tries,
  make: (me) => ({
    onReply: (message) => {
      if (message.kind !== 'read-reply') return [message];
      const result = falsifyPollResult(message, lie);
      if (result === null) return [message];
      me.log(lie.action);
      const resultDigest = me.coordinator.context.digest(result);
      const signed = me.signer.sign({ ...message.signed.statement, resultDigest });
      return [{ ...message, signed, result }];
    },
  }),
}));
