/** Tangaroa in the simulator, with its keys, traitors and checkers. */
import { limits } from '../../../src/base/limits.ts';
import {
  leaderRotation,
  type Configuration,
  type ProtocolParameters,
} from '../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientId, Epoch, NodeId, Signature } from '../../../src/consensus/model/ids.ts';
import type { CoreStatus } from '../../../src/consensus/core.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import {
  blockingSetSize,
  faultsTolerated,
  quorumSize,
} from '../../../src/consensus/model/quorum.ts';
import type { ClientStatement } from '../../../src/consensus/model/statement.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { makeClientSigner, makeSigner } from '../../../src/crypto/sign.ts';
import { Replica } from '../../../src/replica/replica.ts';
import type { Links } from '../../../src/replica/ports.ts';
import { createTangaroaProtocol } from '../../../src/server/protocols.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { fakeEd25519 } from '../../lib/protocol/fake-ed25519.ts';
import { ProofVerifier } from '../../lib/protocol/proof-verifier.ts';
import { TangaroaAdversary } from '../../adversary/adversary.ts';
import { CertificateChecker } from './checkers/certificates.ts';
import type { InvariantChecker } from './checkers/checker.ts';
import { CheckerSet } from './checkers/checkers.ts';
import { TimestampChecker } from './checkers/timestamps.ts';
import { FalseConvictionChecker } from './checkers/convictions.ts';
import { EquivocationChecker } from './checkers/equivocation.ts';
import { VoterReplacementChecker } from './checkers/voter-replacements.ts';
import { MemoryBoundChecker } from './checkers/memory.ts';
import { tangaroaMemoryBounds } from './checkers/memory-bounds.ts';
import { SnapshotChecker } from './checkers/snapshots.ts';
import { EpochChecker } from './checkers/epochs.ts';
import { SpecificationChecker } from './checkers/specification.ts';
import { DurabilityChecker } from './checkers/durability.ts';
import type { ProcessAddress } from './network.ts';
import type { SimContext, SimReplicaDeps, RunningReplica, SimProtocol } from './protocol.ts';
import { withCoreCheckers } from './node/observed.ts';

/**
 * How many epochs the end of a run may need to complete a change in progress, replace lost disks, and apply one last
 * change. Each epoch begins without backoff.
 */
const EPOCHS_TO_END = 6;

export class SimTangaroa implements SimProtocol {
  readonly adversary: TangaroaAdversary;
  readonly checkers: CheckerSet<PeerMessage, TangaroaState>;
  readonly #sim: SimContext;
  readonly #specification: SpecificationChecker;
  readonly #publicVerifiers = new Map<Epoch, ProofVerifier>();

  constructor(sim: SimContext) {
    this.#sim = sim;
    this.adversary = new TangaroaAdversary(sim, (node, key) => {
      const keys = sim.keysOf(node);
      const { secretKey } = (key && keys.stolen(key)) ?? keys.present;
      return makeSigner(
        { self: node, secretKey, ...sim.context },
        { ed25519: fakeEd25519, encodeBody },
      );
    });
    const isHonest = (node: NodeId): boolean => !this.adversary.ids.has(node);
    const { history } = sim;
    this.#specification = new SpecificationChecker({
      isHonest,
      votersOf: (epoch) => leaderRotation(history.configurationOf(epoch)),
      genesisOf: (epoch) => history.entryOf(epoch),
    });
    this.checkers = new CheckerSet(this.#ownCheckers(isHonest));
  }

  #ownCheckers(
    isHonest: (node: NodeId) => boolean,
  ): readonly InvariantChecker<PeerMessage, TangaroaState>[] {
    const { genesis, nodeIds, history, clientKeys } = this.#sim;
    const { parameters } = genesis.configuration;
    const members = nodeIds.length;
    return [
      new EpochChecker({ fault: (proof) => history.note(proof) }),
      new CertificateChecker((epoch) => this.#publicVerifierOf(epoch)),
      new FalseConvictionChecker(isHonest, (node, epoch) =>
        this.adversary.isKeyStolen(node, epoch),
      ),
      new VoterReplacementChecker({
        isHonest,
        configurationOf: (epoch) => history.configurationOf(epoch),
      }),
      new EquivocationChecker({ candidateOf: (epoch, term) => history.candidateOf(epoch, term) }),
      new MemoryBoundChecker(
        tangaroaMemoryBounds({
          voters: members,
          clients: clientKeys.all.length,
          // The administrator of a calm seed may raise the capacity.
          capacityBytes: this.#sim.plan.calm === undefined ? parameters.capacityBytes : Infinity,
        }),
      ),
      new DurabilityChecker((epoch) => {
        const { voters } = history.configurationOf(epoch);
        const traitors = voters.filter((id) => !isHonest(id)).length;
        return { voters, traitors, quorum: quorumSize(voters.length) };
      }),
      new SnapshotChecker(),
      new TimestampChecker(parameters),
      this.#specification,
    ];
  }

  run({ owner, address, recovered, watch, ...deps }: SimReplicaDeps): RunningReplica {
    const { isChecked, plan } = this.#sim;
    const { self } = owner;
    const isHonest = !this.adversary.ids.has(self);
    const checkers = watch.isWatched ? this.checkers : null;
    const protocol = createTangaroaProtocol(owner, recovered, deps, {
      ed25519: fakeEd25519,
      eagerEntries: plan.batchesWait ? limits.eagerEntries : limits.window,
      // B6: only honest nodes halt when they detect that their disk was rolled back. In the playground no node halts,
      // because any node may become a traitor later and must behave identically until then.
      detectsRollback: isChecked && isHonest,
      ownerNodes: plan.areBesideNodes ? assignClientsToNodes : undefined,
      onSigned: (signed) => checkers?.notify('signed', self, signed),
    });
    const { options, core, wire } = protocol;
    const honest = withCoreCheckers(core, watch, checkers);
    this.adversary.enter(self, recovered.genesis);
    const wrapper = this.adversary.wrapperFor(address);
    const encode: typeof wire.encode = (message) => {
      if (isChecked && isHonest)
        this.checkers.guard(() => this.#specification.sent(self, message, watch.isWatched));
      return wire.encode(message);
    };
    const replica = new Replica<PeerMessage>(options, {
      ...deps,
      ...protocol,
      core: wrapper?.wrapCore(honest) ?? honest,
      links: wrapper?.wrapLinks(deps.links) ?? deps.links,
      wire: { ...wire, encode },
    });
    wrapper?.tapClientFrames(replica);
    return {
      running: { protocol: 'tangaroa', core },
      replica,
      poll: (status) => checkers?.polled(self, status, core.state),
      ended: () => wrapper?.ended(),
    };
  }

  snapshotLinks(address: ProcessAddress, links: Links): Pick<Links, 'sendToPeer'> {
    return this.adversary.wrapperFor(address)?.wrapSnapshotLinks(links) ?? links;
  }

  repliesNeeded(voters: number): number {
    return blockingSetSize(voters);
  }

  /** A verifier that has only the public keys of an epoch. */
  #publicVerifierOf(epoch: Epoch): ProofVerifier {
    const known = this.#publicVerifiers.get(epoch);
    if (known !== undefined) return known;
    const verifier = this.makeVerifier(this.#sim.history.entryOf(epoch));
    this.#publicVerifiers.set(epoch, verifier);
    return verifier;
  }

  makeVerifier(epochStart: Entry): ProofVerifier {
    return new ProofVerifier({ epochStart, ...this.#sim.context }, { ed25519: fakeEd25519 });
  }

  makeClientSigner(self: ClientId): (statement: ClientStatement) => Signature {
    const { clusterId } = this.#sim.genesis;
    const secretKey = this.#sim.clientSecret(self);
    return makeClientSigner({ self, secretKey, clusterId }, { ed25519: fakeEd25519 });
  }

  livenessBoundMs(honest: readonly CoreStatus[]): number {
    const lowestBackoff = Math.min(...honest.map(({ backoff }) => backoff));
    const { history, plan } = this.#sim;
    const { parameters, voters } = history.configuration;
    // G10: each traitor may also be replaced, which takes another epoch.
    const exchanges = plan.changes?.replacesConvicted === true ? faultsTolerated(voters.length) : 0;
    const epochs = plan.changes === null ? 1 : EPOCHS_TO_END + exchanges;
    return epochs * tangaroaLivenessBoundMs(parameters, voters.length, lowestBackoff);
  }
}

/** Assigns each client to a node, in round-robin order. */
function assignClientsToNodes({ clients, voters }: Configuration): ReadonlyMap<ClientId, NodeId> {
  return new Map(clients.map(({ id }, at) => [id, voters[at % voters.length] as NodeId]));
}

/** How many times the bound allows a node to ask each peer for entries that a traitor withholds (F2). */
const ROUNDS_OF_FETCHING = 2;

/**
 * How long the cluster may take to answer everything after the faults end. A failed term lasts at most D, the election
 * timeout plus the request timeout, and S3 doubles D with each term. The bound is the sum of four parts. First come the
 * terms until the lowest backoff of an honest node reaches the maximum. Then come f+1 terms at that maximum, because at
 * most f traitors lead before an honest node does. Fetching missing entries from one peer after another adds timeouts,
 * which slow links lengthen (F1). One more D is the margin for messages and disks.
 */
export function tangaroaLivenessBoundMs(
  { electionTimeoutMs, requestTimeoutMs, heartbeatIntervalMs }: ProtocolParameters,
  voters: number,
  lowestBackoff: number,
): number {
  const termMs = electionTimeoutMs + requestTimeoutMs;
  let boundMs = termMs;
  for (let k = lowestBackoff; k < limits.backoffMax; k++) boundMs += termMs * 2 ** k;
  boundMs += (faultsTolerated(voters) + 1) * termMs * 2 ** limits.backoffMax;
  const fetchMs = 2 * heartbeatIntervalMs * 2 ** limits.backoffMax;
  return boundMs + ROUNDS_OF_FETCHING * voters * fetchMs;
}
