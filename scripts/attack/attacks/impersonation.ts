/** Attacks that use the names, frames and certificates of other nodes. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import type { KeyValueCommand, KeyValueOperation } from '../../../src/key-value/command.ts';
import type { AttackDefinition, OutsiderContext } from '../attack.ts';
import { STOLEN_PREFIX } from '../lab/cluster.ts';
import { loadRecordKey } from '../load/workload.ts';
import { FaultyClient } from '../attacker/client.ts';
import {
  FORGERIES,
  raftForgery,
  checkForFalseAccusation,
  type Forgery,
} from '../attacker/forgeries.ts';
import { TraitorNode } from '../attacker/node.ts';
import { sleepUnlessStopped, runningTargetNodes, type TargetNode } from '../attacker/pace.ts';
import { forgeFutureRequests, replayClientRequests } from './forwarded-requests.ts';
import { runManInTheMiddle } from './man-in-the-middle.ts';
import { forgeForwards, replayRaftMessages, impersonateRaftLeader } from './raft-impersonation.ts';
import { replayHandshakes } from './replayed-handshakes.ts';
import {
  campaignWithoutCertificate,
  certifyBelowBase,
  resignFirstTerm,
  restartHonestLeaders,
} from './stale-elections.ts';
import { swapAnswers } from './swapped-answers.ts';

/**
 * The interval between two forged messages on one link. The next constants are how long a node gets to close the link.
 */
const LIE_EVERY_MS = 150;
const CLOSE_MS = 400;
const SURELY_CLOSED_MS = 5_000;

/** Sends forged messages to one node with a stolen member key, and reconnects whenever the node closes the link. */
async function lieTo(me: TraitorNode, target: TargetNode): Promise<void> {
  const { protocol, stop, did, late } = me.outside;
  const lies: readonly Forgery[] = protocol === 'raft' ? [raftForgery()] : FORGERIES;
  for (let at = 0; !stop.aborted; at++) {
    const { what, make, closes = false } = lies[at % lies.length] as Forgery;
    const link = await me.links.to(target);
    const frame = link === null ? null : make(me, target.node);
    if (link !== null && frame !== null) {
      link.send(frame);
      const ended = await link.end(closes ? SURELY_CLOSED_MS : CLOSE_MS);
      if (ended === null && closes && !stop.aborted)
        late(`${target.node} kept a link open after receiving ${what}`);
      did(`${what}: ${ended === null ? 'ignored' : 'link closed'}`);
    }
    await sleepUnlessStopped(stop, LIE_EVERY_MS);
  }
}

/**
 * A node that accepted a forgery would reveal it, because in this attack no honest node resigns, is suspected as
 * `rogue`, or equivocates.
 */
function borrowNames(outside: OutsiderContext): Promise<unknown> {
  const guilty: readonly NodeId[] = [...outside.memberKeys.keys()];
  const believed = { guilty, reasons: ['rogue', 'resigned'] };
  const nodes = TraitorNode.captured(outside, (me, from, frame) =>
    checkForFalseAccusation(me, from, frame, believed),
  );
  return Promise.all(nodes.flatMap((me) => runningTargetNodes(outside).map((to) => lieTo(me, to))));
}

/** Commands that would damage another client's records, both alone and hidden behind an allowed operation. */
function forbiddenCommands(number: bigint): readonly KeyValueCommand[] {
  const foreign = utf8(loadRecordKey('load1', Number(number % 100n)));
  const own: KeyValueOperation = {
    type: 'put',
    key: utf8(`${STOLEN_PREFIX}${number % 10n}`),
    value: utf8('mine'),
  };
  const lies: readonly KeyValueOperation[] = [
    { type: 'put', key: foreign, value: utf8('mine') },
    { type: 'delete', key: foreign },
    { type: 'increment', key: utf8('lab/load1/unknown'), by: 1n },
  ];
  const never = { type: 'exists', key: utf8(`${STOLEN_PREFIX}none`), exists: true } as const;
  return lies.flatMap((lie): readonly KeyValueCommand[] => [
    lie,
    { type: 'transaction', compares: [], then: [own, lie], else: [] },
    { type: 'transaction', compares: [never], then: [own], else: [lie] },
  ]);
}

export const IMPERSONATION_ATTACKS: readonly AttackDefinition[] = [
  {
    name: 'borrowed-names',
    tries:
      "a member signs in other nodes' names, reuses old signatures under other names, terms and kinds, sends statements of another epoch or cluster, and forges evidence",
    holds:
      'a signature covers cluster, kind, signer and every field of the statement (M1), and nodes close the link to a peer that sends an invalid one (L2)',
    by: 'outsider',
    hasMembers: true,
    dials: true,
    act: async (outside) => void (await borrowNames(outside)),
  },
  {
    name: 'replayed-handshakes',
    tries:
      "an attacker at the address of a stopped member replays recorded handshakes to their signers and to other nodes, relays live handshakes, and reflects a node's challenge back to it",
    holds: 'both ends sign both nonces, both names, the cluster, and their side of the link (L1)',
    by: 'outsider',
    hasMembers: true,
    act: replayHandshakes,
  },
  {
    name: 'man-in-the-middle',
    tries:
      'an attacker on the path to a member, without any key, corrupts, truncates, drops, duplicates, delays and inserts frames, and replays old ones after the member restarted',
    holds:
      'every message is signed (M1), so a changed one only closes a link, which the nodes restore (L2), and convicts nobody (V1)',
    by: 'outsider',
    hasMembers: true,
    // Over TLS, an attacker on the path can neither read nor insert a frame (L1).
    needsLinks: 'plain',
    act: runManInTheMiddle,
  },
  {
    name: 'swapped-answers',
    tries:
      "an attacker on a client's path asks for another key under the nonces of its gets, with its own client key or the victim's, and hands over the genuine answers",
    holds:
      'a client accepts an answer only for the nonce, the query and the client that the node has signed (C12)',
    by: 'outsider',
    // Over TLS, an attacker on the path sees no nonce, and cannot hand over an answer (L1).
    needsLinks: 'plain',
    act: swapAnswers,
  },
  {
    name: 'replayed-frames',
    tries:
      'a member replays messages of all nodes from this and older terms, to others and to their signers, and the requests of clients',
    holds:
      'each sequence number counts once (M2, C2), nodes count signers (M3, N4), and a stale message costs its receiver nothing (M5, M6)',
    by: 'follower',
    tangaroa: ['replayed-frames', 'stale-proofs', replayClientRequests],
    raft: [replayRaftMessages],
  },
  {
    name: 'false-leader',
    tries:
      "a member claims to lead terms that are not its own: without votes, with too few votes, or with another leader's votes",
    holds:
      'each term has one fixed candidate, which leads only with the votes of a quorum, and every node checks these (E1, E4, N2)',
    by: 'follower',
    tangaroa: ['false-leader'],
    raft: [impersonateRaftLeader],
  },
  {
    name: 'dead-leader',
    tries: 'a leader stops leading, and repeats its last heartbeats indefinitely',
    holds: 'each heartbeat sequence number counts once (M2), so the election timeout expires (S1)',
    by: 'leader',
    tangaroa: ['dead-leader'],
  },
  {
    name: 'forged-certificates',
    tries:
      'a member shows quorum certificates with too few signers, with one signer many times, or of other names, logs, terms and kinds',
    holds:
      'a quorum certificate needs enough distinct signers for one log, term and round, and every node checks it (N5, S2, E4, M1)',
    by: 'follower',
    tangaroa: ['forged-certificates'],
  },
  {
    name: 'below-base',
    tries:
      "the leader offers one term's acknowledgements as a quorum certificate for an entry of an earlier term, so that its successor drops committed entries",
    holds:
      "a quorum certificate is valid only if the entry itself is of the certificate's term (N5)",
    by: 'leader',
    tangaroa: [certifyBelowBase, resignFirstTerm],
    meanwhile: restartHonestLeaders,
  },
  {
    name: 'withheld-certificate',
    tries:
      'the leader gives up its term, and withholds its quorum certificates at its next election, so that it may drop committed entries',
    holds:
      'voters refuse a candidate whose log is behind their own quorum certificate (E2, E3, E5)',
    by: 'leader',
    tangaroa: [campaignWithoutCertificate, resignFirstTerm],
    meanwhile: restartHonestLeaders,
  },
  {
    name: 'forged-forward',
    tries:
      'a member forwards requests that no client made, altered ones, and old ones over and over',
    holds: 'clients sign their requests, and nodes execute each request once (C1, C2)',
    by: 'follower',
    tangaroa: ['forged-forward', forgeFutureRequests],
    raft: [forgeForwards],
  },
  {
    name: 'trespass',
    tries: "writes other clients' keys, with the key of a client that may write only its own",
    holds:
      "every node's state machine refuses what a client's role does not allow, even if a faulty leader orders it (P2)",
    by: 'outsider',
    role: `writer:${STOLEN_PREFIX}`,
    act: async (outside) => {
      await using client = new FaultyClient(outside);
      // Few at once, because a flood would hide the effect of this attack.
      await client.flood(4, forbiddenCommands);
    },
  },
  {
    name: 'abuse-etcd-client',
    tries:
      "a traitor writes with a reader's key, and then uses the etcd client of its node to delete keys, end and keep leases, and discard the history",
    holds:
      "on separate machines, a node's client may only read (W1, P2). Leases end, and the history is compacted, only by the votes of f+1 voters (W27)",
    by: 'outsider',
    protocols: ['tangaroa'],
    role: 'reader',
    usesEtcdClients: true,
    act: async (outside) => {
      await using client = new FaultyClient(outside);
      await client.flood(4, forbiddenCommands);
    },
  },
];
