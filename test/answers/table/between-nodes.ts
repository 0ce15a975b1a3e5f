/** What a node compares in the messages of its peers. They travel without LinkFrames here, whose rows are in `links.ts`. */
import { CANDIDATE, CLIENT, FOLLOWER, LEADER, OTHER_FOLLOWER, STANDBY } from '../cluster.ts';
import * as story from '../stories.ts';
import { hasContent, ofKind, SELF_AUTHENTICATING, VOUCHED, type Table } from './row.ts';

const TO_ALL = 'the message is meant for every node';
const IN_LINK_FRAME = 'the LinkFrame around it names the addressee, and needs the listed key (M7)';

export const BETWEEN_NODES = {
  'append-entries': [
    {
      exchanges: { 'an entry': { story: story.put, to: FOLLOWER, where: hasContent } },
      checked: ['epoch', 'term', 'previous', 'head'],
      free: { sequence: 'it only shows that a heartbeat is fresh (M2)', otherAddressee: TO_ALL },
    },
  ],
  'append-entries-response': [
    {
      exchanges: { 'the first round': { story: story.put, to: FOLLOWER } },
      checked: ['epoch', 'term', 'accepted'],
      free: {
        prepared: 'it belongs to the second round, which is counted separately (N4)',
        otherAddressee: TO_ALL,
      },
    },
    {
      exchanges: {
        'the second round': {
          story: story.putUntilCommit,
          to: FOLLOWER,
          where: ({ statement }) =>
            statement.kind === 'append-entries-response' &&
            statement.prepared.index === statement.accepted.index,
        },
      },
      checked: ['epoch', 'term', 'prepared'],
      free: {
        accepted: 'it belongs to the first round, which is counted separately (N4)',
        otherAddressee: TO_ALL,
      },
    },
  ],
  suspect: [
    {
      exchanges: { 'a quorum asks for a term': { story: story.resignation, to: FOLLOWER } },
      checked: ['epoch'],
      free: {
        wanted: 'a quorum may ask for any later term (S2)',
        reason: 'every reason counts (S2)',
        otherAddressee: TO_ALL,
      },
    },
  ],
  'request-vote': [
    {
      exchanges: { 'a candidate asks': { story: story.resignation, to: FOLLOWER } },
      checked: ['epoch', 'term', 'baseRank', 'base'],
      free: { otherAddressee: TO_ALL },
    },
  ],
  vote: [
    {
      exchanges: { 'a quorum votes': { story: story.resignation, to: CANDIDATE } },
      checked: ['epoch', 'term', 'baseRank', 'base'],
      free: {},
    },
  ],
  'vote-refusal': [
    {
      exchanges: {
        'voters show a higher base': {
          story: story.electionOfLaggingCandidate,
          to: CANDIDATE,
          causes: ofKind('fetch-entries'),
        },
      },
      checked: ['epoch', 'term', 'baseRank', 'base'],
      free: {},
    },
  ],
  'transfer-leadership': [
    {
      exchanges: { 'the leader resigns': { story: story.resignation, to: FOLLOWER } },
      checked: ['epoch', 'term', 'wanted'],
      free: { otherAddressee: TO_ALL },
    },
  ],
  'fetch-entries': [
    {
      exchanges: {
        'a follower lacks an entry': { story: story.putPastFollower, to: OTHER_FOLLOWER },
      },
      checked: ['bodyDigest'],
      free: {
        otherAsker: 'every member may read the log',
        replacedKey: IN_LINK_FRAME,
        otherAddressee: IN_LINK_FRAME,
      },
    },
  ],
  entries: [
    {
      exchanges: { 'a follower gets the entry': { story: story.putPastFollower, to: FOLLOWER } },
      checked: ['bodyDigest'],
      free: { replacedKey: SELF_AUTHENTICATING },
    },
  ],
  forward: [
    {
      exchanges: { 'a follower forwards a request': { story: story.putPastLeader, to: LEADER } },
      checked: ['bodyDigest'],
      free: { otherAsker: SELF_AUTHENTICATING, replacedKey: SELF_AUTHENTICATING },
    },
  ],
  'forward-change': [
    {
      exchanges: {
        'a follower forwards a change': { story: story.changePastLeader, to: LEADER },
      },
      checked: ['bodyDigest'],
      free: { otherAsker: SELF_AUTHENTICATING, replacedKey: SELF_AUTHENTICATING },
    },
  ],
  proof: [
    {
      exchanges: {
        'a voter has missed an election': { story: story.missedElection, to: FOLLOWER },
      },
      checked: ['bodyDigest'],
      free: { otherAsker: SELF_AUTHENTICATING, replacedKey: SELF_AUTHENTICATING },
    },
  ],
  evidence: [
    {
      exchanges: {
        'a voter has contradicted itself': {
          story: story.equivocation,
          to: FOLLOWER,
          causes: ofKind('evidence'),
        },
      },
      checked: ['bodyDigest'],
      free: {
        otherAsker: SELF_AUTHENTICATING,
        replacedKey: SELF_AUTHENTICATING,
        otherAddressee: TO_ALL,
      },
    },
  ],
  succession: [
    {
      exchanges: {
        'a voter has missed the end of an epoch': {
          story: story.missedChange,
          to: FOLLOWER,
        },
      },
      checked: ['bodyDigest'],
      free: { otherAsker: SELF_AUTHENTICATING, replacedKey: SELF_AUTHENTICATING },
    },
    {
      exchanges: { 'a client learns of an epoch': { story: story.changeByOther, to: CLIENT } },
      checked: ['bodyDigest'],
      free: {
        replacedKey: SELF_AUTHENTICATING,
        damagedMessage: 'the client verifies the proof, and not the signature around it',
      },
    },
  ],
  ready: [
    {
      exchanges: {
        'a key rotation': {
          story: story.keyRotation,
          to: LEADER,
          where: ({ signer }) => signer !== STANDBY,
        },
      },
      checked: ['epoch', 'linked'],
      free: {
        committed: 'it need only be near the end of the log (G7)',
        timeMs: 'it need only be within the allowed drift (G7)',
      },
    },
  ],
  silent: [
    {
      exchanges: {
        'a voter has crashed': {
          story: story.deadVoter,
          to: LEADER,
          needs: ofKind('ready'),
        },
      },
      checked: ['epoch', 'node'],
      free: { timeMs: 'it need only be within the allowed drift (G9)' },
    },
  ],
  checkpoint: [
    {
      exchanges: { 'a quorum signs a snapshot': { story: story.snapshot, to: FOLLOWER } },
      checked: ['epoch'],
      free: {
        index: VOUCHED,
        hash: VOUCHED,
        snapshot: VOUCHED,
        keepsFrom: 'each voter reports where its own log begins (K6)',
        otherAddressee: TO_ALL,
      },
    },
  ],
} satisfies Partial<Table>;
