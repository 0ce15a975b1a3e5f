/** Attackers without the right to read the log try to join the cluster, eavesdrop, or fetch entries. */
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import type { Hello } from '../../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { makeGenesis } from '../../../src/wire/genesis.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import type { Outside, OutsiderAttack } from '../attack.ts';
import { takePlace } from '../rogue/door.ts';
import {
  claimOf,
  clientIdOf,
  expectFrame,
  freshKey,
  freshNonce,
  helloOf,
  introduce,
  penOf,
  proofOf,
  say,
  verdictOn,
} from '../rogue/handshake.ts';
import type { Claim, Outcome, Pen } from '../rogue/handshake.ts';
import type { RawLink } from '../rogue/link.ts';
import { RogueNode } from '../rogue/node.ts';
import { inTurn, untilOver } from '../rogue/pace.ts';
import type { Target } from '../rogue/pace.ts';
import { peerFrames } from '../rogue/peer-frames.ts';
import { intrude } from '../rogue/stranger.ts';
import { dump } from './dumping.ts';
import { snoop } from './snooping.ts';

/** A claimed identity, with its description for the report. */
type Try = readonly [what: string, claim: Claim];

/** Makes each attempt at every node in turn, like a port scanner. */
function knockAll(outside: Outside, tries: readonly Try[]): Promise<void> {
  return inTurn(outside, { perSecond: 40, atOnce: 6 }, async (target, turn) => {
    const [what, claim] = tries[turn % tries.length] as Try;
    await intrude(outside, target, what, (link) => introduce(link, claim));
  });
}

/** Names that no node of the lab has. */
const NO_NAMES = ['aaaa', 'node', 'node0', 'node99'];
/** The age difference of another cluster with the same name. */
const EARLIER_MS = 86_400_000;

/** The members of another cluster, which has the names and addresses of this one and other keys. */
function otherMembers({ document }: Genesis, which: string, createdMs: number) {
  const keys = new Map(document.voters.map(({ id }) => [id, freshKey()]));
  const voters = document.voters.map((voter) => ({
    ...voter,
    publicKey: toHex(keys.get(voter.id)?.publicKey ?? new Uint8Array(0)),
  }));
  const nonce = freshNonce();
  const genesis = makeGenesis({ ...document, nonce, createdMs, voters }, nativeDigest);
  return [...keys].map(([id, { secretKey }]) => ({ which, genesis, id, pen: penOf(secretKey) }));
}

/** An incomplete handshake, mixed with frames that only an authenticated peer may send. */
type Half = (link: RawLink, claim: Claim, pour: () => void) => Promise<Outcome>;

const HALVES: Readonly<Record<string, Half>> = {
  'data before the Hello': (link, _, pour) => {
    pour();
    return verdictOn(link);
  },
  'data right behind the Hello': (link, claim, pour) => {
    const shaken = introduce(link, claim);
    pour();
    return shaken;
  },
  'data in place of the Answer': (link, claim, pour) => introduce(link, claim, pour),
  'data right behind a wrong Answer': (link, claim, pour) =>
    introduce(link, claim, () => {
      // Sends everything in one write, so that the data is there when the node judges the Answer.
      link.socket.cork();
      setImmediate(() => {
        pour();
        link.socket.uncork();
      });
    }),
  'a second Hello': (link, claim) => {
    say(link, helloOf(claim));
    return introduce(link, claim);
  },
  'a text frame': (link) => {
    link.send('{"fetch":"everything"}');
    return verdictOn(link);
  },
  'bytes that are no frame': (link) => {
    link.socket.write(utf8('GET /log HTTP/1.1\r\n\r\n'));
    return verdictOn(link);
  },
};

/** How an attacker without the key of a member answers the nodes that dial it. */
type Guise = (link: RawLink, hello: Hello, place: Target, pen: Pen) => Promise<void> | void;

function challengeOf({ node: id }: Target, { epoch }: Hello) {
  return { kind: 'challenge', id, nonce: freshNonce(), epoch } as const;
}

const GUISES: Readonly<Record<string, Guise>> = {
  'a Welcome under another key': async (link, hello, place, pen) => {
    const challenge = challengeOf(place, hello);
    say(link, challenge);
    await expectFrame(link, 'answer');
    say(link, { kind: 'welcome', signature: proofOf('acceptor', hello, challenge, pen) });
  },
  "the caller's own signature as a Welcome": async (link, hello, place) => {
    say(link, challengeOf(place, hello));
    const answer = await expectFrame(link, 'answer');
    if (!('type' in answer)) say(link, { kind: 'welcome', signature: answer.signature });
  },
  'a Challenge of nobody': (link, hello, place) =>
    say(link, { ...challengeOf(place, hello), id: 'nobody' as NodeId }),
  'a Challenge of another epoch': (link, hello, place) =>
    say(link, { ...challengeOf(place, hello), epoch: (hello.epoch + 1) as Hello['epoch'] }),
  'a Reject that is not so': (link, { role }) => {
    const code = role === 'client' ? 'unknown-id' : 'cluster';
    say(link, { kind: 'reject', code, reason: 'you are nobody here' });
  },
  'no proof at all': (link, hello, place, pen) => {
    const signature = proofOf('acceptor', hello, challengeOf(place, hello), pen);
    say(link, { kind: 'welcome', signature });
  },
};

export const LEAKY_FOLLOWER: readonly OutsiderAttack[] = [
  {
    name: 'stranger',
    tries:
      'an attacker with an unlisted key joins under the name of a member, of a client, and of nobody',
    holds:
      'both ends prove their identity with a key of the configuration before a node sends a byte of the log (L1)',
    by: 'outsider',
    act: async (outside) => {
      const { genesis } = outside;
      const { members, clients } = genesis.configuration;
      const { secretKey } = freshKey();
      const claim = (role: 'peer' | 'client', id: string): Claim =>
        claimOf(genesis, role, id, penOf(secretKey));
      await knockAll(outside, [
        ...members.map(({ id }): Try => ["a stranger under a member's name", claim('peer', id)]),
        ...NO_NAMES.map((id): Try => ['a stranger under a name of nobody', claim('peer', id)]),
        ...clients.map(({ id }): Try => ["a stranger under a client's name", claim('client', id)]),
        ['a client that is not listed', claim('client', clientIdOf(secretKey))],
      ]);
    },
  },
  {
    name: 'other-member',
    tries:
      'members of another cluster with the same names join, and members of an earlier `init` of this one, whose keys are no longer listed',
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
      await knockAll(
        outside,
        others.flatMap(({ which, genesis: theirs, id, pen }): readonly Try[] => [
          [`a member of ${which}, as such`, claimOf(theirs, 'peer', id, pen)],
          [`a member of ${which}, as one of this`, claimOf(genesis, 'peer', id, pen)],
        ]),
      );
    },
  },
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
      await knockAll(outside, [
        ...[...members, ownId, ownId.slice(0, 32)].map((id): Try => {
          return [
            "a client's key in a node's place",
            claimOf(genesis, 'peer', id, penOf(clientKey)),
          ];
        }),
        ...[...memberKeys].flatMap(([member, key]): readonly Try[] => [
          ...[ownId, clientIdOf(key), member].map((id): Try => {
            return ["a node's key in a client's place", claimOf(genesis, 'client', id, penOf(key))];
          }),
          [
            "a member's key under another member's name",
            claimOf(genesis, 'peer', lowest, penOf(key)),
          ],
        ]),
      ]);
    },
  },
  {
    name: 'early-frames',
    tries:
      'an attacker sends half a handshake, or a wrong one, with FetchEntries and AppendEntries before, during and right after it',
    holds:
      'before the proof, a node reads only the next frame of the handshake, and it reads nothing after a wrong one (L1, L2)',
    by: 'outsider',
    act: async (outside) => {
      // All other nodes let the node with the lowest id dial them.
      const [self] = [...outside.addresses.keys()].sort() as [NodeId];
      const { secretKey } = freshKey();
      const frames = peerFrames(new RogueNode(outside, self, secretKey));
      const claim = claimOf(outside.genesis, 'peer', self, penOf(secretKey));
      const halves = Object.entries(HALVES);
      await inTurn(outside, { perSecond: 16, atOnce: 3 }, async (target, turn) => {
        const [what, half] = halves[turn % halves.length] as [string, Half];
        if (target.node === self) return;
        await intrude(outside, target, what, (link) =>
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
    holds:
      'the end that dials demands that the other end proves its identity, and sends nothing else before (L1)',
    by: 'outsider',
    hasMembers: true,
    act: async (outside) => {
      const pen = penOf(freshKey().secretKey);
      const guises = Object.entries(GUISES);
      let at = 0;
      const greet = async (caller: RawLink, hello: Hello, place: Target): Promise<string> => {
        const [what, guise] = guises[at++ % guises.length] as [string, Guise];
        await guise(caller, hello, place, pen);
        return what;
      };
      await takePlace(outside, greet, () => untilOver(outside.stop));
    },
  },
  {
    name: 'snooping-client',
    tries:
      "with stolen keys of a writer and a reader: sends peers' messages over a client's link, uses other clients' names, and writes as a reader",
    holds:
      "a link carries only what the proven role of its sender allows, clients send only their own requests, and every node checks the client's rights (L1, L2, C1)",
    by: 'outsider',
    act: snoop,
  },
  {
    name: 'dump',
    tries:
      'a member gives away its disk, all frames that it gets, and a backup, in which clients have plain texts and sealed ones',
    holds:
      'sealed values leave the process of a client only in a form that no member can read (Q4)',
    by: 'outsider',
    protocols: ['tangaroa'],
    hasMembers: true,
    lurks: true,
    role: 'admin',
    act: dump,
  },
];
