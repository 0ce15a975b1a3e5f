/** What a node compares in the messages of clients. */
import { utf8 } from '../../../src/base/bytes.ts';
import { NODE_OPCODES } from '../../../src/base/node-codes.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeReadIndexQuery } from '../../../src/wire/read-query.ts';
import { FOLLOWER, isNode, LEADER, OTHER_FOLLOWER } from '../cluster.ts';
import type { Message } from '../messages.ts';
import * as story from '../stories.ts';
import { gatewayExchanges, type Table } from './row.ts';

const ANY_NODE =
  'a Read names no node. The answer names its signer, and the client checks that (C12)';
const OWN_NONCE = 'the client chooses it, and the answer repeats it';
const LINK_CLOSES =
  'the links of a removed client close (G6), and the answer shows nothing of the state';

const GET = encodeCommand({ type: 'get', key: utf8('key') });
const isFromNode = ({ hop }: Message): boolean => isNode(hop.from);

export const TO_NODES = {
  'client-request': [
    {
      exchanges: { 'a put': { story: story.put, to: LEADER } },
      checked: ['client', 'count', 'commandsDigest'],
      free: {
        first: 'the client numbers its own requests (C2)',
        acknowledged: 'the client decides which of its results the nodes keep (C2)',
        session: 'the client names its own sessions (C2)',
        otherAddressee: 'every voter forwards a request to the leader (S4)',
      },
    },
  ],
  change: [
    {
      exchanges: { 'an administrator changes a role': { story: story.change, to: LEADER } },
      checked: ['configurationDigest'],
      free: { otherAddressee: 'every voter forwards a change to the leader (G3)' },
    },
  ],
  read: [
    {
      exchanges: {
        'a get': { story: story.get, to: FOLLOWER, query: ['all', 'get'] },
        'a scan': { story: story.scan, to: FOLLOWER, query: ['scan'] },
        "a range's changes": { story: story.changesOfRange, to: FOLLOWER, query: ['changes'] },
        'a poll': { story: story.poll, to: FOLLOWER, query: ['etcd nothing'] },
        'a waiting poll': {
          story: story.waitingPoll,
          to: FOLLOWER,
          query: ['awaited'],
          needs: isFromNode,
          reactionMs: 120,
        },
        'a local get': { story: story.localGet, to: FOLLOWER, query: ['get'] },
        'sequence numbers': { story: story.put, to: FOLLOWER, query: ['session'] },
        "the state's digest": {
          story: story.sendsQuery(Uint8Array.of(NODE_OPCODES.state)),
          to: FOLLOWER,
          query: ['state'],
        },
        'a next key': { story: story.nextKey, to: FOLLOWER, query: ['nextKey'] },
        'a backup': { story: story.backupInfo, to: FOLLOWER, query: ['snapshot'] },
        'a receipt': {
          story: story.putWithReceiptQuery,
          to: FOLLOWER,
          query: ['receipt'],
        },
        ...gatewayExchanges(FOLLOWER),
      },
      checked: ['client', 'queryDigest'],
      free: { nonce: OWN_NONCE, otherAddressee: ANY_NODE },
    },
    {
      exchanges: {
        'a watch': {
          story: story.watch,
          to: FOLLOWER,
          query: ['watch'],
          needs: isFromNode,
          reactionMs: 250,
        },
        'a feed': {
          story: story.feed,
          to: FOLLOWER,
          query: ['peek'],
          needs: isFromNode,
          reactionMs: 250,
        },
        'a reply mode': { story: story.put, to: FOLLOWER, query: ['replies'] },
        'a read index': {
          story: story.sendsQuery(encodeReadIndexQuery(GET)),
          to: FOLLOWER,
          query: ['readIndex'],
        },
        evidence: { story: story.evidence, to: OTHER_FOLLOWER, query: ['evidence'] },
      },
      checked: ['client', 'queryDigest'],
      free: { nonce: OWN_NONCE, otherAddressee: ANY_NODE, replacedKey: LINK_CLOSES },
    },
    {
      exchanges: {
        'a status': { story: story.status, to: FOLLOWER, query: ['status'] },
      },
      checked: ['client', 'queryDigest'],
      free: {
        nonce: OWN_NONCE,
        otherAddressee: ANY_NODE,
        replacedKey: LINK_CLOSES,
        repetition: 'each report has newer counters',
      },
    },
  ],
} satisfies Partial<Table>;
