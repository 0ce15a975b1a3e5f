/** Selects messages by kind, sender and receiver: `append vote from n1 to n2 n3`. A missing part matches anything. */
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { MessageFilter } from '../../lib/cores/cores.ts';
import type { LineTokenizer } from './tokenizer.ts';

/** Short words for the kinds of messages. */
export const MESSAGE_KINDS = {
  append: 'append-entries',
  response: 'append-entries-response',
  suspect: 'suspect',
  'request-vote': 'request-vote',
  vote: 'vote',
  refusal: 'vote-refusal',
  transfer: 'transfer-leadership',
  fetch: 'fetch-entries',
  entries: 'entries',
  forward: 'forward',
  proof: 'proof',
  evidence: 'evidence',
  ready: 'ready',
} as const satisfies Readonly<Record<string, PeerMessage['kind']>>;

/** Parses a selection without receivers, such as `append vote from n1 n2`. */
export function readMessages(words: LineTokenizer): MessageFilter {
  const kinds: PeerMessage['kind'][] = [];
  while (words.next !== undefined && words.next !== 'from' && words.next !== 'to') {
    const names = Object.keys(MESSAGE_KINDS) as (keyof typeof MESSAGE_KINDS)[];
    kinds.push(MESSAGE_KINDS[words.oneOf(names, 'a kind of message, “from” or “to”')]);
  }
  const senders = words.take('from') ? words.everybody() : 'all';
  return ({ from, message }) =>
    (kinds.length === 0 || kinds.includes(message.kind)) &&
    (senders === 'all' || senders.includes(from));
}

/** Parses a selection such as `append vote from n1 n2 to n3`. */
export function readSelection(words: LineTokenizer): MessageFilter {
  const isMeant = readMessages(words);
  const receivers = words.to();
  return (sent) => isMeant(sent) && (receivers === 'all' || receivers.includes(sent.to));
}
