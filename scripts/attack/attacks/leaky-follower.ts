/** Attackers without the right to read the log try to join the cluster, eavesdrop, or fetch entries. */
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import type { HelloFrame } from '../../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { makeGenesis, type Genesis } from '../../../src/wire/genesis.ts';
import type { OutsiderContext, OutsiderAttack } from '../attack.ts';
import { impersonateMember } from '../attacker/impostor-listener.ts';
import {
  claimIdentity,
  clientIdOf,
  expectFrame,
  generateKeyPair,
  freshNonce,
  makeHello,
  handshakeAs,
  signFunctionFor,
  signHandshakeProof,
  sendHandshakeFrame,
  awaitHandshakeOutcome,
  type ClaimedIdentity,
  type HandshakeOutcome,
  type SignFunction,
} from '../attacker/handshake.ts';
import type { RawLink } from '../attacker/link.ts';
import { TraitorNode } from '../attacker/node.ts';
import { runRoundRobin, untilAttackEnds, type TargetNode } from '../attacker/pace.ts';
import { peerOnlyFrames } from '../attacker/peer-frames.ts';
import { attemptIntrusion } from '../attacker/unauthenticated.ts';
import { searchLeakedData } from './dumping.ts';
import { FALSE_FOLLOWER } from './false-follower.ts';
import { abuseClientKeys } from './snooping.ts';

/** A claimed identity, with its description for the report. */
type HandshakeAttempt = readonly [what: string, claim: ClaimedIdentity];

/** Makes each attempt at every node in turn, like a port scanner. */
function attemptAll(outside: OutsiderContext, tries: readonly HandshakeAttempt[]): Promise<void> {
  return runRoundRobin(outside, { perSecond: 40, atOnce: 6 }, async (target, turn) => {
    const [what, claim] = tries[turn % tries.length] as HandshakeAttempt;
    await attemptIntrusion(outside, target, what, (link) => handshakeAs(link, claim));
  });
}

/** Names that no node of the lab has. */
const NO_NAMES = ['aaaa', 'node', 'node0', 'node99'];
/** The age difference of another cluster with the same name. */
const EARLIER_MS = 86_400_000;

/** The members of another cluster, which has the names and addresses of this one and other keys. */
function otherMembers({ document }: Genesis, which: string, createdMs: number) {
  const keys = new Map(document.voters.map(({ id }) => [id, generateKeyPair()]));
  const voters = document.voters.map((voter) => ({
    ...voter,
    publicKey: toHex(keys.get(voter.id)?.publicKey ?? new Uint8Array(0)),
  }));
  const nonce = freshNonce();
  const genesis = makeGenesis({ ...document, nonce, createdMs, voters }, nativeDigest);
  return [...keys].map(([id, { secretKey }]) => ({
    which,
    genesis,
    id,
    signBytes: signFunctionFor(secretKey),
  }));
}

/** An incomplete handshake, mixed with frames that only an authenticated peer may send. */
type PartialHandshake = (
  link: RawLink,
  claim: ClaimedIdentity,
  sendData: () => void,
) => Promise<HandshakeOutcome>;

const PARTIAL_HANDSHAKES: Readonly<Record<string, PartialHandshake>> = {
  'data before the handshake': (link, _, sendData) => {
    sendData();
    return awaitHandshakeOutcome(link);
  },
  'data right after the first handshake frame': (link, claim, sendData) => {
    const shaken = handshakeAs(link, claim);
    sendData();
    return shaken;
  },
  'data in place of the handshake signature': (link, claim, sendData) =>
    handshakeAs(link, claim, sendData),
  'data right after an invalid handshake signature': (link, claim, sendData) =>
    handshakeAs(link, claim, () => {
      // Sends everything in one write, so that the data is there when the node judges the Answer.
      link.socket.cork();
      setImmediate(() => {
        sendData();
        link.socket.uncork();
      });
    }),
  'a repeated first handshake frame': (link, claim) => {
    sendHandshakeFrame(link, makeHello(claim));
    return handshakeAs(link, claim);
  },
  'a text frame': (link) => {
    link.send('{"fetch":"everything"}');
    return awaitHandshakeOutcome(link);
  },
  'a malformed frame': (link) => {
    link.socket.write(utf8('GET /log HTTP/1.1\r\n\r\n'));
    return awaitHandshakeOutcome(link);
  },
};

/** How an attacker without the key of a member answers the nodes that dial it. */
type FakeAcceptor = (
  link: RawLink,
  hello: HelloFrame,
  place: TargetNode,
  signBytes: SignFunction,
) => Promise<void> | void;

function challengeOf({ node: id }: TargetNode, { epoch }: HelloFrame) {
  return { kind: 'challenge', id, nonce: freshNonce(), epoch } as const;
}

const FAKE_ACCEPTORS: Readonly<Record<string, FakeAcceptor>> = {
  'a handshake signed with the wrong key': async (link, hello, place, signBytes) => {
    const challenge = challengeOf(place, hello);
    sendHandshakeFrame(link, challenge);
    await expectFrame(link, 'answer');
    sendHandshakeFrame(link, {
      kind: 'welcome',
      signature: signHandshakeProof(link, 'acceptor', hello, challenge, signBytes),
    });
  },
  "the caller's own handshake signature, sent back": async (link, hello, place) => {
    sendHandshakeFrame(link, challengeOf(place, hello));
    const answer = await expectFrame(link, 'answer');
    if (!('type' in answer))
      sendHandshakeFrame(link, { kind: 'welcome', signature: answer.signature });
  },
  'a handshake challenge from an unknown node': (link, hello, place) =>
    sendHandshakeFrame(link, { ...challengeOf(place, hello), id: 'nobody' as NodeId }),
  'a handshake challenge of another epoch': (link, hello, place) =>
    sendHandshakeFrame(link, {
      ...challengeOf(place, hello),
      epoch: (hello.epoch + 1) as HelloFrame['epoch'],
    }),
  'a handshake rejection with a false reason': (link, { role }) => {
    const code = role === 'client' ? 'unknown-id' : 'cluster';
    sendHandshakeFrame(link, { kind: 'reject', code, reason: 'you are nobody here' });
  },
  'a handshake accepted without a challenge': (link, hello, place, signBytes) => {
    const signature = signHandshakeProof(
      link,
      'acceptor',
      hello,
      challengeOf(place, hello),
      signBytes,
    );
    sendHandshakeFrame(link, { kind: 'welcome', signature });
  },
};

export const LEAKY_FOLLOWER_ATTACKS: readonly OutsiderAttack[] = [
  {
    name: 'stranger',
    tries:
      "an attacker with an unlisted key connects under a member's name, a client's name, and an unknown name",
    holds:
      'both ends prove their identity with a key of the configuration before a node sends a byte of the log (L1)',
    by: 'outsider',
    act: async (outside) => {
      const { genesis } = outside;
      const { members, clients } = genesis.configuration;
      const { secretKey } = generateKeyPair();
      const claim = (role: 'peer' | 'client', id: string): ClaimedIdentity =>
        claimIdentity(genesis, role, id, signFunctionFor(secretKey));
      await attemptAll(outside, [
        ...members.map(({ id }): HandshakeAttempt => [
          "an unlisted key under a member's name",
          claim('peer', id),
        ]),
        ...NO_NAMES.map((id): HandshakeAttempt => [
          'an unlisted key under an unknown name',
          claim('peer', id),
        ]),
        ...clients.map(({ id }): HandshakeAttempt => [
          "an unlisted key under a client's name",
          claim('client', id),
        ]),
        ['a client that is not listed', claim('client', clientIdOf(secretKey))],
      ]);
    },
  },
  {
    name: 'other-member',
    tries:
      'nodes with the same names but unlisted keys try to join, from another cluster and from an earlier `init` of this one',
    holds:
      'both ends name and sign the clusterId, which is the hash of the genesis document (L1, M1)',
    by: 'outsider',
    act: async (outside) => {
      const { genesis } = outside;
      const { createdMs } = genesis.document;
      const others = [
        ...otherMembers(genesis, 'another cluster', createdMs),
        ...otherMembers(genesis, 'an earlier init', Math.max(0, createdMs - EARLIER_MS)),
      ];
      await attemptAll(
        outside,
        others.flatMap(({ which, genesis: theirs, id, signBytes }): readonly HandshakeAttempt[] => [
          [
            `a member of ${which}, with its own clusterId`,
            claimIdentity(theirs, 'peer', id, signBytes),
          ],
          [
            `a member of ${which}, with this cluster's clusterId`,
            claimIdentity(genesis, 'peer', id, signBytes),
          ],
        ]),
      );
    },
  },
  FALSE_FOLLOWER,
  {
    name: 'wrong-role',
    tries:
      "a client's key is used for a node, a node's key for a client, and a member dials a peer that should dial it",
    holds: 'a key is listed for one role and one name (L1)',
    by: 'outsider',
    hasMembers: true,
    act: async (outside) => {
      const { genesis, clientKey, memberKeys } = outside;
      const ownId = clientIdOf(clientKey);
      const members = genesis.configuration.members.map(({ id }) => id);
      const lowest = [...members].sort()[0] ?? ownId;
      await attemptAll(outside, [
        ...[...members, ownId, ownId.slice(0, 32)].map((id): HandshakeAttempt => {
          return [
            "a client's key used as a node's key",
            claimIdentity(genesis, 'peer', id, signFunctionFor(clientKey)),
          ];
        }),
        ...[...memberKeys].flatMap(([member, key]): readonly HandshakeAttempt[] => [
          ...[ownId, clientIdOf(key), member].map((id): HandshakeAttempt => {
            return [
              "a node's key used as a client's key",
              claimIdentity(genesis, 'client', id, signFunctionFor(key)),
            ];
          }),
          [
            "a member's key under another member's name",
            claimIdentity(genesis, 'peer', lowest, signFunctionFor(key)),
          ],
        ]),
      ]);
    },
  },
  {
    name: 'early-frames',
    tries:
      'an attacker sends half a handshake, or a wrong one, with requests for entries and AppendEntries before, during and right after the handshake',
    holds:
      'until a peer is authenticated, a node reads only the next handshake frame, and it reads nothing after an invalid one (L1, L2)',
    by: 'outsider',
    act: async (outside) => {
      // All other nodes let the node with the lowest id dial them.
      const [self] = [...outside.addresses.keys()].sort() as [NodeId];
      const { secretKey } = generateKeyPair();
      const frames = peerOnlyFrames(new TraitorNode(outside, self, secretKey));
      const claim = claimIdentity(outside.genesis, 'peer', self, signFunctionFor(secretKey));
      const halves = Object.entries(PARTIAL_HANDSHAKES);
      await runRoundRobin(outside, { perSecond: 16, atOnce: 3 }, async (target, turn) => {
        const [what, half] = halves[turn % halves.length] as [string, PartialHandshake];
        if (target.node === self) return;
        await attemptIntrusion(outside, target, what, (link) =>
          half(link, claim, () => {
            for (const { frame } of frames) link.send(frame);
          }),
        );
      });
    },
  },
  {
    name: 'squatter',
    tries:
      'an attacker without the key listens at the address of a member that is down, and answers its peers in its name',
    holds: 'the side that dials sends no data until the other side has proven its identity (L1)',
    by: 'outsider',
    hasMembers: true,
    act: async (outside) => {
      const signBytes = signFunctionFor(generateKeyPair().secretKey);
      const guises = Object.entries(FAKE_ACCEPTORS);
      let at = 0;
      const greet = async (
        caller: RawLink,
        hello: HelloFrame,
        place: TargetNode,
      ): Promise<string> => {
        const [what, guise] = guises[at++ % guises.length] as [string, FakeAcceptor];
        await guise(caller, hello, place, signBytes);
        return what;
      };
      await impersonateMember(outside, greet, () => untilAttackEnds(outside.stop));
    },
  },
  {
    name: 'snooping-client',
    tries:
      "with stolen keys of a writer and a reader: sends peers' messages over a client's link, uses other clients' names, and writes as a reader",
    holds:
      "a link carries only what the proven role of its sender allows, clients send only their own requests, and every node checks the client's rights (L1, L2, C1)",
    by: 'outsider',
    act: abuseClientKeys,
  },
  {
    name: 'dump',
    tries:
      'a member leaks its disk, all frames that it receives, and a backup, while clients write plaintext and sealed values',
    holds:
      'sealed values leave the process of a client only in a form that no member can read (Q4)',
    by: 'outsider',
    protocols: ['tangaroa'],
    hasMembers: true,
    lurks: true,
    role: 'admin',
    act: searchLeakedData,
  },
];
