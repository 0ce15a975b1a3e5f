/**
 * C3, C12: what a client compares in the answers of nodes. The columns include these attacks:
 *
 * - `queryDigest`: a get, or the query for a next key, takes the answer to another query under its nonce;
 * - `damagedQuestion`: a page with the same key asks for another value under the nonce of a get;
 * - `otherAsker`: a client takes the sequence numbers of another, which may be so high that it can never write again;
 * - `replacedKey`: a key that a node no longer has names the node's next key.
 */
import { ByteReader } from '../../../src/base/binary.ts';
import { encode } from '../../../src/base/codec.ts';
import { refusalCodec } from '../../../src/wire/body.ts';
import { CLIENT, type Cluster } from '../cluster.ts';
import { queriesIn, withBody, type Message } from '../messages.ts';
import * as story from '../stories.ts';
import type { Hop } from '../world.ts';
import { gatewayExchanges, hasContent, ofKind, VOUCHED, type Table } from './row.ts';

const ONE_NODE = 'it is what this node reports, and the client claims no more';
const UNUSED = 'the receiver does not use it';
const UNSIGNED = 'plain Raft neither signs nor verifies messages';
const ALL_ASKED = 'the client has asked every voter, and each answers for itself';
const ALL_REPLY = 'every voter may reply to a request, whichever node got it (C3)';
const ONLY_A_NUMBER =
  'a Refusal names only a number, so the outcome of the write stays unknown (C3)';

const asks =
  (query: string) =>
  ({ statement, body }: Message): boolean =>
    statement.kind === 'read' && queriesIn(body).includes(query);

/** Only faulty nodes name a request in a refusal that ends its call. */
const asForbidden = (refusal: Message, cluster: Cluster): Hop => {
  const body = refusalCodec.read(new ByteReader(refusal.body), null);
  return withBody(refusal, encode(refusalCodec, { ...body, code: 'forbidden' as const }), cluster);
};

/** The queries that no client sends. */
export const NEVER_ASKED: readonly string[] = ['state'];

export const TO_CLIENTS = {
  'client-reply': [
    {
      exchanges: { 'a put': { story: story.putWithUsualReplies, to: CLIENT } },
      checked: ['epoch', 'client', 'first', 'requestDigest', 'resultsDigest'],
      free: { index: VOUCHED, otherAddressee: ALL_REPLY },
    },
  ],
  'shared-reply': [
    {
      exchanges: { 'a put in a crowded entry': { story: story.crowdedPut, to: CLIENT } },
      checked: ['epoch', 'root'],
      free: {
        index: VOUCHED,
        count: 'any count that fits the proof will do; it only paces broadcasts (C11)',
        term: 'it only decides whether the client asks who leads (C4)',
        otherAddressee: ALL_REPLY,
      },
    },
  ],
  refusal: [
    {
      exchanges: {
        'all nodes forbid a put': {
          story: story.putOfRemovedClient,
          to: CLIENT,
          rewrite: asForbidden,
        },
      },
      checked: ['bodyDigest'],
      free: {
        otherAsker: ONLY_A_NUMBER,
        damagedQuestion: ONLY_A_NUMBER,
        otherAddressee: ALL_ASKED,
      },
    },
  ],
  'read-reply': [
    {
      exchanges: {
        'a get': { story: story.get, to: CLIENT, query: ['all', 'get'] },
        'a scan': { story: story.scan, to: CLIENT, query: ['scan'] },
        "a range's changes": { story: story.changesOfRange, to: CLIENT, query: ['changes'] },
        'a poll': { story: story.poll, to: CLIENT, query: ['etcd nothing'] },
        'a waiting poll': { story: story.waitingPoll, to: CLIENT, query: ['awaited'] },
        ...gatewayExchanges(CLIENT),
      },
      checked: ['epoch', 'nonce', 'queryDigest', 'resultDigest'],
      free: { applied: VOUCHED, prepared: VOUCHED, otherAddressee: ALL_ASKED },
    },
    {
      exchanges: {
        'a watch': { story: story.watch, to: CLIENT, query: ['watch'], causes: asks('get') },
        'a feed': { story: story.feed, to: CLIENT, query: ['peek'], causes: asks('changes') },
      },
      checked: ['epoch', 'nonce', 'queryDigest', 'resultDigest'],
      free: { applied: UNUSED, prepared: UNUSED, otherAddressee: ALL_ASKED },
    },
    {
      exchanges: {
        'a local get': { story: story.localGet, to: CLIENT, query: ['get'] },
        'a status': { story: story.status, to: CLIENT, query: ['status'] },
        'sequence numbers': {
          story: story.put,
          to: CLIENT,
          query: ['session'],
          needs: ofKind('read-reply'),
          causes: ofKind('client-request'),
        },
        'a next key': { story: story.nextKey, to: CLIENT, query: ['nextKey'] },
        "a backup's Checkpoints": {
          story: story.backupInfo,
          to: CLIENT,
          query: ['snapshot'],
        },
        "a backup's part": {
          story: story.backupPart,
          to: CLIENT,
          query: ['snapshot'],
        },
        evidence: { story: story.evidence, to: CLIENT, query: ['evidence'] },
      },
      checked: ['nonce', 'queryDigest', 'resultDigest'],
      free: {
        epoch: 'a node may lag or be ahead. Its key must be the listed one (C12)',
        applied: ONE_NODE,
        prepared: UNUSED,
      },
    },
    {
      exchanges: {
        'a get in plain Raft': { story: story.get, to: CLIENT, query: ['readIndex'], isRaft: true },
      },
      checked: ['epoch', 'nonce', 'queryDigest', 'resultDigest'],
      free: {
        applied: ONE_NODE,
        prepared: UNUSED,
        replacedKey: UNSIGNED,
        damagedMessage: UNSIGNED,
        damagedQuestion: UNSIGNED,
      },
    },
    {
      exchanges: {
        'early replies': { story: story.put, to: CLIENT, query: ['replies'], where: hasContent },
      },
      checked: ['epoch', 'nonce', 'queryDigest', 'resultDigest'],
      free: { applied: UNUSED, prepared: UNUSED, otherAddressee: ALL_REPLY },
    },
    {
      exchanges: {
        'a receipt in the reply mode': {
          story: story.putWithReceipt,
          to: CLIENT,
          query: ['replies'],
          where: hasContent,
          causes: asks('receipt'),
        },
      },
      checked: ['epoch', 'queryDigest', 'resultDigest'],
      free: {
        nonce: 'only its first half counts, the session (R2)',
        applied: UNUSED,
        prepared: UNUSED,
        otherAddressee: ALL_REPLY,
      },
    },
    {
      exchanges: {
        'a receipt on request': {
          story: story.putWithReceiptQuery,
          to: CLIENT,
          query: ['receipt'],
        },
      },
      checked: ['epoch', 'queryDigest', 'resultDigest'],
      free: {
        nonce: 'only its first half counts, the session (R2)',
        applied: UNUSED,
        prepared: UNUSED,
        otherAddressee: ALL_ASKED,
      },
    },
  ],
} satisfies Partial<Table>;
