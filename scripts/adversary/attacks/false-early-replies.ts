/**
 * Attacks on clients that accept early replies (C7): the traitors claim to have prepared requests that no honest voter
 * has prepared, or report wrong results.
 */
import type { Epoch, LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { ReadReply } from '../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import {
  EARLY_REPLIES_QUERY,
  decodeEarlyReply,
  nonceOfSession,
  encodeEarlyReply,
  type EarlyReply,
} from '../../../src/wire/early-reply.ts';
import type { Traitor } from '../traitor.ts';

function signed(me: Traitor, nonce: string, epoch: Epoch, reply: EarlyReply): ReadReply {
  const { digest } = me.coordinator.context;
  const result = encodeEarlyReply(reply);
  const { applied, prepared } = me.status;
  const statement = {
    kind: 'read-reply',
    epoch,
    nonce,
    applied,
    prepared: prepared.index,
    queryDigest: digest(EARLY_REPLIES_QUERY),
    resultDigest: digest(result),
  } as const;
  return { kind: 'read-reply', signed: me.signer.sign(statement), result };
}

/** Every traitor claims to have prepared a request that no node has ordered yet. */
export function sendFalseEarlyReplies(
  me: Traitor,
  { statement, digest }: ClientRequest,
  resultsAt: (index: number) => readonly Uint8Array[],
): void {
  const { client, session } = statement;
  if (session === undefined) return;
  const { term, accepted } = me.status;
  const index = (accepted.index + 1) as LogIndex;
  const reply = { term, index, requestDigest: digest, results: resultsAt(index) };
  for (const one of me.allTraitors)
    if (one.isUp)
      one.reply(client, signed(one, nonceOfSession(session), me.coordinator.epoch, reply));
}

/**
 * Returns a function that signs the same falsified early reply for any traitor. Returns null if the message is not an
 * early reply.
 */
export function falsifyEarlyReply(
  message: ReadReply,
  otherResult: (result: Uint8Array) => Uint8Array,
): ((me: Traitor) => ReadReply) | null {
  const { nonce, epoch } = message.signed.statement;
  const decoded = decodeEarlyReply(message.result);
  if (!decoded.ok) return null;
  const truth = decoded.value;
  return (me) => signed(me, nonce, epoch, distort(truth, otherResult));
}

/**
 * Falsifies an early reply in the same way for all traitors. Some replies stay unchanged; the lie is then that traitors
 * send them without having prepared the entry.
 */
function distort(truth: EarlyReply, otherResult: (result: Uint8Array) => Uint8Array): EarlyReply {
  switch (Number.parseInt(truth.requestDigest.slice(2, 4), 16) % 5) {
    case 0:
      return truth;
    case 1:
      return { ...truth, term: (truth.term + 1) as Term };
    case 2:
      return { ...truth, index: (truth.index + 1) as LogIndex };
    default:
      return { ...truth, results: truth.results.map(otherResult) };
  }
}
