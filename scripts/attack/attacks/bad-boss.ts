/** Attacks by a faulty leader. In plain Raft, an attacker can take the leadership at any time. */
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import { falseCommitAttack } from '../../adversary/attacks/leader-claims.ts';
import { makeEquivocationAttack } from '../../adversary/attacks/leader-equivocation.ts';
import {
  censorAttack,
  delayRequestsAttack,
  orderNothingAttack,
} from '../../adversary/attacks/leader-neglect.ts';
import { resignAtOnceAttack } from '../../adversary/attacks/leader-resign.ts';
import { wrongReadsAttack, wrongResultsAttack } from '../../adversary/attacks/false-replies.ts';
import { TWO_CHAINS } from '../../adversary/attacks/variants.ts';
import { getAttackByName } from '../../adversary/catalogue.ts';
import * as falseLeaders from '../../adversary/raft/attacks/false-leaders.ts';
import * as abusiveLeaders from '../../adversary/raft/attacks/abusive-leaders.ts';
import type { MemberAttack } from '../attack.ts';
import { VICTIM_CLIENT } from '../lab/cluster.ts';
import { loadRecordKey } from '../load/workload.ts';
import { breakHashChain, commitRivalEntry } from './rival-entries.ts';

/**
 * The share of the request timeout for which the leader waits. The rest is for its entry to reach the others in time.
 */
const STALL_PER_MILLE = 900;

function victimOf({ genesis }: { readonly genesis: Pick<Genesis, 'configuration'> }): ClientId {
  const record = genesis.configuration.clients.find(({ name }) => name === VICTIM_CLIENT);
  if (record === undefined) throw new Error(`the cluster has no client ${VICTIM_CLIENT}`);
  return record.id;
}

function feedAttack(
  name: string,
  tries: string,
  holds = 'a client accepts changes only if f+1 voters report the same ones, up to an index that covers every committed write (C18)',
): MemberAttack {
  return { name, tries, holds, by: 'leader', tangaroa: [name], raft: [name] };
}

export const FAULTY_LEADER_ATTACKS: readonly MemberAttack[] = [
  {
    name: 'equivocate',
    tries:
      'the leader signs two conflicting logs in one term, and shows each to some of the voters',
    holds:
      'voters accept one version of the log per term, and quorums share an honest voter (N2, section 6). The two signed statements are evidence (V1)',
    by: 'leader',
    convicts: true,
    tangaroa: [makeEquivocationAttack({ ...TWO_CHAINS, assignment: 'drawn' }), 'echo'],
    raft: [falseLeaders.raftEquivocateAttack],
  },
  {
    name: 'equivocate-one',
    tries: 'the leader shows one voter a different log than the other voters',
    holds:
      'that voter accepts the false log, but switches to the log of the others when their quorum certificate arrives (N2). The two signed statements are evidence (V1)',
    by: 'leader',
    convicts: true,
    tangaroa: ['equivocate-one'],
    raft: [falseLeaders.raftDeceiveOneFollowerAttack],
  },
  {
    name: 'rewrite-history',
    tries:
      'the leader changes an earlier entry below a true head. Then it shows all nodes one log, waits for its commit, and shows a conflicting log of the same term',
    holds:
      'the hash of an entry covers all earlier ones (N2). A voter never drops an entry that it accepted in a term because the leader says so (N2, E5), and asks for a new leader instead (S1). The two signed statements are evidence (V1)',
    by: 'leader',
    convicts: true,
    tangaroa: [breakHashChain(getAttackByName('rewrite-history').make)],
    raft: [falseLeaders.raftRewriteHistoryAttack],
  },
  {
    name: 'commit-early',
    tries:
      'the leader claims that entries are committed, also ones that only one voter has, with too few acknowledgements, or with those of only the first of the two rounds',
    holds:
      'followers trust only quorum certificates, which contain the signatures of a quorum (N5, N6)',
    by: 'leader',
    tangaroa: [commitRivalEntry(falseCommitAttack(['premature', 'too few', 'too few']))],
    raft: [falseLeaders.raftCommitEarlyAttack],
  },
  {
    name: 'forge-requests',
    tries: 'the leader orders writes that a client never signed',
    holds:
      "every voter checks the client's signature on each request (C1, N2), and asks for a new leader if an entry contains a forged one (S1)",
    by: 'leader',
    tangaroa: ['forge-requests'],
    raft: [abusiveLeaders.raftForgeRequestsAttack(victimOf, loadRecordKey(VICTIM_CLIENT, 0))],
  },
  {
    name: 'forged-base',
    tries:
      "the leader forges a write, and an election that builds on it, so that voters skip the client's signature",
    holds:
      'a node uses no part of an answer that it has not verified (M1), so only the votes of a quorum can name a base (E4, N2)',
    by: 'leader',
    tangaroa: ['forged-base'],
  },
  {
    name: 'alter-requests',
    tries: 'the leader changes the values that clients write',
    holds:
      "a request's signature covers its commands (C1, N2). Voters ask for a new leader if an entry contains an altered request (S1)",
    by: 'leader',
    tangaroa: ['alter-requests'],
    raft: [abusiveLeaders.raftAlterRequestsAttack],
  },
  {
    name: 'wrong-results',
    tries: 'the leader executes everything, and returns wrong results to clients',
    holds:
      'a client accepts a result only if f+1 voters signed it (C3), and so does the gateway of a program that uses the etcd API (W19)',
    by: 'leader',
    tangaroa: [wrongResultsAttack, wrongReadsAttack],
    deceivesPrograms: true,
    raft: [abusiveLeaders.raftWrongResultsAttack],
  },
  {
    name: 'false-acknowledgement',
    tries: 'the leader acknowledges writes immediately, and then drops them',
    holds:
      'a client needs the same result from f+1 voters, and sends to all nodes if they do not agree in time (C3, C4). Voters depose a leader that does not serve clients (S1)',
    by: 'leader',
    tangaroa: ['false-acknowledgement'],
    raft: [abusiveLeaders.raftFalseAcknowledgementAttack],
  },
  feedAttack('omit-changes', 'the leader hides changes from feeds, watches and scans'),
  feedAttack('forge-changes', 'the leader shows feeds, watches and scans values that nobody wrote'),
  feedAttack('reorder-changes', 'the leader shows feeds and watches the changes in reverse order'),
  feedAttack(
    'false-history-loss',
    'the leader claims that it has lost its recent changes, so that feeds and scans fail',
    'f+1 equal answers with data win over any report of lost history (C18)',
  ),
  {
    name: 'future-timestamps',
    tries: 'the leader dates its entries an hour ahead',
    holds:
      'voters accept no entry that is further ahead of their own clocks than the allowed drift (N2), and depose a leader that orders nothing (S1)',
    by: 'leader',
    tangaroa: ['future-timestamps'],
  },
  {
    name: 'past-timestamps',
    tries: 'the leader gives an entry an earlier timestamp than the previous entry',
    holds:
      'timestamps in the log never decrease (N2), and voters ask for a new leader if an entry breaks this rule (S1)',
    by: 'leader',
    tangaroa: ['past-timestamps'],
  },
  {
    name: 'withhold',
    tries: 'the leader sends nothing to f of the voters',
    holds:
      'a voter that is left out gets the acknowledgements of the others, and fetches the entries from them (N2, N4, F2)',
    by: 'leader',
    tangaroa: ['withhold'],
    raft: [abusiveLeaders.raftIgnoreFollowerAttack],
  },
  {
    name: 'censor',
    tries: 'the leader never orders the requests of one client, and serves all others',
    holds:
      'every voter times the requests of its own clients, and asks for a new leader if a request waits too long (S1, S4)',
    by: 'leader',
    tangaroa: [censorAttack(({ coordinator }) => victimOf(coordinator))],
    raft: [abusiveLeaders.raftCensorAttack(victimOf)],
  },
  {
    name: 'stall',
    tries:
      'the leader orders the waiting requests just before the others would depose it, and sends heartbeats all the time',
    holds:
      'clients show their requests to all voters, which time them and replace the slow leader (S5, C11)',
    by: 'leader',
    tangaroa: [delayRequestsAttack(() => STALL_PER_MILLE)],
    raft: [abusiveLeaders.raftDelayRequestsAttack(STALL_PER_MILLE)],
  },
  {
    name: 'idle',
    tries: 'the leader orders nothing at all, and sends heartbeats all the time',
    holds:
      'heartbeats do not reset the timers of waiting requests, so voters ask for a new leader (S1)',
    by: 'leader',
    tangaroa: [orderNothingAttack(() => 'heartbeats')],
    raft: [abusiveLeaders.raftDelayRequestsAttack(0)],
  },
  {
    name: 'take-turns',
    tries:
      'the leader serves for a while, and then names an accomplice or itself as its successor (try --nodes 7 --rogues 2)',
    holds: 'a leader can resign only in favour of the next candidate (S1, E1)',
    by: 'leader',
    tangaroa: ['take-turns'],
  },
  {
    name: 'quit',
    tries: 'the leader resigns as soon as it leads, every time',
    holds: 'the next candidate leads the next term at once, without a timeout (S1, E1)',
    by: 'leader',
    tangaroa: [resignAtOnceAttack],
    raft: [abusiveLeaders.raftResignAttack],
  },
];
