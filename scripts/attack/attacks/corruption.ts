/**
 * Disks that lose or change written data (D1), one key in two processes, and peers that answer fetches with garbage.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { AttackDefinition } from '../attack.ts';
import {
  DURABLE_STATE_PARTS,
  type AttackedNode,
  type DataDirectoryPart,
} from '../lab/attacked-node.ts';
import { truncateJournal, flipBit } from '../lab/file-corruption.ts';

/** Matches the error of a node whose log has lost a durable promise (D1). */
const LOST_PROMISE = /log is damaged.*leave this node stopped/su;
const AS_IT_WAS = 'a restart with the original files';

/** Flips one bit and restarts the node, repeatedly, until the attack is over. */
async function flipAll(node: AttackedNode, part: DataDirectoryPart): Promise<void> {
  do {
    await node.kill();
    const restore = node.keep(part);
    const kind = flipBit(node.path(part), node.inside.random);
    if (await node.expectRepair(`a flipped bit in a ${kind} of the ${part}`, LOST_PROMISE))
      continue;
    // The node has not run since, so restoring the copy loses no promise.
    restore();
    await node.expectRecovery(`a restart with the original ${part}`);
  } while (!node.inside.stop.aborted);
}

/**
 * Each loss covers more than the last write, because the write counter may not include that write yet when a process is
 * killed (D1).
 */
const LOSSES: Readonly<Record<string, (node: AttackedNode) => void>> = {
  'a log file truncated by a quarter': (node) => truncateJournal(node.path('log'), 0.75),
  'a log file truncated by half': (node) => truncateJournal(node.path('log'), 0.5),
  'an empty log file': (node) => truncateJournal(node.path('log'), 0),
  'no log': (node) => node.replace('log', null),
  'a deleted log and state': (node) => {
    node.replace('log', null);
    node.replace('state', null);
  },
};

/** Kills the node, copies some parts, and lets the node run for a while. Returns functions that put the copies back. */
async function takeStaleCopies(
  node: AttackedNode,
  ...copied: readonly (readonly DataDirectoryPart[])[]
) {
  await node.kill();
  const restores = copied.map((parts) => node.keep(...parts));
  // The copies are now stale by at least what the other nodes wrote while this node was down.
  await node.wait(0.2);
  await node.expectRecovery(AS_IT_WAS);
  await node.kill();
  return restores;
}

/** Runs a second process with a copy of the node's directory on another port, and calls `meanwhile` while both run. */
async function twin(node: AttackedNode, meanwhile: () => Promise<void>): Promise<void> {
  const { cluster, did } = node.inside;
  const copy = path.join(cluster.cwd, 'twin');
  await node.kill();
  cpSync(cluster.dataDirectory(node.id), copy, { recursive: true });
  await node.start();
  await cluster.spawn('twin', copy, ['--listen', '127.0.0.1:0']).ready;
  did('two processes with one key');
  await meanwhile();
  await node.wait(1);
  await cluster.end('SIGKILL', 'twin');
}

/** An honest follower crashes, misses many entries, and has to fetch them when it comes back. */
async function crashAndCatchUp(node: AttackedNode): Promise<void> {
  await node.kill();
  await node.wait(0.5);
  await node.expectRecovery('an honest follower restarted after missing many entries');
}

export const CORRUPTION_ATTACKS: readonly AttackDefinition[] = [
  {
    name: 'flipped-log',
    tries:
      'flips single bits in the files of a follower’s log, and restarts the follower after each flip',
    holds:
      "each record of the log has a digest, and each write repeats the digests of the node's promises (what it has signed, such as votes). The node fetches lost entries from its peers, and only a lost promise stops the node (D6)",
    by: 'disk',
    afterwards: 'honest',
    act: (node) => flipAll(node, 'log'),
  },
  {
    name: 'flipped-state',
    tries:
      'flips single bits in the files of a follower’s state, and restarts the follower after each flip',
    holds:
      'the node rebuilds an unreadable state from the log, and replaces a wrong one at the next snapshot (D6, K7)',
    by: 'disk',
    afterwards: 'honest',
    damagesState: true,
    act: (node) => flipAll(node, 'state'),
  },
  {
    name: 'cut-log',
    tries: 'truncates a follower’s log, or deletes it, and restarts the follower after each loss',
    holds:
      'a write counter beside the log counts the writes that record what the node has signed, so the node notices a missing end (D1)',
    by: 'disk',
    afterwards: 'honest',
    act: async (node) => {
      await node.kill();
      const restore = node.keep(...DURABLE_STATE_PARTS);
      for (const [what, lose] of Object.entries(LOSSES)) {
        lose(node);
        await node.expectRefusal(what, LOST_PROMISE);
        restore();
      }
      await node.expectRecovery(AS_IT_WAS);
    },
  },
  {
    name: 'parts-set-back',
    tries:
      'combines an old log of a follower with its current write counter, then an old state with its current log',
    holds:
      'the write counter is higher than the number of writes in an old log, and the node updates an old state from the log (D1)',
    by: 'disk',
    afterwards: 'honest',
    act: async (node) => {
      const [oldLog, oldState] = await takeStaleCopies(node, ['log'], ['state']);
      const newLog = node.keep('log');
      oldLog?.();
      await node.expectRefusal('an old log with the current write counter', LOST_PROMISE);
      newLog();
      oldState?.();
      await node.expectRecovery('a start with an old state');
    },
  },
  {
    name: 'set-back',
    tries:
      'replaces the whole directory of a follower with an old copy: log, state and write counter together',
    holds:
      'peers show the node its own signature for an entry that it has lost, and the node stops (B6). A node that goes on counts as one of the f faulty ones, and quorums without it share an honest voter',
    by: 'disk',
    afterwards: 'traitor',
    act: async (node) => {
      const [restore] = await takeStaleCopies(node, DURABLE_STATE_PARTS);
      restore?.();
      await node.restartAfterRollback('a restart with an old copy of the data directory');
    },
  },
  {
    name: 'forgotten',
    tries:
      'deletes log, state and write counter of a follower, which then starts as if it were new',
    holds:
      'peers show the node its own signature for an entry that it has lost, and the node stops (B6). A node that goes on counts as one of the f faulty ones. In plain Raft, the node has forgotten its vote, and gets the log again',
    by: 'disk',
    afterwards: 'traitor',
    act: async (node) => {
      await node.kill();
      for (const part of DURABLE_STATE_PARTS) node.replace(part, null);
      await node.restartAfterRollback('a restart with all data deleted');
    },
  },
  {
    name: 'swapped',
    tries: 'gives a follower another node’s key, then another cluster’s genesis.json',
    holds:
      'the log names its node and its cluster, and the node compares them when it starts (D1, V3)',
    by: 'disk',
    afterwards: 'honest',
    act: async (node) => {
      const { cluster } = node.inside;
      const other = cluster.nodes.find((id) => id !== node.id) as string;
      await node.kill();
      const restore = node.keep('genesis.json', 'node.key', ...DURABLE_STATE_PARTS);
      node.replace('node.key', path.join(cluster.dataDirectory(other), 'node.key'));
      await node.expectRefusal('the key of another node', /is the key of node .* in its own/su);
      restore();
      const document = JSON.parse(readFileSync(node.path('genesis.json'), 'utf8')) as object;
      const nonce = 'ab'.repeat(32);
      writeFileSync(node.path('genesis.json'), JSON.stringify({ ...document, nonce }));
      await node.expectRefusal('the genesis of another cluster', /belongs to another cluster/u);
      restore();
      await node.expectRecovery(AS_IT_WAS);
    },
  },
  {
    name: 'twin',
    tries:
      'starts a copy of a follower while the follower runs, so that both connect and sign with one key',
    holds:
      'a node keeps only the newest link of each peer, and two processes with one key count as one faulty voter (L1, section 6)',
    by: 'disk',
    afterwards: 'traitor',
    act: (node) => twin(node, () => Promise.resolve()),
  },
  {
    name: 'twin-boss',
    tries: 'starts a copy of a follower, and restarts leaders until the two copies lead',
    holds:
      'a copy stops when peers show it a signature of the other (B6). Otherwise two leaders with one key are like a leader that signs two conflicting logs: quorums share an honest voter (N2), and voters that see both signatures ask for a new leader (V1, S1)',
    by: 'disk',
    afterwards: 'traitor',
    act: (node) =>
      twin(node, async () => {
        node.inside.did('a leader was restarted', await node.inside.letLead());
      }),
  },
  {
    name: 'poisoned-fetch',
    tries:
      'a follower answers the fetches of a node that was down with garbage, other forks and invalid proofs, and refers to nonexistent entries',
    holds:
      'a node accepts fetched entries only if their hash chain leads to an entry that it has verified, and asks its peers in turn (N2, F2, E3)',
    by: 'follower',
    tangaroa: ['poisoned-fetch'],
    meanwhile: crashAndCatchUp,
  },
  {
    name: 'forged-fork',
    tries:
      'a follower provokes fetches, and answers with a forged election that contradicts the log, so that honest nodes halt',
    holds:
      "a node uses no part of an answer that it has not verified (M1), and only a quorum's signatures prove a fork (E5)",
    by: 'follower',
    tangaroa: ['forged-fork'],
    meanwhile: crashAndCatchUp,
  },
  {
    name: 'poisoned-leader',
    tries:
      'a leader answers the fetches of a follower that was down with garbage, and leads correctly otherwise',
    holds:
      'a node whose peer sends nothing new asks other peers, too, and any of them can serve committed entries (E3, N2, F2)',
    by: 'leader',
    tangaroa: ['poisoned-leader'],
    meanwhile: crashAndCatchUp,
  },
  {
    name: 'dark',
    tries: 'a leader sends nothing to f honest voters, one of which was down and is far behind',
    holds:
      'a node that learns of a commit fetches the entries from any peer (N2, F2), and voters ask for a new leader if their clients are not served (S1)',
    by: 'leader',
    tangaroa: ['dark'],
    meanwhile: crashAndCatchUp,
  },
];
