/** Plain Raft in the simulator: messages are unsigned, clients trust the node that they ask, and a majority decides. */
import { limits } from '../../../base/limits.ts';
import type { Parameters } from '../../../consensus/model/configuration.ts';
import type { Signature } from '../../../consensus/model/ids.ts';
import { blockingSize, noByzantineFaults, quorumSize } from '../../../consensus/model/quorum.ts';
import { createRaft } from '../../../consensus/raft/core.ts';
import type { RaftMessage } from '../../../consensus/raft/message.ts';
import type { State } from '../../../consensus/raft/state.ts';
import { Keyring } from '../../../crypto/keyring.ts';
import { makeSigner, UNSIGNED } from '../../../crypto/sign.ts';
import { Verifier } from '../../../crypto/verify.ts';
import type { Links } from '../../../replica/ports.ts';
import { raftWire } from '../../../replica/raft.ts';
import { Replica } from '../../../replica/replica.ts';
import { ReplyToAsker } from '../../../replica/reply-policy.ts';
import { encodeBody } from '../../../wire/body.ts';
import { encodeContent } from '../../../wire/payload.ts';
import type { Checker } from '../checkers/checker.ts';
import { Checkers } from '../checkers/checkers.ts';
import { Clocks } from '../checkers/clocks.ts';
import { Memory } from '../checkers/memory.ts';
import { Survival } from '../checkers/survival.ts';
import type { Place } from '../network.ts';
import { watchCore } from '../node/observed.ts';
import type { Plan } from '../plan.ts';
import type { Grounds, Process, Running, SimProtocol } from '../protocol.ts';
import { RaftConspiracy } from './adversary/conspiracy.ts';
import {
  AppendOnly,
  ElectionSafety,
  LeaderCompleteness,
  LogMatching,
  StateMachineSafety,
} from './checkers/figure-3.ts';
import { raftBounds } from './checkers/memory-bounds.ts';
import { Promises } from './checkers/promises.ts';
import { Sometimes } from './checkers/sometimes.ts';

export class SimRaft implements SimProtocol {
  readonly conspiracy: RaftConspiracy;
  readonly checkers: Checkers<RaftMessage, State>;
  readonly #grounds: Grounds;

  constructor(grounds: Grounds) {
    this.#grounds = grounds;
    this.conspiracy = new RaftConspiracy(grounds);
    const isBetrayed = this.conspiracy.ids.size > 0;
    this.checkers = new Checkers([
      new StateMachineSafety(),
      new Sometimes(),
      ...(isBetrayed ? [] : this.#ofHonestClusters()),
    ]);
  }

  /**
   * The checkers of invariants that plain Raft only keeps without faulty nodes. With a traitor they would fail at once,
   * before the other checkers can show the harm to users.
   */
  #ofHonestClusters(): readonly Checker<RaftMessage, State>[] {
    const { genesis, nodeIds: voters } = this.#grounds;
    const { clients, parameters } = genesis.configuration;
    const bounds = raftBounds({
      voters: voters.length,
      clients: clients.length,
      capacityBytes: parameters.capacityBytes,
    });
    return [
      new Promises(),
      new ElectionSafety(),
      new AppendOnly(),
      new LogMatching(),
      new LeaderCompleteness(),
      new Survival({ voters, traitors: 0, quorum: quorumSize(voters.length, noByzantineFaults) }),
      // The timestamps come from the leader's own clock, and never decrease. No other clock affects the log.
      new Clocks({ clockDriftMs: 0 }),
      new Memory(bounds),
    ];
  }

  /** With a traitor, the run uses Raft as in the paper, where only the leader gets Responses. */
  get #responses(): 'leader' | 'all' {
    const { allHear, traitors } = this.#grounds.plan;
    return allHear && traitors.length === 0 ? 'all' : 'leader';
  }

  run({ options, place, recovered, watch, ...deps }: Process): Running {
    const { context, clock } = deps;
    const { self } = options;
    const { naming } = context;
    const random = this.#grounds.random.fork();
    const core = createRaft(
      {
        ...options,
        responses: this.#responses,
        eagerEntries: this.#grounds.plan.batchesWait ? limits.eagerEntries : limits.window,
        cacheEntries: this.#grounds.plan.cacheEntries,
      },
      { naming, encodeContent, random },
      recovered,
      clock.now(),
    );
    const checkers = watch.isWatched ? this.checkers : null;
    const honest = watchCore(core, watch, checkers);
    const possession = this.conspiracy.possessionOf(place);
    const replica = new Replica<RaftMessage>(options, {
      ...deps,
      core: possession?.wrapCore(honest) ?? honest,
      links: possession?.wrapLinks(deps.links) ?? deps.links,
      wire: raftWire({ context }),
      verifier: this.makeVerifier(),
      signer: makeSigner(
        { self, secretKey: this.#grounds.keysOf(self).present.secretKey, ...context },
        { ed25519: null, encodeBody },
      ),
      replyPolicy: new ReplyToAsker(),
    });
    return {
      running: { protocol: 'raft', core },
      replica,
      look: (status) => checkers?.polled(options.self, status, core.state),
      ended: () => possession?.ended(),
    };
  }

  /** Plain Raft has no snapshots. */
  sharing(_place: Place, links: Links): Links {
    return links;
  }

  believedOf(voters: number): number {
    return blockingSize(voters, noByzantineFaults);
  }

  makeVerifier(): Verifier {
    const { configuration, entry } = this.#grounds.genesis;
    const { clusterId, digest } = this.#grounds.context;
    const keyring = new Keyring({ configuration, genesis: entry });
    return new Verifier({ keyring, clusterId, digest }, { ed25519: null });
  }

  makeClientSigner(): () => Signature {
    return () => UNSIGNED;
  }

  livenessBoundMs(): number {
    return livenessBoundMs(this.#grounds.genesis.configuration.parameters, this.#grounds.plan);
  }
}

/**
 * The most successive elections without a winner. A second candidate may split the vote if it starts before the first
 * one's request arrives. That window is three delays and a sync: 110 ms of the 400 ms over which timeouts are spread.
 * Among seven nodes, at most six of seven elections split. So this many in a row occur less than once in a million
 * runs.
 */
const ELECTIONS = 100;
/** The number of sequential message delays in an election: a round trip each for pre-vote, vote and first entry. */
const LEGS = 6;

/**
 * How long a healed cluster may take. For this many elections there is no leader. Then the leader sends missing
 * entries, and clients repeat their requests.
 */
function livenessBoundMs(
  { electionTimeoutMs, requestTimeoutMs }: Parameters,
  { healedDelayMsMax, syncMsMax }: Plan,
): number {
  const winMs = LEGS * (healedDelayMsMax + syncMsMax);
  return ELECTIONS * (2 * electionTimeoutMs + winMs) + 8 * requestTimeoutMs;
}
