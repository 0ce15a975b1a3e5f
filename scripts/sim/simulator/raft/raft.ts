/** Plain Raft in the simulator: messages are unsigned, clients trust the node that they ask, and a majority decides. */
import { limits } from '../../../../src/base/limits.ts';
import type { ProtocolParameters } from '../../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { Signature } from '../../../../src/consensus/model/ids.ts';
import {
  blockingSetSize,
  crashOnlyFaultModel,
  quorumSize,
} from '../../../../src/consensus/model/quorum.ts';
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import type { RaftState } from '../../../../src/consensus/raft/state.ts';
import { EMPTY_SIGNATURE } from '../../../../src/crypto/sign.ts';
import { MessageVerifier } from '../../../../src/crypto/verify.ts';
import type { Links } from '../../../../src/replica/ports.ts';
import { Replica } from '../../../../src/replica/replica.ts';
import { createRaftProtocol } from '../../../../src/server/protocols.ts';
import type { InvariantChecker } from '../checkers/checker.ts';
import { CheckerSet } from '../checkers/checkers.ts';
import { TimestampChecker } from '../checkers/timestamps.ts';
import { MemoryBoundChecker } from '../checkers/memory.ts';
import { DurabilityChecker } from '../checkers/durability.ts';
import type { ProcessAddress } from '../network.ts';
import { withCoreCheckers } from '../node/observed.ts';
import type { SimPlan } from '../plan.ts';
import type { SimContext, SimReplicaDeps, RunningReplica, SimProtocol } from '../protocol.ts';
import { RaftAdversary } from '../../../adversary/raft/adversary.ts';
import {
  LeaderAppendOnlyChecker,
  ElectionSafetyChecker,
  LeaderCompletenessChecker,
  LogMatchingChecker,
  StateMachineSafetyChecker,
} from './checkers/figure-3.ts';
import { raftMemoryBounds } from './checkers/memory-bounds.ts';
import { RaftPersistenceChecker } from './checkers/persistence.ts';
import { RaftCoverageCounter } from './checkers/coverage.ts';

export class SimRaft implements SimProtocol {
  readonly adversary: RaftAdversary;
  readonly checkers: CheckerSet<RaftMessage, RaftState>;
  readonly #sim: SimContext;

  constructor(sim: SimContext) {
    this.#sim = sim;
    this.adversary = new RaftAdversary(sim);
    const hasTraitors = this.adversary.ids.size > 0;
    this.checkers = new CheckerSet([
      new StateMachineSafetyChecker(),
      new RaftCoverageCounter(),
      ...(hasTraitors ? [] : this.#ofHonestClusters()),
    ]);
  }

  /**
   * The checkers that run only in clusters without traitors. With a traitor they would fail at once, and end the run
   * before the other checkers could show the harm to users.
   */
  #ofHonestClusters(): readonly InvariantChecker<RaftMessage, RaftState>[] {
    const { genesis, nodeIds: voters } = this.#sim;
    const { clients, parameters } = genesis.configuration;
    const bounds = raftMemoryBounds({
      voters: voters.length,
      clients: clients.length,
      capacityBytes: parameters.capacityBytes,
    });
    return [
      new RaftPersistenceChecker(),
      new ElectionSafetyChecker(),
      new LeaderAppendOnlyChecker(),
      new LogMatchingChecker(),
      new LeaderCompletenessChecker(),
      new DurabilityChecker({
        voters,
        traitors: 0,
        quorum: quorumSize(voters.length, crashOnlyFaultModel),
      }),
      // No drift is allowed, because Raft's timestamps come only from the leader's own clock, and never decrease.
      new TimestampChecker({ clockDriftMs: 0 }),
      new MemoryBoundChecker(bounds),
    ];
  }

  /** With a traitor, the run uses Raft as in the paper, where only the leader gets Responses. */
  get #responses(): 'leader' | 'all' {
    const { allHear, traitors } = this.#sim.plan;
    return allHear && traitors.length === 0 ? 'all' : 'leader';
  }

  run({ owner, address, recovered, watch, ...deps }: SimReplicaDeps): RunningReplica {
    const { plan, random } = this.#sim;
    const protocol = createRaftProtocol(owner, recovered, deps, {
      random: random.fork(),
      responses: this.#responses,
      eagerEntries: plan.batchesWait ? limits.eagerEntries : limits.window,
      cacheEntries: plan.cacheEntries,
    });
    const { options, core } = protocol;
    const checkers = watch.isWatched ? this.checkers : null;
    const honest = withCoreCheckers(core, watch, checkers);
    const wrapper = this.adversary.wrapperFor(address);
    const replica = new Replica<RaftMessage>(options, {
      ...deps,
      ...protocol,
      core: wrapper?.wrapCore(honest) ?? honest,
      links: wrapper?.wrapLinks(deps.links) ?? deps.links,
    });
    wrapper?.tapClientFrames(replica);
    return {
      running: { protocol: 'raft', core },
      replica,
      poll: (status) => checkers?.polled(options.self, status, core.state),
      ended: () => wrapper?.ended(),
    };
  }

  /** Plain Raft has no snapshots. */
  snapshotLinks(_address: ProcessAddress, links: Links): Links {
    return links;
  }

  repliesNeeded(voters: number): number {
    return blockingSetSize(voters, crashOnlyFaultModel);
  }

  makeVerifier(epochStart: Entry): MessageVerifier {
    return new MessageVerifier({ epochStart, ...this.#sim.context }, { ed25519: null });
  }

  makeClientSigner(): () => Signature {
    return () => EMPTY_SIGNATURE;
  }

  livenessBoundMs(): number {
    return livenessBoundMs(this.#sim.genesis.configuration.parameters, this.#sim.plan);
  }
}

/**
 * The most consecutive split votes that the liveness bound allows. A second candidate may split the vote if it starts
 * before the first one's request arrives. That window is three delays and a sync: 110 ms of the 400 ms over which
 * timeouts are spread. With seven nodes, an election splits with a probability of at most 6/7, so 100 splits in a row
 * occur less than once in a million runs.
 */
const ELECTIONS = 100;
/** The number of sequential message delays in an election: a round trip each for pre-vote, vote and first entry. */
const LEGS = 6;

/**
 * How long the cluster may take to answer everything after the faults end. The bound allows `ELECTIONS` elections, and
 * then time for the leader to send missing entries and for clients to retry.
 */
function livenessBoundMs(
  { electionTimeoutMs, requestTimeoutMs }: ProtocolParameters,
  { healedDelayMsMax, syncMsMax }: SimPlan,
): number {
  const winMs = LEGS * (healedDelayMsMax + syncMsMax);
  return ELECTIONS * (2 * electionTimeoutMs + winMs) + 8 * requestTimeoutMs;
}
