/** L1, M7: what the ends of a link compare. */
import { FOLLOWER, LEADER, OTHER_FOLLOWER } from '../cluster.ts';
import * as story from '../stories.ts';
import type { Table } from './row.ts';

export const LINKS = {
  'link-frame': [
    {
      exchanges: {
        'an announcement': { story: story.announcement, to: FOLLOWER, content: 'announcement' },
        FetchEntries: {
          story: story.putPastFollower,
          to: OTHER_FOLLOWER,
          content: 'fetch-entries',
        },
        Checkpoints: { story: story.snapshot, to: FOLLOWER, content: 'checkpoint' },
        'forwarded Checkpoints': {
          story: story.snapshotPastLeader,
          to: LEADER,
          content: 'forward-checkpoints',
        },
        'an offer': { story: story.download, to: FOLLOWER, content: 'offer' },
        'a request for headers': {
          story: story.download,
          to: OTHER_FOLLOWER,
          content: 'want-headers',
        },
        headers: { story: story.download, to: FOLLOWER, content: 'headers' },
        'a request for a part': {
          story: story.download,
          to: OTHER_FOLLOWER,
          content: 'want-part',
        },
        'a part': { story: story.download, to: FOLLOWER, content: 'part' },
      },
      checked: ['addressee', 'addresseeNonce', 'contentDigest'],
      free: { sequence: 'it need only be higher than the last (M7)' },
    },
  ],
  handshake: [
    {
      exchanges: {
        'an Answer': { to: 'acceptor' },
        'a Welcome': { to: 'initiator' },
        'an Answer over TLS': { to: 'acceptor', hasTls: true },
        'a Welcome over TLS': { to: 'initiator', hasTls: true },
      },
      checked: [
        'role',
        'side',
        'initiator',
        'acceptor',
        'initiatorNonce',
        'acceptorNonce',
        'epoch',
        'acceptorEpoch',
        'version',
        'channel',
      ],
      free: {},
    },
  ],
} satisfies Partial<Table>;
